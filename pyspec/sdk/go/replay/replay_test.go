package replay

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const lockRun = "\uFEFF" + `{"#meta": {"form": "1"}, "states": [
{"holder": ` + none + `, "Node.up": {"#map": [["a", true], ["b", true]]}, "mbt::actionTaken": "init", "mbt::nondetPicks": {}},
{"holder": {"tag": "Some", "value": "a"}, "Node.up": {"#map": [["a", true], ["b", true]]}, "mbt::actionTaken": "acquire",
 "mbt::nondetPicks": {"c": {"tag": "Some", "value": "a"}, "other": {"tag": "None", "value": {"#tup": []}}},
 "pyspec::disabled": [{"action": "acquire", "picks": {"c": {"tag": "Some", "value": "b"}}}]}]}`

type lock struct{ Holder *string }

func (l *lock) acquire(step Step) error {
	if l.Holder != nil {
		return errors.New("held")
	}
	step.Decode("c", &l.Holder)
	return nil
}

func (l *lock) driver() Driver {
	return Driver{Actions: Actions{"acquire": l.acquire}, State: func() any { return l }}
}

func save(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "run-00001.itf.json")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestCorrectCodePasses(t *testing.T) {
	var l *lock
	Run(t, filepath.Dir(save(t, lockRun)), func(_ *testing.T, initial Step) Driver {
		l = new(lock)
		initial.Decode("holder", &l.Holder)
		return l.driver()
	})
	if l.Holder == nil || *l.Holder != "a" {
		t.Error("the step was not taken")
	}
}

func TestAPassSaysWhatItLeftOut(t *testing.T) {
	total := newTally()
	err := total.replay(save(t, lockRun), func(Step) Driver { return new(lock).driver() })
	if err != nil || total.String() != "replayed 1 runs: 1 steps, 1 disabled steps; not compared: Node.up" {
		t.Error(total, err)
	}
}

func TestFailures(t *testing.T) {
	type change = func(*lock, *Driver)
	acquiring := func(action func(*lock, Step) error) change {
		return func(l *lock, d *Driver) { d.Actions["acquire"] = func(s Step) error { return action(l, s) } }
	}
	showing := func(state any) change {
		return func(_ *lock, d *Driver) { d.State = func() any { return state } }
	}
	type nodes = map[string]struct{ Up bool }
	for want, damage := range map[string]change{
		"step 1, acquire(c=\"a\"):\nholder: the specification has \"a\", the code has none": acquiring(func(*lock, Step) error { return nil }),

		`acquire(c="b") is disabled`: acquiring(func(l *lock, s Step) error { s.Decode("c", &l.Holder); return nil }),
		`the code refused it: busy`:  acquiring(func(*lock, Step) error { return errors.New("busy") }),
		`panic: broken`:              acquiring(func(*lock, Step) error { panic("broken") }),
		`no argument "other"`:        acquiring(func(_ *lock, s Step) error { s.String("other"); return nil }),
		`"a" does not fit a int`:     acquiring(func(_ *lock, s Step) error { s.Int("c"); return nil }),
		`Actions has no "acquire"`:   func(_ *lock, d *Driver) { d.Actions = nil },
		`has no State`:               func(_ *lock, d *Driver) { d.State = nil },
		`at least one variable`:      showing(map[string]any{}),
		`State has "owner"`:          showing(map[string]any{"owner": nil}),
		`State has "Node"`:           showing(map[string]any{"Node": nodes{}}),

		`always return the same variables`: func(l *lock, d *Driver) {
			d.State = func() any {
				if l.Holder == nil {
					return l
				}
				return map[string]any{"Node": nodes{"a": {true}, "b": {true}}}
			}
		},

		`Node.up["b"]: the specification has true, the code has false`:       showing(map[string]any{"Node": nodes{"a": {true}, "b": {false}}}),
		`Node.up["b"]: the specification has true, the code has no such key`: showing(map[string]any{"Node": nodes{"a": {true}}}),
	} {
		expectError(t, newTally().replay(save(t, lockRun), func(Step) Driver {
			l := new(lock)
			driver := l.driver()
			damage(l, &driver)
			return driver
		}), want)
	}
}

func TestBadFilesAreRefused(t *testing.T) {
	for want, text := range map[string]string{
		"not a run in ITF":       lockRun[:100],
		"has no states":          `{"states": []}`,
		"update the package":     strings.Replace(lockRun, `"form": "1"`, `"form": "2"`, 1),
		"lacks mbt::actionTaken": `{"states": [{"holder": true}]}`,
		"is not a pair":          strings.Replace(lockRun, `["a", true]`, `["a"]`, 1),
		"cannot read the value":  strings.Replace(lockRun, `#map`, `#unserializable`, 1),
	} {
		_, err := readRun(save(t, text))
		expectError(t, err, want)
	}
}

func TestAFolderWithoutRunsIsRefused(t *testing.T) {
	for _, dir := range []string{t.TempDir(), filepath.Join(t.TempDir(), "missing")} {
		_, err := listRuns(dir)
		expectError(t, err, "pyspec simulate SPEC --cover --save")
	}
}
