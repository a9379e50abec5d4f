package replay

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"pyspec/internal/plain"
)

// A Step is an action of the specification with its arguments: the parameters by name,
// "node" for the node that acts, and "msg" for the message that it receives.
//
// Its methods fail the test if an argument is missing or has another type.
type Step struct {
	Action string
	values map[string]plain.Value
}

// A misuse is the panic of a method of Step. It is reported without a stack.
type misuse struct{ error }

// String returns an argument that is a node, or an element of a sort or enum.
func (s Step) String(name string) (value string) {
	s.Decode(name, &value)
	return value
}

// Int returns an argument that is an integer.
func (s Step) Int(name string) (value int) {
	s.Decode(name, &value)
	return value
}

// Has reports whether the step has an argument. A choice in a branch that was not taken is missing.
func (s Step) Has(name string) bool {
	_, found := s.values[name]
	return found
}

// Decode stores an argument in the variable that target points to. Types correspond as in [Driver.State].
func (s Step) Decode(name string, target any) {
	if !s.Has(name) {
		panic(misuse{fmt.Errorf("there is no argument %q, only %q", name, slices.Sorted(maps.Keys(s.values)))})
	}
	pointer := reflect.ValueOf(target)
	if pointer.Kind() != reflect.Pointer || pointer.IsNil() {
		panic(misuse{fmt.Errorf("Decode needs a pointer, not a %T", target)})
	}
	if err := assign(pointer.Elem(), s.values[name]); err != nil {
		panic(misuse{fmt.Errorf("argument %q: %w", name, err)})
	}
}

func (s Step) describe() string {
	var arguments []string
	for _, name := range slices.Sorted(maps.Keys(s.values)) {
		arguments = append(arguments, name+"="+show(s.values[name]))
	}
	return s.Action + "(" + strings.Join(arguments, ", ") + ")"
}

func assign(target reflect.Value, value plain.Value) error {
	target.SetZero()
	kind := target.Kind()
	_, decodesItself := target.Addr().Interface().(json.Unmarshaler)
	pairs, isMap := value.(plain.Map)
	items, isList := value.(plain.List)
	set, isSet := value.(plain.Set)
	if isSet {
		items = plain.List(set)
	}
	switch {
	case value == nil && kind != reflect.Pointer && kind != reflect.Interface:
		return fmt.Errorf("none does not fit a %s: use a pointer", target.Type())
	case value == nil:
		return nil
	case kind == reflect.Pointer:
		target.Set(reflect.New(target.Type().Elem()))
		return assign(target.Elem(), value)
	case decodesItself: // encoding/json calls its method, below
	case kind == reflect.Struct && isMap:
		return assignStruct(target, pairs)
	case kind == reflect.Map && (isMap || isSet || isList && len(items) == 0):
		return assignMap(target, pairs, items)
	case kind == reflect.Slice && (isList || isSet):
		target.Set(reflect.MakeSlice(target.Type(), len(items), len(items)))
		return assignItems(target, items)
	case kind == reflect.Array && isList && len(items) == target.Len():
		return assignItems(target, items)
	case kind == reflect.Array:
		return fmt.Errorf("%s does not fit a %s", show(value), target.Type())
	}
	if err := json.Unmarshal(plain.JSON(value), target.Addr().Interface()); err != nil {
		return fmt.Errorf("%s does not fit a %s: %w", show(value), target.Type(), err)
	}
	return nil
}

func assignItems(target reflect.Value, items plain.List) error {
	for i, item := range items {
		if err := assign(target.Index(i), item); err != nil {
			return err
		}
	}
	return nil
}

// assignMap fills a Go map with the pairs of a map, or with the elements of a set.
func assignMap(target reflect.Value, pairs plain.Map, elements plain.List) error {
	var present plain.Value = true
	if target.Type().Elem().Kind() == reflect.Struct {
		present = plain.Map{}
	}
	for _, element := range elements {
		pairs = append(pairs, plain.Pair{Key: element, Value: present})
	}
	target.Set(reflect.MakeMap(target.Type()))
	for _, pair := range pairs {
		key := reflect.New(target.Type().Key()).Elem()
		value := reflect.New(target.Type().Elem()).Elem()
		if err := assign(key, pair.Key); err != nil {
			return err
		}
		if err := assign(value, pair.Value); err != nil {
			return err
		}
		target.SetMapIndex(key, value)
	}
	return nil
}

// assignStruct fills a struct that has some or all of a record's fields, or those and more, as one for a union has.
// If each side has a field that the other lacks, one is probably misspelt, and would silently stay zero.
func assignStruct(target reflect.Value, record plain.Map) error {
	fields := slices.Clone(plain.Fields(target.Type()))
	var unused []string
	for _, pair := range record {
		at := slices.IndexFunc(fields, func(field reflect.StructField) bool { return pair.Key == field.Name })
		if at < 0 {
			if pair.Key != caseField && pair.Key != "from" && pair.Key != "to" {
				unused = append(unused, show(pair.Key))
			}
			continue
		}
		field, err := target.FieldByIndexErr(fields[at].Index)
		if err == nil {
			err = assign(field, pair.Value)
		}
		if err != nil {
			return err
		}
		fields = slices.Delete(fields, at, at+1)
	}
	if len(unused) > 0 && len(fields) > 0 {
		return fmt.Errorf("%s has no field for %s, and %s has no %s", target.Type(), unused[0], show(record), fields[0].Name)
	}
	return nil
}
