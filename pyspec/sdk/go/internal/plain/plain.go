// Package plain turns a program's Go values into the few kinds of value that a specification has.
package plain

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
)

// A Value is nil, a bool, a string, a json.Number, a List, a Set or a Map.
type Value = any

// A List is a sequence or a tuple.
type List []Value

// A Set has its elements in a fixed order.
type Set []Value

// A Map is a map with its keys in a fixed order, or a struct.
type Map []Pair

// A Pair is an entry of a Map.
type Pair struct{ Key, Value Value }

// maxDepth stops the conversion of a cyclic value before it overflows the stack, which cannot be recovered from.
const maxDepth = 100

// From converts a Go value. It differs from encoding/json in that a nil slice or map is empty,
// a map[T]struct{} is a set, []byte is a list, and a field without a tag has its name in snake_case.
func From(value any) (Value, error) {
	return convert(reflect.ValueOf(value), 0)
}

// JSON encodes a Value. A set becomes an array.
func JSON(value Value) []byte {
	return appendJSON(nil, value)
}

func convert(v reflect.Value, depth int) (Value, error) {
	if depth > maxDepth {
		return nil, fmt.Errorf("a value is cyclic, or more than %d levels deep", maxDepth)
	}
	indirect := v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface
	if !v.IsValid() || indirect && v.IsNil() {
		return nil, nil
	}
	if v.Kind() != reflect.Interface && v.Type().NumMethod() > 0 {
		switch own := v.Interface().(type) {
		case json.Number:
			return own, nil
		case json.Marshaler, encoding.TextMarshaler:
			return convertMarshaler(own, depth)
		}
	}
	switch {
	case indirect:
		return convert(v.Elem(), depth+1)
	case v.CanInt():
		return json.Number(strconv.FormatInt(v.Int(), 10)), nil
	case v.CanUint():
		return json.Number(strconv.FormatUint(v.Uint(), 10)), nil
	case v.CanFloat():
		text, err := json.Marshal(v.Float())
		return json.Number(text), err
	}
	switch v.Kind() {
	case reflect.Bool:
		return v.Bool(), nil
	case reflect.String:
		return v.String(), nil
	case reflect.Slice, reflect.Array:
		return convertList(v, depth)
	case reflect.Map:
		return convertMap(v, depth)
	case reflect.Struct:
		return convertStruct(v, depth)
	}
	return nil, fmt.Errorf("a %s is not data", v.Type())
}

func convertMarshaler(value any, depth int) (Value, error) {
	data, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var decoded any
	if err := decoder.Decode(&decoded); err != nil {
		return nil, err
	}
	return convert(reflect.ValueOf(decoded), depth+1)
}

func convertList(v reflect.Value, depth int) (_ Value, err error) {
	list := make(List, v.Len())
	for i := range list {
		if list[i], err = convert(v.Index(i), depth+1); err != nil {
			return nil, err
		}
	}
	return list, nil
}

func convertMap(v reflect.Value, depth int) (Value, error) {
	pairs := make(Map, 0, v.Len())
	for entries := v.MapRange(); entries.Next(); {
		key, err := convert(entries.Key(), depth+1)
		if err != nil {
			return nil, err
		}
		value, err := convert(entries.Value(), depth+1)
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, Pair{key, value})
	}
	// Go iterates over a map in a random order, and a run must repeat.
	slices.SortFunc(pairs, func(a, b Pair) int { return strings.Compare(keyText(a.Key), keyText(b.Key)) })
	if element := v.Type().Elem(); element.Kind() != reflect.Struct || element.NumField() > 0 {
		return pairs, nil
	}
	set := make(Set, len(pairs))
	for i, pair := range pairs {
		set[i] = pair.Key
	}
	return set, nil
}

func convertStruct(v reflect.Value, depth int) (Value, error) {
	fields := Fields(v.Type())
	pairs := make(Map, 0, len(fields))
	for _, field := range fields {
		content, err := v.FieldByIndexErr(field.Index)
		if err != nil {
			continue // it belongs to an embedded pointer that is nil
		}
		value, err := convert(content, depth+1)
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, Pair{field.Name, value})
	}
	if len(pairs) == 0 && v.NumField() > 0 {
		return nil, fmt.Errorf("%s has no exported fields", v.Type())
	}
	return pairs, nil
}

// knownFields maps a reflect.Type to its Fields, which take longer to list than a struct takes to convert.
var knownFields sync.Map

// Fields returns the exported fields of a struct, those of embedded structs included, each under its converted name.
// The caller must not change them.
func Fields(of reflect.Type) []reflect.StructField {
	fields, isKnown := knownFields.Load(of)
	if !isKnown {
		fields, _ = knownFields.LoadOrStore(of, listFields(of))
	}
	return fields.([]reflect.StructField)
}

func listFields(of reflect.Type) []reflect.StructField {
	var fields []reflect.StructField
	for _, field := range reflect.VisibleFields(of) {
		tag, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		inner := field.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		if !field.IsExported() || tag == "-" || field.Anonymous && inner.Kind() == reflect.Struct {
			continue
		}
		if tag == "" {
			tag = snakeCase(field.Name)
		}
		field.Name = tag
		fields = append(fields, field)
	}
	return fields
}

// snakeCase turns VotedFor into voted_for, and LeaderID into leader_id.
func snakeCase(name string) string {
	var result strings.Builder
	inWord := false
	for _, letter := range name {
		if inWord && unicode.IsUpper(letter) {
			result.WriteByte('_')
		}
		inWord = !unicode.IsUpper(letter) && letter != '_'
		result.WriteRune(unicode.ToLower(letter))
	}
	return result.String()
}

// keyText returns a key as the name in a JSON object.
func keyText(key Value) string {
	if text, isString := key.(string); isString {
		return text
	}
	return string(JSON(key))
}

func appendJSON(out []byte, value Value) []byte {
	switch value := value.(type) {
	case json.Number:
		return append(out, value...)
	case string:
		return appendString(out, value)
	case Set:
		return appendJSON(out, List(value))
	case List:
		out = append(out, '[')
		for i, item := range value {
			if i > 0 {
				out = append(out, ',')
			}
			out = appendJSON(out, item)
		}
		return append(out, ']')
	case Map:
		out = append(out, '{')
		for i, pair := range value {
			if i > 0 {
				out = append(out, ',')
			}
			out = append(appendString(out, keyText(pair.Key)), ':')
			out = appendJSON(out, pair.Value)
		}
		return append(out, '}')
	}
	text, _ := json.Marshal(value) // nil or a bool: it cannot fail
	return append(out, text...)
}

func appendString(out []byte, text string) []byte {
	for _, letter := range []byte(text) {
		if letter < ' ' || letter > '~' || letter == '"' || letter == '\\' {
			escaped, _ := json.Marshal(text)
			return append(out, escaped...)
		}
	}
	return append(append(append(out, '"'), text...), '"')
}
