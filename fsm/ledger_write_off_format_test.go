package fsm

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// A recorded cluster has lost no segment, so the golden directories have none of these forms. They must never change.
func TestTheStoredFormsOfLostSegments(t *testing.T) {
	file := segment.File{Account: "acme", From: 1, Through: 2, Bytes: 3, IndexBytes: 4}
	lines := schema.WriteOff{From: 1, Through: 2, FirstAt: 3, LastAt: 4}
	stored := func(v any) []byte {
		t.Helper()
		b, err := schema.EncodeValue(v)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for _, c := range []struct {
		name string
		got  []byte
		want string // without a command's header, and with Z for a hash of zeros
	}{
		{"a write-off", encoded(t, WriteOffSegment{file, "burned"}), "\x82\xa1f\x87\xa1a\xa4acme\xa1f\x01\xa1t\x02\xa1b\x03\xa1h\xc4 Z\xa1i\x04\xa1j\xc4 Z\xa1r\xa6burned"},
		{"a removal", encoded(t, RemoveNode{Name: "n1", SegmentsLost: 2}), "\x82\xa1n\xa2n1\xa1l\x02"},
		{
			"a segment", stored(&schema.Segment{File: file, WrittenOff: true}), "\x01\x87\xa1f\x87\xa1a\xa4acme\xa1f\x01\xa1t\x02\xa1b\x03\xa1h\xc4 Z\xa1i\x04\xa1j\xc4 Z\xa1h\xc4 Z\xa1a\x00\xa1b\x00\xa1s\x00\xa1t\x00\xa1w\xc3",
		},
		{
			"a ledger's mark", stored(&schema.LedgerMark{
				WriteOffs: []schema.WriteOff{lines}, Closed: []schema.TimeSpan{{First: 3, Last: 4}},
			}), "\x01\x84\xa1h\xc4 Z\xa1r\x80\xa1w\x91\x84\xa1f\x01\xa1t\x02\xa1a\x03\xa1b\x04\xa1x\x91\x82\xa1f\x03\xa1l\x04",
		},
		{
			"a statement", stored(&schema.StatementHead{WrittenOff: []schema.WriteOff{lines}}), "\x01\x8c\xa1a\xa0\xa1i\xa0\xa1f\x00\xa1t\x00\xa1z\xa0\xa1y\x80\xa1s\x00\xa1u\x00\xa2wo\x91\x84\xa1f\x01\xa1t\x02\xa1a\x03\xa1b\x04\xa1l\x85\xa1c\x00\xa1f\x00\xa1l\x00\xa1t\x00\xa1h\xc4 Z\xa1n\xc0\xa1v\x84\xa1s\x80\xa1b\x80\xa1c\xa0\xa1m\xa0",
		},
	} {
		if got := strings.ReplaceAll(string(c.got), string(make([]byte, 32)), "Z"); !strings.HasSuffix(got, c.want) {
			t.Errorf("%s is stored as %+q, want %+q", c.name, got, c.want)
		}
	}
}
