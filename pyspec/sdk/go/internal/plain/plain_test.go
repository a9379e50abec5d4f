package plain

import (
	"math/big"
	"net/netip"
	"strings"
	"testing"
)

type inner struct{ LogEpoch int }

type outer struct {
	inner
	LeaderID *string
	Renamed  bool `json:"other,omitempty"`
	Skipped  int  `json:"-"`
	private  int
}

func TestValuesBecomeJSON(t *testing.T) {
	for want, value := range map[string]any{
		`[[],{},null]`:              []any{[]int(nil), map[string]int(nil), (*int)(nil)},
		`["\\","é�"]`:               []string{`\`, "é\xff"},
		`["a","b","c"]`:             map[string]struct{}{"c": {}, "a": {}, "b": {}},
		`{"1":true,"2":false}`:      map[uint8]bool{2: false, 1: true},
		`[[1,2],-3,0.5,"\"\n"]`:     []any{[]byte{1, 2}, -3, 0.5, "\"\n"},
		`[18446744073709551616,""]`: []any{new(big.Int).Lsh(big.NewInt(1), 64), netip.Addr{}},
		`{"log_epoch":1,"leader_id":null,"other":false}`: &outer{inner: inner{1}, private: 2},
	} {
		converted, err := From(value)
		if got := string(JSON(converted)); got != want || err != nil {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}

func TestWhatIsNotDataIsRefused(t *testing.T) {
	cycle := []any{nil}
	cycle[0] = cycle
	for want, value := range map[string]any{
		"cyclic":             cycle,
		"is not data":        map[string]any{"c": make(chan int)},
		"no exported fields": []struct{ term int }{{1}},
	} {
		if _, err := From(value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
