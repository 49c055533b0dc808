package kv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

type quietLog struct{ pebble.Logger }

func (quietLog) Infof(string, ...any) {}

func check(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func openInMemory(t testing.TB) *DB {
	db, err := Open("db", &pebble.Options{FS: vfs.NewMem(), DisableWAL: true, Logger: quietLog{pebble.DefaultLogger}})
	check(t, err)
	t.Cleanup(func() { check(t, db.Close()) })
	return db
}

func rowKey(series string, number uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte(string(RunTable)+series+"\x00"), number)
}

func countKeys(t *testing.T, r Reader) (keys int) {
	it, err := r.NewIter(IterOptions{})
	check(t, err)
	for ok := it.First(); ok; ok = it.Next() {
		keys++
	}
	check(t, it.Close())
	return keys
}

// model makes random changes to a database and to a plain map, and compares the two.
type model struct {
	t    *testing.T
	dice *rand.Rand
	rows map[string]string
	// last is the highest number that was appended to each series.
	last map[string]uint64
}

var modelSeries = []string{"a", "ab", "top"}

// anyKey returns a row's key, or a key that sorts among, around or far from the rows.
func (m *model) anyKey() []byte {
	series := modelSeries[m.dice.IntN(len(modelSeries))]
	key := rowKey(series, m.last[series]-m.dice.Uint64N(150))
	switch m.dice.IntN(12) {
	case 0:
		return append(key, byte(m.dice.IntN(2)))
	case 1:
		return key[:1+m.dice.IntN(len(key))]
	case 2:
		key[0] = RunTable - 1 + byte(m.dice.IntN(3))
	}
	return key
}

func (m *model) anyRange() (from, to []byte) {
	from, to = m.anyKey(), m.anyKey()
	if bytes.Compare(from, to) > 0 {
		return to, from
	}
	return from, to
}

// anyValue returns a value that may be empty, be large, or look like a run.
func (m *model) anyValue() []byte {
	value := fmt.Append(nil, m.dice.Uint32())
	switch m.dice.IntN(100) {
	case 0, 1, 2:
		return nil
	case 3, 4, 5:
		value[0] = runMark
	case 6:
		return bytes.Repeat(value, fullRunBytes/16)
	}
	return value
}

func (m *model) appendRows(b *Batch) {
	series := modelSeries[m.dice.IntN(len(modelSeries))]
	for range m.dice.IntN(100) {
		if m.last[series] == math.MaxUint64 {
			return
		}
		m.last[series]++
		key, value := rowKey(series, m.last[series]), m.anyValue()
		if m.dice.IntN(50) == 0 {
			continue // a gap
		}
		write := b.Append
		if m.dice.IntN(50) == 0 {
			write = b.Add
		}
		check(m.t, write(key, value))
		m.rows[string(key)] = string(value)
	}
}

// isAhead reports whether a later Append could pass a key. The ledger has no such keys.
func (m *model) isAhead(key []byte) bool {
	return slices.ContainsFunc(modelSeries, func(series string) bool {
		last := rowKey(series, m.last[series])
		return inSeries(key) && bytes.HasPrefix(key, last[:seriesLen(last)]) && bytes.Compare(key, last) > 0
	})
}

func (m *model) change(b *Batch) {
	switch key := m.anyKey(); m.dice.IntN(8) {
	case 0, 1:
		isMalformed := seriesLen(key) > 0 && !inSeries(key)
		if value := m.anyValue(); !m.isAhead(key) && !isMalformed {
			check(m.t, b.Set(key, value, nil))
			m.rows[string(key)] = string(value)
		}
	case 2:
		check(m.t, b.Delete(key, nil))
		delete(m.rows, string(key))
	case 3:
		from, to := m.anyRange()
		check(m.t, b.DeleteRange(from, to, nil))
		maps.DeleteFunc(m.rows, func(key, _ string) bool { return key >= string(from) && key < string(to) })
	default:
		m.appendRows(b)
	}
}

func (m *model) compareGet(r Reader) {
	key := m.anyKey()
	want, exists := m.rows[string(key)]
	got, closer, err := r.Get(key)
	if exists && err == nil && string(got) == want {
		check(m.t, closer.Close())
	} else if exists || !errors.Is(err, pebble.ErrNotFound) {
		m.t.Fatalf("Get(%q) = %.20q, %v; want %.20q, exists=%v", key, got, err, want, exists)
	}
}

