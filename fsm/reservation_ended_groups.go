package fsm

import (
	"maps"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// markerGroups holds a write buffer's records of grouped markers. schema/marker_group.go describes the records.
type markerGroups struct {
	// records maps the prefix of a group to the record that the next commit adds to the group.
	records map[string]*markerRecord
	// bytes is about the size of those records.
	bytes int

	// index is the log entry that has last left a marker, and count is the number of markers that the entry has left.
	index uint64
	count uint32
	// rowValue is the value of the row of a marker whose time is at. It is nil before the first marker.
	at       int64
	rowValue []byte
}

type markerRecord struct{ key, value []byte }

// groupedMarkerBytes is about what a marker takes in a record.
const groupedMarkerBytes = 16

// addToGroup leaves a marker in a record of its group. The checksum covers the marker as a row of its own.
func (t *txn) addToGroup(key []byte) {
	g := &t.writeBuffer.groups
	if g.index != t.index {
		g.index = t.index
		g.count = 0
	}
	g.count++
	if g.rowValue == nil || g.at != t.s.now {
		g.at = t.s.now
		g.rowValue = schema.MarkerValue(g.at)
	}
	t.sum.write(opPut, key, g.rowValue)
	if t.writeBuffer.indexed { // a later command may read or delete the marker before the commit
		recordKey := schema.MarkerRecordKey(key, g.index, g.count)
		t.fail(t.writeBuffer.batch.Set(recordKey, schema.AppendMarker(nil, key, t.s.now), nil))
		return
	}
	record := g.recordOf(key)
	record.value = schema.AppendMarker(record.value, key, t.s.now)
	g.bytes += groupedMarkerBytes
}

// recordOf returns the record of a marker's group, and begins the record if there is none.
func (g *markerGroups) recordOf(key []byte) *markerRecord {
	group := schema.MarkerGroup(key)
	record := g.records[string(group)]
	if record == nil {
		if g.records == nil {
			g.records = map[string]*markerRecord{}
		}
		record = &markerRecord{key: schema.MarkerRecordKey(key, g.index, g.count)}
		g.records[string(group)] = record
		g.bytes += len(record.key)
	}
	return record
}

// has reports whether a record has the marker with the given key.
func (g *markerGroups) has(key []byte) bool {
	record := g.records[string(schema.MarkerGroup(key))]
	if record == nil {
		return false
	}
	holds, _ := schema.HoldsMarker(record.key, record.value, key) // the record has never left memory
	return holds
}

// deleteBelow drops the records whose keys are below a key. They would be written after the batch's deletions.
func (g *markerGroups) deleteBelow(key []byte) {
	maps.DeleteFunc(g.records, func(group string, _ *markerRecord) bool { return group < string(key) })
}

// write adds the records to a batch, sorted.
func (g *markerGroups) write(batch *kv.Batch) error {
	for _, group := range sorting.Keys(g.records) {
		record := g.records[group]
		if err := batch.Set(record.key, record.value, nil); err != nil {
			return err
		}
	}
	return nil
}

func (g *markerGroups) reset() {
	clear(g.records)
	g.bytes = 0
}

// hasStoredMarker reports whether the store has a marker, in a row of its own or in a record of its group.
func hasStoredMarker(r schema.RowReader, hour uint32, account, reservation string) (found bool, err error) {
	key := schema.AppendMarkerKey(nil, hour, account, reservation)
	if !schema.IsGroupedMarker(account, reservation) {
		return r.Get(key, new(int64))
	}
	lower, upper := schema.PrefixRange(schema.MarkerGroup(key))
	err = r.Scan(lower, upper, false, func(storedKey, value []byte) (more bool, err error) {
		found, err = schema.HoldsMarker(storedKey, value, key)
		return !found, err
	})
	return found, err
}
