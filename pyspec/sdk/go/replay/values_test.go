package replay

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"pyspec/internal/plain"
)

const (
	one  = `{"#bigint":"1"}`
	none = `{"tag":"None_","value":"U_OF_UNIT"}`
	vote = `{"tag":"Vote","value":{"last_term":` + one + `,"from_":"a"}}`
)

type ballot struct {
	Case     string `json:"_"`
	LastTerm int
	From     string
}

func parse(t *testing.T, text string) plain.Value {
	t.Helper()
	var raw any
	if err := json.Unmarshal([]byte(text), &raw); err != nil {
		t.Fatal(err)
	}
	value, err := decodeValue(raw)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

// Each value of a file decodes to the first Go value, equals it, and differs from all the others.
func TestValues(t *testing.T) {
	type set = map[string]struct{}
	for text, values := range map[string][]any{
		`true`:                               {true, false, 1, "true"},
		one:                                  {1, 2, "1", nil, []int{1}},
		`{"#bigint":"18446744073709551615"}`: {uint64(1<<64 - 1), uint64(1<<64 - 2)},
		`["a","b"]`:                          {[]string{"a", "b"}, []string{"b", "a"}, []string{"a"}, set{"a": {}, "b": {}}},
		`["a"]`:                              {[1]string{"a"}, map[int]string{0: "a"}},
		`{"#set":["a","b"]}`:                 {set{"a": {}, "b": {}}, set{"a": {}}, []string{"a", "b", "b"}, nil},
		`{"#set":["a"]}`:                     {map[string]bool{"a": true}, map[string]bool{"a": false}, map[string]int{"a": 1}},
		`{"#set":[` + vote + `]}`:            {[]ballot{{"Vote", 1, "a"}}, []ballot{{"Ask", 1, "a"}}, []ballot{{"Vote", 2, "a"}}},
		`{"#map":[[{"#tup":["a","b"]},` + one + `]]}`: {
			map[[2]string]int{{"a", "b"}: 1}, map[[2]string]int{{"b", "a"}: 1}, map[[2]string]int{{"a", "b"}: 1, {}: 0},
		},
		none: {(*int)(nil), 0, "none", []int{}},
		`{"tag":"Some","value":{"value":` + one + `}}`: {&[]int{1}[0], nil},
		`{"tag":"Some","value":{"value":"a"}}`:         {struct{ Value string }{"a"}, "a"},
		`{"tag":"Some","value":` + none + `}`:          {"None", nil},
		`{"tag":"Idle","value":"U_OF_UNIT"}`:           {"Idle", "Busy"},
	} {
		want := parse(t, text)
		target := reflect.New(reflect.TypeOf(values[0])).Elem()
		if err := assign(target, want); err != nil || !reflect.DeepEqual(target.Interface(), values[0]) {
			t.Errorf("%s decodes to %#v, %v", text, target, err)
		}
		for i, value := range values {
			if got, _ := plain.From(value); equal(want, got) != (i == 0) {
				t.Errorf("%s and %#v: differences %q", text, value, diff("x", want, got))
			}
		}
	}
}

func TestAValueThatDoesNotFitIsRefused(t *testing.T) {
	for want, test := range map[string]struct {
		text   string
		target any
	}{
		"does not fit a string":        {one, new(string)},
		"does not fit a uint8":         {`{"#bigint":"256"}`, new(uint8)},
		"does not fit a [1]string":     {`["a","b"]`, new([1]string)},
		"use a pointer":                {none, new(string)},
		`has no field for "last_term"`: {vote, new(struct{ Lastterm int })},
	} {
		err := assign(reflect.ValueOf(test.target).Elem(), parse(t, test.text))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