// compareWalk moves an iterator at random, and an index into the sorted keys beside it.
func (m *model) compareWalk(r Reader) {
	var o IterOptions
	if m.dice.IntN(4) > 0 {
		o.LowerBound, o.UpperBound = m.anyRange()
	}
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(m.rows)), func(key string) bool {
		return o.UpperBound != nil && (key < string(o.LowerBound) || key >= string(o.UpperBound))
	})
	it, err := r.NewIter(o)
	check(m.t, err)
	defer func() { check(m.t, it.Close()) }()
	at := 0
	expect := func(move string, ok bool, next int) {
		at = min(max(next, -1), len(keys))
		isAtRow := at >= 0 && at < len(keys)
		if ok != isAtRow || it.Valid() != ok {
			m.t.Fatalf("%s in %q: %v, want row %d of %d", move, [][]byte{o.LowerBound, o.UpperBound}, ok, at, len(keys))
		}
		if ok && (string(it.Key()) != keys[at] || string(it.Value()) != m.rows[keys[at]]) {
			m.t.Fatalf("%s: %q = %.20q, want %q = %.20q", move, it.Key(), it.Value(), keys[at], m.rows[keys[at]])
		}
	}
	for expect("First", it.First(), 0); it.Valid(); {
		expect("Next", it.Next(), at+1)
	}
	for expect("Last", it.Last(), len(keys)-1); it.Valid(); {
		expect("Prev", it.Prev(), at-1)
	}
	for range 40 {
		key := m.anyKey()
		below, _ := slices.BinarySearch(keys, string(key))
		switch m.dice.IntN(4) {
		case 0:
			expect("SeekGE", it.SeekGE(key), below)
		case 1:
			expect("SeekLT", it.SeekLT(key), below-1)
		case 2:
			expect("Next", it.Next(), at+1)
		case 3:
			expect("Prev", it.Prev(), at-1)
		}
	}
}

func (m *model) compare(r Reader) {
	for range 10 {
		m.compareGet(r)
	}
	m.compareWalk(r)
}

func TestRunsBehaveLikeAPlainMap(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := &model{t: t, dice: rand.New(rand.NewPCG(seed, 1)), rows: map[string]string{}}
			m.last = map[string]uint64{"top": math.MaxUint64 - 200}
			db, twin := openInMemory(t), openInMemory(t)
			for range 30 {
				b, isIndexed := db.NewBatch(), m.dice.IntN(4) == 0
				if isIndexed {
					check(t, b.Close())
					b = db.NewIndexedBatch()
				}
				for range 1 + m.dice.IntN(4) {
					m.change(b)
				}
				if isIndexed {
					m.compare(b)
				}
				copied := twin.NewBatch()
				check(t, copied.Apply(b, nil), copied.Commit(pebble.NoSync), copied.Close())
				check(t, b.Commit(&pebble.WriteOptions{Sync: m.dice.IntN(10) == 0}), b.Close())
				m.compare(db)
			}
			m.compare(twin)
		})
	}
}

func TestTheRowsOfABlockShareOneRecord(t *testing.T) {
	db := openInMemory(t)
	b := db.NewBatch()
	for number := range uint64(3 * RunRows) {
		check(t, b.Append(rowKey("a", number+1), []byte("row")), b.Append(rowKey("b", number+1), []byte("row")))
	}
	check(t, b.Commit(pebble.NoSync), b.Close())
	if rows, records := countKeys(t, db), countKeys(t, db.Records()); rows != 6*RunRows || records != 6 {
		t.Errorf("%d rows in %d records, want %d in 6", rows, records, 6*RunRows)
	}
}

func TestADamagedRunIsAnError(t *testing.T) {
	for name, run := range map[string][]byte{
		"no rows":                  {runMark},
		"a row that is cut short":  {runMark, 5, 'x'},
		"more rows than its block": encodeRun(make([][]byte, 3)),
	} {
		db, key := openInMemory(t), rowKey("a", RunRows+2)
		b := db.NewBatch()
		check(t, b.SetRecord(key, run), b.Commit(pebble.NoSync), b.Close())
		if _, _, err := db.Get(key); err == nil || errors.Is(err, pebble.ErrNotFound) {
			t.Errorf("%s: Get: %v", name, err)
		}
		if err := db.Delete(key, pebble.NoSync); err == nil {
			t.Errorf("%s: a row was deleted", name)
		}
		it, err := db.NewIter(IterOptions{})
		check(t, err)
		if it.Last() || it.Error() == nil || it.Close() == nil {
			t.Errorf("%s: an iterator reports no error", name)
		}
	}
}

func FuzzDecodeRun(f *testing.F) {
	f.Add(uint64(2), encodeRun([][]byte{[]byte("first"), nil})[1:])
	f.Add(uint64(0), []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1})
	f.Fuzz(func(t *testing.T, last uint64, rows []byte) {
		key := rowKey("a", last)
		values, err := decodeRun(nil, key, append([]byte{runMark}, rows...))
		if err != nil {
			return
		}
		first := last - uint64(len(values)-1)
		if first > last || (first-1)/RunRows != (last-1)/RunRows {
			t.Fatalf("%d rows end at %d", len(values), last)
		}
		if again, err := decodeRun(nil, key, encodeRun(values)); err != nil || !slices.EqualFunc(values, again, bytes.Equal) {
			t.Fatalf("%q was read again as %q: %v", values, again, err)
		}
	})
}
