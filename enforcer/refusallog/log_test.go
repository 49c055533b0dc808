package refusallog

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/internal/test/filesearch"
)

// note is a record whose body is its text. Its terms are the text and its spenders.
type note struct {
	text, try string
	spender   [levels]string
	at        int64
}

func (n note) Label() Label {
	l := Label{At: n.at, Try: n.try}
	for i, name := range n.spender {
		l.Spender[i] = Hash(name)
	}
	return l
}

func (n note) Encode(string) ([]string, []byte, error) {
	return append(n.spender[:], n.text), []byte(n.text), nil
}

type rig struct {
	*Log
	t   *testing.T
	fs  *vfs.MemFS
	now int64
}

// room is how many records the queue and the store of a rig take.
const room = 64

func newRig(t *testing.T) *rig {
	r := &rig{t: t, fs: vfs.NewCrashableMem()}
	r.start()
	t.Cleanup(func() { r.must(r.Close()) })
	return r
}

func (r *rig) start() {
	r.Log = New(Config{
		FS: r.fs, Dir: "refusals", Logger: slog.New(slog.DiscardHandler), Fatalf: r.t.Fatalf,
		Now: func() int64 { return r.now }, Mark: func() uint64 { return 7 },
	})
	r.maxQueued = room * minRecordBytes
	r.maxStored = room * minRecordBytes
}

// crash starts again with what was synced.
func (r *rig) crash() {
	synced := r.fs.CrashClone(vfs.CrashCloneCfg{})
	r.must(r.Close())
	r.fs = synced
	r.start()
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) texts(q Query) (all []string) {
	r.t.Helper()
	r.must(r.Find(q, 1000, func(body []byte) bool {
		all = append(all, string(body))
		return true
	}))
	return all
}

func (r *rig) expect(q Query, want ...string) {
	r.t.Helper()
	if got := r.texts(q); !slices.Equal(got, want) {
		r.t.Errorf("%+v finds %q, want %q", q, got, want)
	}
}

func TestAFloodDisplacesOnlyItself(t *testing.T) {
	quiet := [levels]string{"globex", "key", "ada"}
	for name, flood := range map[string]func(i string) (account string, spender [levels]string){
		"an end user of the same key":   func(string) (string, [levels]string) { return "acme", [levels]string{"globex", "key", "bob"} },
		"many end users of another key": func(i string) (string, [levels]string) { return "acme", [levels]string{"globex", "other", i} },
		"many keys of another customer": func(i string) (string, [levels]string) { return "acme", [levels]string{"initech", i, i} },
		"many customers of another":     func(i string) (string, [levels]string) { return "other", [levels]string{i, i, i} },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.Add("acme", note{text: "first", spender: quiet})
			for i := range 20 * room {
				account, spender := flood(strconv.Itoa(i))
				r.Add(account, note{text: strconv.Itoa(i), spender: spender})
				switch i {
				case 3 * room, 4 * room, 15 * room:
					r.flush()
				case 5 * room:
					r.crash()
					r.Add("acme", note{text: "second", spender: quiet})
				}
			}
			r.expect(Query{Account: "acme", All: []string{"ada"}}, "second", "first")
			account, _ := flood("")
			if latest := r.texts(Query{Account: account})[0]; latest != strconv.Itoa(20*room-1) {
				t.Errorf("the flood's latest record is %s", latest)
			}
			if n := len(r.texts(Query{Account: "acme"})) + len(r.texts(Query{Account: "other"})); n != room {
				t.Errorf("%d records are stored, want %d", n, room)
			}
		})
	}
}

func TestTheIndexEqualsTheRowsAfterAnySteps(t *testing.T) {
	for seed := range uint64(10) {
		r, random := newRig(t), rand.New(rand.NewPCG(seed, 0))
		name := func(n int) string { return strconv.Itoa(random.IntN(n)) }
		for range 1000 {
			switch n := random.IntN(200); {
			case n == 0:
				r.crash()
			case n < 5:
				r.flush()
			case n < 30:
				r.Withdraw("acme", name(50))
			case n < 100:
				try := name(50)
				r.Add("acme", note{text: "try " + try, try: try})
			default:
				r.Add("acme", note{text: "final", spender: [levels]string{name(3), name(3), name(9)}})
			}
		}
		all := r.texts(Query{Account: "acme"})
		tries := slices.DeleteFunc(slices.Clone(all), func(text string) bool { return text == "final" })
		if len(all) > room || len(all) != len(r.rows) || len(all)*minRecordBytes != r.stored.root.bytes || len(tries) != len(r.tries) {
			t.Fatalf("seed %d: %d rows with %d tries; the index has %d with %d", seed, len(all), len(tries), len(r.rows), len(r.tries))
		}
		r.now += retention.Milliseconds() + 1
		r.expect(Query{Account: "acme"})
		r.expire()
		r.flush()
		if left := len(r.rows) + len(r.tries) + len(r.stored.groups); left != 0 {
			t.Fatalf("seed %d: %d things are left of expired records", seed, left)
		}
	}
}

