package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/enforcer"
)

const sharedList = `{"independent":true,"ids":["chk_0123456789abcdef",null],"checks":[` +
	`{"account":"acme","entities":["alice"],"usage":{"tokens":7},"subjects":{"a":"1"},"reserve_ttl_ms":60000},{"key":"k","subjects":{"b":"2"}}]}`

func TestASharedListIsReadInOnePass(t *testing.T) {
	p := new(requestParser)
	if !p.plainChecks([]byte(sharedList)) || !p.independent || len(p.calls) != 2 || p.checkID(0) == nil || p.checkID(1) != nil {
		t.Errorf("%d checks, ids %q, independent %v", len(p.calls), p.checkIDs, p.independent)
	}
}

func FuzzChecksJSON(f *testing.F) {
	const one = `"checks":[{"key":"k"}]`
	for _, body := range []string{
		sharedList, `{` + one + `}`, `{` + one + `,"independent":false,"ids":[null]}`, `{` + one + `,"ids":[]}`, `{` + one + `,"ids":[null,null]}`,
		`{` + one + `,"ids":["1"]}`, `{` + one + `,"ids":null}`, `{` + one + `,` + one + `}`, `{` + one + `}x`, `{"checks":[{"key":"k"},]}`,
		`{"independent":true,"checks":[{"key":"k","subjects":{"a":"1"}},{"key":"k","reserve_ttl_ms":1000,"on_expiry":{"event_id":"e"}}]}`,
		`{"checks":[` + list(`{"key":"k"}`, maxChecks+1) + `]}`,
	} {
		f.Add([]byte(body))
	}
	read := func(body []byte, by func(*requestParser, []byte, bool) ([]enforcer.Call, error)) string {
		p := new(requestParser)
		calls, err := by(p, body, false)
		if err != nil {
			return "malformed"
		}
		text := fmt.Sprintf("%v %q %v", p.independent, p.checkIDs, p.problems)
		for i := range calls {
			text += summary(p, &calls[i], nil)
		}
		return text
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		if got, general := read(body, (*requestParser).checks), read(body, (*requestParser).anyChecks); got != general {
			t.Fatalf("%q\nread           %s\ngeneral reader %s", body, got, general)
		}
	})
}

func TestAnItemIsReplacedWithNullInBothEncodings(t *testing.T) {
	for _, asMsgpack := range []bool{false, true} {
		want := "[null,{},null]"
		var w encoder
		w.reset(asMsgpack)
		w.begin(false)
		var items []reservedItem
		for range 3 {
			w.item()
			start := len(w.b)
			w.begin(true)
			w.end(true)
			items = append(items, reservedItem{start: start, end: len(w.b)})
		}
		if asMsgpack {
			want = "\xc0" + string(w.b[items[1].start:items[1].end]) + "\xc0"
		}
		w.replaceWithNull(items[2].start, items[2].end)
		w.replaceWithNull(items[0].start, items[0].end)
		w.end(false)
		if !strings.HasSuffix(string(w.b), want) {
			t.Errorf("got %q, want %q at its end", w.b, want)
		}
	}
}
