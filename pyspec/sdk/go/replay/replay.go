// Package replay runs the tests that `pyspec simulate --cover --save` generates, under go test and without Python.
//
// Each file is a run of the specification. [Run] takes its steps in the code, and compares the states after each.
package replay

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

const suffix = ".itf.json"

// Actions maps the name of each action of the specification to a function that takes it in the code.
//
// An error means that the code refused the step. That fails the test, unless the run lists the step as disabled.
// A panic always fails it.
type Actions map[string]func(Step) error

// A Driver connects one instance of the code to the specification.
type Driver struct {
	Actions Actions

	// State returns a map or struct with some or all of the specification's variables. The fields of a role go
	// under its name, as a map from each node to its view.
	//
	// A sequence or tuple is a slice or array; a set is a slice, a map[T]struct{} or a map[T]bool; a record is a
	// struct or map; none is nil. A field is named by its json tag, or else by its own name in snake_case.
	State func() any
}

// Run replays each *.itf.json file in dir as a subtest, and stops at the first that fails.
//
// It calls start before each run. The arguments of initial are the variables of the run's first state.
// A folder without runs, or an action that the Driver lacks, fails the test.
// If dir is outside the module, go test does not cache the result.
func Run(t *testing.T, dir string, start func(t *testing.T, initial Step) Driver) {
	t.Helper()
	names, err := listRuns(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := preventStalePass(dir); err != nil {
		t.Fatal(err)
	}
	total := newTally()
	for _, name := range names {
		passed := t.Run(strings.TrimSuffix(name, suffix), func(t *testing.T) {
			t.Helper()
			err := total.replay(filepath.Join(dir, name), func(initial Step) Driver { return start(t, initial) })
			if err != nil {
				t.Fatal(err)
			}
		})
		if !passed {
			t.FailNow()
		}
	}
	// With go test -run, the runs that were left out may have the steps.
	if total.runs == len(names) && total.steps+total.disabled == 0 {
		t.Fatalf("no run in %s has a step", dir)
	}
	t.Log(total)
}

func listRuns(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), suffix) {
			names = append(names, entry.Name())
		}
	}
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("%s has no *%s files", dir, suffix)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; write the runs with: pyspec simulate SPEC --cover --save %s", err, dir)
	}
	return names, nil
}

// A tally counts what the runs so far have checked.
type tally struct {
	runs, steps, disabled int
	variables, compared   map[string]bool
}

func newTally() *tally {
	return &tally{variables: map[string]bool{}, compared: map[string]bool{}}
}

func (t *tally) String() string {
	text := fmt.Sprintf("replayed %d runs: %d steps, %d disabled steps", t.runs, t.steps, t.disabled)
	skipped := slices.DeleteFunc(slices.Sorted(maps.Keys(t.variables)), func(name string) bool { return t.compared[name] })
	if len(skipped) > 0 {
		text += "; not compared: " + strings.Join(skipped, ", ")
	}
	return text
}

func (t *tally) replay(path string, start func(Step) Driver) (err error) {
	run, err := readRun(path)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	t.runs++
	for name := range run[0].variables {
		t.variables[name] = true
	}
	where := "at the start"
	var taken []string
	defer func() {
		switch problem := recover().(type) {
		case nil:
		case misuse:
			err = problem.error
		default:
			err = fmt.Errorf("panic: %v\n%s", problem, debug.Stack())
		}
		if err != nil && len(taken) > 0 {
			err = fmt.Errorf("%w\nThe steps so far:\n%s", err, strings.Join(taken, "\n"))
		}
		if err != nil {
			err = fmt.Errorf("%s, %s:\n%w", path, where, err)
		}
	}()
	driver := start(Step{Action: run[0].step.Action, values: run[0].variables})
	for i, expected := range run {
		if i > 0 {
			where = fmt.Sprintf("step %d, %s", i, expected.step.describe())
			taken = append(taken, fmt.Sprintf("%4d  %s", i, expected.step.describe()))
			t.steps++
			if refusal := driver.find(expected.step)(expected.step); refusal != nil {
				return fmt.Errorf("the specification allows this step, but the code refused it: %w", refusal)
			}
		}
		if err := t.compare(driver, expected); err != nil {
			return err
		}
		for _, step := range expected.disabled {
			where = fmt.Sprintf("after step %d, %s is disabled and must change nothing", i, step.describe())
			t.disabled++
			_ = driver.find(step)(step) // the code may refuse it or ignore it
			if err := t.compare(driver, expected); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d Driver) find(step Step) func(Step) error {
	action := d.Actions[step.Action]
	if action == nil {
		panic(misuse{fmt.Errorf("Actions has no %q, only %q", step.Action, slices.Sorted(maps.Keys(d.Actions)))})
	}
	return action
}

func (t *tally) compare(driver Driver, expected state) error {
	if driver.State == nil {
		return errors.New("the Driver has no State")
	}
	differences, err := compareState(expected.variables, driver.State(), t.compared)
	if len(differences) > 0 {
		return errors.New(strings.Join(differences, "\n"))
	}
	return err
}
