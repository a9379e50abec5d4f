package replay

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"pyspec/internal/plain"
)

const (
	newestForm  = "1"
	actionKey   = "mbt::actionTaken"
	picksKey    = "mbt::nondetPicks"
	disabledKey = "pyspec::disabled"
	caseField   = "_" // holds the name of a message or of a union's case, as in a node's view
)

type object = map[string]any

// A state is a state of the specification, with the step that led to it.
type state struct {
	step      Step
	variables map[string]plain.Value
	disabled  []Step
}

// readRun reads a file in the Informal Trace Format.
func readRun(path string) ([]state, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var file struct {
		Meta   object `json:"#meta"`
		States []object
	}
	decoder := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(data, []byte("\uFEFF"))))
	decoder.UseNumber()
	if err := decoder.Decode(&file); err != nil {
		return nil, fmt.Errorf("it is not a run in ITF: %w", err)
	}
	if form, stated := file.Meta["form"]; stated && form != newestForm {
		return nil, fmt.Errorf("it has form %v, and this package reads form %s: update the package", form, newestForm)
	}
	if len(file.States) == 0 {
		return nil, errors.New("it has no states")
	}
	run := make([]state, len(file.States))
	for i, raw := range file.States {
		if run[i], err = decodeState(raw); err != nil {
			return nil, fmt.Errorf("state %d: %w", i, err)
		}
	}
	return run, nil
}

func decodeState(raw object) (_ state, err error) {
	result := state{variables: map[string]plain.Value{}}
	if result.step, err = decodeStep(raw[actionKey], raw[picksKey]); err != nil {
		return result, err
	}
	disabled, isList := raw[disabledKey].([]any)
	if !isList && raw[disabledKey] != nil {
		return result, fmt.Errorf("%s is not a list", disabledKey)
	}
	for _, item := range disabled {
		fields, _ := item.(object)
		step, err := decodeStep(fields["action"], fields["picks"])
		if err != nil {
			return result, err
		}
		result.disabled = append(result.disabled, step)
	}
	for name, value := range raw {
		if name == "#meta" || strings.Contains(name, "::") {
			continue
		}
		if result.variables[name], err = decodeValue(value); err != nil {
			return result, fmt.Errorf("%s: %w", name, err)
		}
	}
	return result, nil
}

func decodeStep(action, picks any) (_ Step, err error) {
	name, _ := action.(string)
	options, isObject := picks.(object)
	if name == "" || !isObject {
		return Step{}, fmt.Errorf("a step lacks %s or %s: write the runs with `pyspec simulate --save`", actionKey, picksKey)
	}
	step := Step{Action: name, values: map[string]plain.Value{}}
	for pick, raw := range options {
		if option, _ := raw.(object); option["tag"] == "Some" {
			if step.values[pick], err = decodeValue(option["value"]); err != nil {
				return step, fmt.Errorf("%s: %w", pick, err)
			}
		}
	}
	return step, nil
}

func decodeValue(raw any) (plain.Value, error) {
	if items, isList := raw.([]any); isList {
		return decodeItems(items)
	}
	fields, isObject := raw.(object)
	if !isObject {
		return raw, nil
	}
	if digits, found := fields["#bigint"].(string); found {
		return json.Number(digits), nil
	}
	if items, found := fields["#tup"].([]any); found {
		return decodeItems(items)
	}
	if items, found := fields["#set"].([]any); found {
		list, err := decodeItems(items)
		return plain.Set(list), err
	}
	if items, found := fields["#map"].([]any); found {
		return decodeMap(items)
	}
	if payload, found := fields["value"]; found && len(fields) == 2 {
		if tag, isString := fields["tag"].(string); isString {
			return decodeVariant(unescape(tag), payload)
		}
	}
	return decodeRecord(fields)
}

func decodeItems(items []any) (_ plain.List, err error) {
	list := make(plain.List, len(items))
	for i, item := range items {
		if list[i], err = decodeValue(item); err != nil {
			return nil, err
		}
	}
	return list, nil
}

func decodeMap(items []any) (plain.Map, error) {
	list, err := decodeItems(items)
	pairs := plain.Map{}
	for _, item := range list {
		pair, _ := item.(plain.List)
		if len(pair) != 2 {
			return nil, errors.New("an entry of a #map is not a pair")
		}
		pairs = append(pairs, plain.Pair{Key: pair[0], Value: pair[1]})
	}
	return pairs, err
}

func decodeRecord(fields object) (plain.Map, error) {
	pairs := plain.Map{}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if strings.HasPrefix(name, "#") {
			return nil, fmt.Errorf("cannot read the value {%q: %v}", name, fields[name])
		}
		value, err := decodeValue(fields[name])
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, plain.Pair{Key: unescape(name), Value: value})
	}
	return pairs, nil
}

// decodeVariant gives nil or the content for an option, the name for a case without fields, and otherwise a record.
func decodeVariant(tag string, payload any) (plain.Value, error) {
	fields, isObject := payload.(object)
	unit, isTuple := fields["#tup"].([]any)
	switch {
	case payload == "U_OF_UNIT" || isTuple && len(unit) == 0:
		if tag == "None" {
			return nil, nil
		}
		return tag, nil
	case tag == "Some" && len(fields) == 1 && isMarked(fields["value"]):
		return decodeValue(fields["value"]) // pyspec wraps these in a record, for readers that need one
	case tag == "Some":
		content, err := decodeValue(payload)
		if content == nil && err == nil {
			return "None", nil // options do not nest, so this is a union's case of that name, which is not none
		}
		return content, err
	case !isObject || isMarked(payload):
		fields = object{"value": payload}
	}
	record, err := decodeRecord(fields)
	return append(plain.Map{{Key: caseField, Value: tag}}, record...), err
}

// isMarked reports whether a value is an integer, a tuple, a set or a map.
func isMarked(raw any) bool {
	fields, _ := raw.(object)
	return fields["#bigint"] != nil || fields["#tup"] != nil || fields["#set"] != nil || fields["#map"] != nil
}

// unescape removes the underscore that the files add to keywords, such as from_.
func unescape(name string) string {
	return strings.TrimSuffix(name, "_")
}