func TestTheTriesOfACallAreOneRecordAtMost(t *testing.T) {
	for _, between := range []func(*rig){func(*rig) {}, func(r *rig) { r.flush() }} {
		r := newRig(t)
		r.Add("other", note{text: "other", try: "passed"})
		for i, try := range []string{"refused", "passed", "refused", "passed"} {
			r.Add("acme", note{text: strconv.Itoa(i), try: try})
			between(r)
		}
		r.Withdraw("acme", "passed")
		r.expect(Query{Account: "acme"}, "2")
		r.crash()
		r.Add("acme", note{text: "4", try: "refused"})
		r.expect(Query{Account: "acme"}, "4")
		r.expect(Query{Account: "other"}, "other")
	}
}

func TestQueries(t *testing.T) {
	r := newRig(t)
	for i, key := range []string{"a", "b", "c", "c", "c"} {
		r.Add("acme", note{text: strconv.Itoa(i), at: int64(i), spender: [levels]string{"globex", key}})
	}
	r.expect(Query{Account: "acm"})
	r.expect(Query{Account: "acme", All: []string{"globex", "b"}}, "1")
	r.expect(Query{Account: "acme", Any: []string{"a", "b"}}, "1", "0")
	r.expect(Query{Account: "acme", Since: 3}, "4", "3")
	r.expect(Query{Account: "acme", PerCaller: 1}, "4", "1", "0")
}

func TestAScrubLeavesNoByteOfWhatWasSifted(t *testing.T) {
	const marker = "marked@example.com"
	r := newRig(t)
	for i := range 8 { // some are in tables, some in logs, and the last is queued
		r.flush()
		if i%3 == 1 {
			r.must(pebbleOf(r.Log).Flush())
		}
		r.Add("acme", note{text: fmt.Sprint(i%2, marker)})
	}
	r.must(r.Sift(func(mark uint64) (uint64, map[string]Sieve, error) {
		return mark + 1, map[string]Sieve{"acme": func(body []byte) (bool, Record) {
			if body[0] == '0' {
				return false, nil
			}
			return true, note{text: "redacted"}
		}}, nil
	}))
	r.must(r.Scrub(t.Context()))
	if found, err := filesearch.Find(r.fs, "refusals", marker); len(found) > 0 || err != nil {
		t.Errorf("the marker is still in %q, error %v", found, err)
	}
	r.crash()
	r.expect(Query{Account: "acme"}, slices.Repeat([]string{"redacted"}, 4)...)
	if mark, err := r.readMark(); mark != 8 || err != nil {
		t.Errorf("the mark is %d, error %v", mark, err)
	}
}

func TestADamagedStoreIsReplaced(t *testing.T) {
	for _, damaged := range []string{"MANIFEST", ".sst"} {
		r := newRig(t)
		r.Add("acme", note{text: "lost"})
		r.must(r.Scrub(t.Context()))
		names, err := r.fs.List("refusals")
		r.must(err)
		for _, name := range names {
			if strings.Contains(name, damaged) {
				f, err := r.fs.OpenReadWrite("refusals/"+name, vfs.WriteCategoryUnspecified)
				r.must(err)
				_, err = f.WriteAt([]byte("nonsense, nonsense"), 0)
				r.must(errors.Join(err, f.Sync(), f.Close()))
			}
		}
		r.crash()
		r.Add("acme", note{text: "new"})
		r.expect(Query{Account: "acme"}, "new")
	}
}

func FuzzParseRow(f *testing.F) {
	f.Add(encodeRow(header{at: 1, try: 2, size: minRecordBytes}, []string{"term"}, []byte("body")))
	f.Fuzz(func(t *testing.T, value []byte) {
		parseKey(value)
		r, ok := parseRow(value)
		if !ok {
			return
		}
		again, _ := parseRow(encodeRow(r.header, nil, r.body))
		if again.header != r.header || !slices.Equal(again.body, r.body) {
			t.Errorf("%+v is read again as %+v", r, again)
		}
	})
}
