package replay

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// packageDir is where go test starts a test, which may then change its directory.
var packageDir, _ = os.Getwd()

// preventStalePass keeps go test from caching the result if it would not notice a change of the runs in dir.
//
// It watches only files within the module (see go help test). It learns of them from a log that the test writes,
// and stores no result without that log. There is no other way for a test to turn the cache off.
func preventStalePass(dir string) error {
	log := flag.Lookup("test.testlogfile")
	if log == nil || log.Value.String() == "" || isInModule(dir) {
		return nil
	}
	if err := os.Remove(log.Value.String()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("go test would cache a pass and miss changes in %s: move it into the module, or use -count=1", dir)
	}
	return nil
}

// isInModule reports whether a path is below the nearest go.mod of the package under test.
func isInModule(path string) bool {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return false
	}
	for root := packageDir; root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			relative, err := filepath.Rel(root, absolute)
			return err == nil && filepath.IsLocal(relative)
		}
	}
	return false
}
