package sequence

import (
	"encoding/json"
	"testing"
)

var nextAfter = map[string]int{
	``:                            0,
	`data: {"sequence_number":0}`: 1,
	"data: {\"sequence_number\":8}\n\ndata: {\"sequence_number\": 9}\n\n": 10,
	`data: {"sequence_number":3,"delta":"\"sequence_number\":70"}`:        4,
	`data: {"sequence_number":3,"properties":{"sequence_number":{}}}`:     4,
	`data: {"sequence_number":99999999999999999999999}`:                   0,
}

func FuzzTheLastEventFollowsTheOthers(f *testing.F) {
	for events := range nextAfter {
		f.Add(events)
	}
	f.Fuzz(func(t *testing.T, events string) {
		var c Counter
		c.Observe([]byte(events))
		var last map[string]int
		if err := json.Unmarshal(c.Number([]byte(`{"sequence_number":0}`)), &last); err != nil {
			t.Fatal(err)
		}
		if want, known := nextAfter[events]; known && last["sequence_number"] != want {
			t.Errorf("after %s comes %v, want %d", events, last, want)
		}
	})
}
