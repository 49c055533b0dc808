package period

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"
)

// New rules for a zone would move the periods that budgets, sums and statements are stored by. A running period's end
// is stored too, in raises and credit grants: if it moved, a raise would count in two periods, or a grant renew twice.
//
// Invariant: every period that has begun by the time of an adoption keeps its start and its end. The next one ends by
// the new rules, so it is longer or shorter by their difference. Hours still add up to days, and days to months.
//
// Vancouver's midnight moves from 08:00 to 07:00 UTC, and a cluster adopts that on 10 January:
//
//	10 January           ends at 08:00
//	11 to 30 January     end at 07:00
//	31 January, January  end at 08:00
//	February, its days   end at 07:00

// update is the latest change of a zone's rules.
type update struct {
	at            int64
	before, after *zone // the cluster's clock until then; the new rules by themselves
}

// period is Cadence.plainPeriod with the invariant above.
func (z *zone) period(c Cadence, at int64) (start, end int64) {
	u := z.update
	if u == nil {
		return c.plainPeriod(z, at)
	}
	_, keptEnd := u.before.period(c, u.at)
	if at < keptEnd {
		return u.before.period(c, at)
	}
	// The kept end takes the place of the new boundary that is nearest to it.
	earlier, nextEnd := c.plainPeriod(z, keptEnd)
	if nextEnd-keptEnd < keptEnd-earlier {
		_, nextEnd = c.plainPeriod(z, nextEnd)
	}
	if at < nextEnd {
		return keptEnd, nextEnd
	}
	return c.plainPeriod(z, at)
}

// plannedMS is how far ahead anchors may have been set before an adoption.
const plannedMS = 2 * 366 * DayMS

// localAnchor returns the local time that an anchor stands for. An anchor at midnight by the old rules was given as a
// date, and keeps it. Any other was read from a real clock, which has followed the new rules before the cluster did.
func (z *zone) localAnchor(anchor int64) int64 {
	u := z.update
	if u == nil {
		return anchor + z.span(anchor).offset
	}
	if old := u.before.localAnchor(anchor); floorMod(old, DayMS) == 0 && anchor < u.at+plannedMS {
		return old
	}
	return u.after.localAnchor(anchor)
}

// listedMS is how far beyond an adoption changes of the clocks are listed; then the zone's yearly rule applies. The
// database has listed Morocco's up to 70 years ahead.
const listedMS = 100 * 366 * DayMS

// updated returns the zone after new rules, in TZif, were adopted at a time. Its clock changes over at noon, so that
// every midnight is by one set of rules.
func (z *zone) updated(data []byte, at int64) *zone {
	after := parseZone(z.loc.String(), data)
	_, dayEnd := z.period(Cadence{Every: EveryDay}, at)
	_, monthEnd := z.period(Cadence{Every: EveryMonth}, at)
	const halfDay = DayMS / 2
	clock := tzif{until: MinTime - DayMS}
	if monthEnd-dayEnd > DayMS+halfDay { // a day ends between the two
		clock.follow(z, dayEnd+halfDay)
		clock.follow(after, monthEnd-halfDay)
	}
	clock.follow(z, monthEnd+halfDay)
	clock.follow(after, monthEnd+listedMS)

	yearlyRule := data[bytes.LastIndexByte(data[:len(data)-1], '\n'):]
	spliced := parseZone(z.loc.String(), append(clock.encode(), yearlyRule...))
	spliced.update = &update{at: at, before: z, after: after}
	return spliced
}

// tzif builds a time zone file (RFC 9636), which is the only way to make a time.Location with changes of the clocks.
type tzif struct {
	until  int64
	times  []int64 // of the changes, in Unix seconds
	typeOf []byte  // of each change, an index of types
	types  []localTimeType
}

type localTimeType struct {
	abbreviation string
	offset       int // seconds
}

// follow continues the clock by a zone, until a time.
func (f *tzif) follow(z *zone, until int64) {
	for at := range z.offsets(f.until, until) {
		var t localTimeType
		t.abbreviation, t.offset = time.UnixMilli(at).In(z.loc).Zone()
		if !slices.Contains(f.types, t) {
			f.types = append(f.types, t)
		}
		f.times = append(f.times, at/1000)
		f.typeOf = append(f.typeOf, byte(slices.Index(f.types, t)))
	}
	f.until = until
}

// encode returns the file without its footer.
func (f *tzif) encode() []byte {
	var types, names []byte
	for _, t := range f.types {
		types = binary.BigEndian.AppendUint32(types, uint32(t.offset))
		types = append(types, 0, byte(len(names)))
		names = append(names, t.abbreviation+"\x00"...)
	}
	type header struct {
		Magic               [20]byte
		_                   [3]uint32 // indicators and leap seconds
		Times, Types, Names uint32
	}
	version1 := header{Magic: [20]byte{'T', 'Z', 'i', 'f', '2'}} // its block is empty
	version2 := header{Magic: version1.Magic, Times: uint32(len(f.times)), Types: uint32(len(f.types)), Names: uint32(len(names))}
	var file []byte
	for _, part := range []any{version1, version2, f.times, f.typeOf, types, names} {
		file = intact(binary.Append(file, binary.BigEndian, part))
	}
	return file
}
