package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"testing"
)

func TestNullsAreReplacedInACopy(t *testing.T) {
	type leaf struct {
		List     []int          `json:"list" nullable:"false"`
		Map      map[string]int `json:"map"`
		Nullable []int          `json:"nullable"`
	}
	type tree struct {
		Items []leaf           `json:"items"`
		ByID  map[string]*leaf `json:"by_id"`
		None  *leaf            `json:"none"`
	}
	given := tree{Items: []leaf{{}, {List: []int{1}}}, ByID: map[string]*leaf{"a": {}}}
	before, _ := json.Marshal(given)
	filled, _ := withoutNulls(reflect.ValueOf(given))
	const empty = `{"list":[],"map":{},"nullable":null}`
	got, _ := json.Marshal(filled.Interface())
	if want := fmt.Sprintf(`{"items":[%s,{"list":[1],"map":{},"nullable":null}],"by_id":{"a":%[1]s},"none":null}`, empty); string(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if after, _ := json.Marshal(given); !bytes.Equal(before, after) {
		t.Errorf("the handler's value has changed: %s", after)
	}
}
