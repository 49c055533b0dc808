package resend

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

const (
	withParts = `{"seq":1,"event_id":"a","model":"m","usage":{"usd":9,"credits":5},"member":"~1","subjects":{"end_user":"~2"},"names":{"~1":"ada"},` +
		`"parts":[{"model":"m","usage":{"usd":2,"credits":1}},{"model":"n","usage":{"usd":7,"credits":4}}]}`
	replacedTwice = `{"seq":1,"event_id":"a"}{"seq":2,"event_id":"a","kind":"void","basis":"held","corrects":1,"correction":"reported-1"}` +
		`{"seq":3,"event_id":"a-late"}{"seq":4,"event_id":"a-late","kind":"void","basis":"held","corrects":3,"correction":"reported-2"}` +
		`{"seq":5,"event_id":"a-late-late"}{"seq":6,"event_id":"b-late"}`
)

// eachCall reads a file newest first and twice over, as overlapping exports have it.
func eachCall(file []byte, visit func(*client.LedgerLine, client.Event)) {
	var lines []*client.LedgerLine
	for d, l := json.NewDecoder(bytes.NewReader(file)), new(client.LedgerLine); d.Decode(l) == nil; l = new(client.LedgerLine) {
		lines = append(lines, l)
	}
	all := NewCorrections()
	for _, l := range slices.Backward(slices.Concat(lines, lines)) {
		_ = all.Add(l) // far fewer than the bound
	}
	for _, l := range lines {
		c := all.Net(l)
		if isVoid := c != nil && c.Void; l.Corrects == nil && !isVoid {
			visit(l, all.Event(l))
		}
	}
}

func TestAReplacementGetsItsSendersID(t *testing.T) {
	var ids []string
	eachCall([]byte(replacedTwice), func(_ *client.LedgerLine, e client.Event) { ids = append(ids, e.ID) })
	if !slices.Equal(ids, []string{"a", "b-late"}) {
		t.Errorf("sent %q", ids)
	}
}

func TestACallIsSentNetAndWithoutErasedNames(t *testing.T) {
	var e client.Event
	eachCall([]byte(withParts+`{"seq":2,"corrects":1,"usage":{"credits":-2}}`), func(_ *client.LedgerLine, sent client.Event) { e = sent })
	if e.Usage["credits"] != 3 || e.Member != "ada" || len(e.Subjects) != 0 {
		t.Errorf("sent %+v", e)
	}
}

func FuzzAnEventAndItsPartsAddUpToTheLine(f *testing.F) {
	for _, file := range []string{withParts, replacedTwice, withParts + `{"seq":2,"corrects":1,"usage":{"credits":-5}}`} {
		f.Add([]byte(file))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		eachCall(file, func(l *client.LedgerLine, e client.Event) {
			e = WithoutKey(e, KeyPath(l))
			sum := e.Usage
			for _, p := range e.Parts {
				sum = Sum(sum, p.Usage)
			}
			for capability := range Sum(sum, l.Usage) {
				if sum[capability] != l.Usage[capability] {
					t.Errorf("sent %v for a line of %v", sum, l.Usage)
				}
			}
		})
	})
}
