package replay

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"pyspec/internal/plain"
)

// compareState returns the differences in the variables that the code shows, and adds their names to compared.
func compareState(variables map[string]plain.Value, shown any, compared map[string]bool) ([]string, error) {
	converted, err := plain.From(shown)
	if err != nil {
		return nil, fmt.Errorf("State: %w", err)
	}
	pairs, _ := converted.(plain.Map)
	if pairs = splitRoles(variables, pairs); len(pairs) == 0 {
		return nil, errors.New("State must return a map or struct with at least one variable, or nothing is checked")
	}
	var differences []string
	names := map[string]bool{}
	for _, pair := range pairs {
		name, _ := pair.Key.(string)
		want, found := variables[name]
		if !found {
			known := strings.Join(slices.Sorted(maps.Keys(variables)), ", ")
			return nil, fmt.Errorf("State has %s, but the variables of the specification are: %s", show(pair.Key), known)
		}
		names[name] = true
		differences = append(differences, diff(name, want, pair.Value)...)
	}
	// A variable that comes and goes would count as compared, although some of its values never are.
	if len(compared) > 0 && !maps.Equal(names, compared) {
		now, before := slices.Sorted(maps.Keys(names)), slices.Sorted(maps.Keys(compared))
		return nil, fmt.Errorf("State must always return the same variables: it has %q, and before it had %q", now, before)
	}
	maps.Copy(compared, names)
	return differences, nil
}

// splitRoles turns {"Server": {node: {"term": 1}}} into {"Server.term": {node: 1}}, which is how the files have it.
func splitRoles(variables map[string]plain.Value, shown plain.Map) (result plain.Map) {
	for _, pair := range shown {
		role, _ := pair.Key.(string)
		nodes, _ := pair.Value.(plain.Map)
		byField := map[string]plain.Map{}
		for _, node := range nodes {
			fields, _ := node.Value.(plain.Map)
			for _, field := range fields {
				name := fmt.Sprint(role, ".", field.Key)
				byField[name] = append(byField[name], plain.Pair{Key: node.Key, Value: field.Value})
			}
		}
		if _, isVariable := variables[role]; isVariable || len(byField) == 0 {
			result = append(result, pair)
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(byField)) {
			result = append(result, plain.Pair{Key: name, Value: byField[name]})
		}
	}
	return result
}

// diff describes the smallest parts that differ. The specification's value says how the code's is to be read.
func diff(path string, want, got plain.Value) []string {
	switch want := want.(type) {
	case plain.Set:
		if elements, fits := asElements(got); fits {
			return diffSets(path, want, elements)
		}
	case plain.Map:
		if pairs, isMap := got.(plain.Map); isMap {
			return diffMaps(path, want, pairs)
		}
	case plain.List:
		if items, isList := got.(plain.List); isList && len(items) == len(want) {
			var differences []string
			for i := range want {
				differences = append(differences, diff(fmt.Sprintf("%s[%d]", path, i), want[i], items[i])...)
			}
			return differences
		}
		// In TLA+ a sequence is a function on 1..n, and the files write every such function as a list.
		if pairs, isMap := got.(plain.Map); isMap {
			function := make(plain.Map, len(want))
			for i, item := range want {
				function[i] = plain.Pair{Key: json.Number(strconv.Itoa(i + 1)), Value: item}
			}
			return diffMaps(path, function, pairs)
		}
	default:
		if want == got {
			return nil
		}
	}
	return []string{describe(path, show(want), show(got))}
}

func describe(path, want, got string) string {
	return fmt.Sprintf("%s: the specification has %s, the code has %s", path, want, got)
}

func equal(want, got plain.Value) bool {
	return len(diff("", want, got)) == 0
}

// asElements reads a set, a slice or a map[T]bool as the elements of a set.
func asElements(value plain.Value) (elements plain.Set, fits bool) {
	switch value := value.(type) {
	case plain.Set:
		return value, true
	case plain.List:
		return plain.Set(value), true
	case plain.Map:
		for _, pair := range value {
			if pair.Value == true {
				elements = append(elements, pair.Key)
			} else if pair.Value != false {
				return nil, false
			}
		}
		return elements, true
	}
	return nil, false
}

func diffSets(path string, want, got plain.Set) (differences []string) {
	extra := slices.Clone(got)
	for _, element := range want {
		if at := slices.IndexFunc(extra, func(other plain.Value) bool { return equal(element, other) }); at >= 0 {
			extra = slices.Delete(extra, at, at+1)
		} else {
			differences = append(differences, fmt.Sprintf("%s: the code lacks %s", path, show(element)))
		}
	}
	for _, element := range extra {
		differences = append(differences, fmt.Sprintf("%s: the code has an extra %s", path, show(element)))
	}
	return differences
}

func diffMaps(path string, want, got plain.Map) (differences []string) {
	extra := slices.Clone(got)
	for _, pair := range want {
		inner := path + "[" + show(pair.Key) + "]"
		if at := slices.IndexFunc(extra, func(other plain.Pair) bool { return equal(pair.Key, other.Key) }); at >= 0 {
			differences = append(differences, diff(inner, pair.Value, extra[at].Value)...)
			extra = slices.Delete(extra, at, at+1)
		} else {
			differences = append(differences, describe(inner, show(pair.Value), "no such key"))
		}
	}
	for _, pair := range extra {
		differences = append(differences, describe(path+"["+show(pair.Key)+"]", "no such key", show(pair.Value)))
	}
	return differences
}

// show writes a value for a report. Strings are quoted, so that "1" and "none" differ from 1 and none.
func show(value plain.Value) string {
	var parts []string
	switch value := value.(type) {
	case nil:
		return "none"
	case string:
		return strconv.Quote(value)
	case plain.List:
		for _, item := range value {
			parts = append(parts, show(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case plain.Set:
		for _, element := range value {
			parts = append(parts, show(element))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case plain.Map:
		for _, pair := range value {
			parts = append(parts, show(pair.Key)+": "+show(pair.Value))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return fmt.Sprint(value)
}
