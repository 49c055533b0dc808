package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// The journal's directory:
//
//	watermark                    see watermark.go
//	0000000000000007.base        everything before segment 8, live records only
//	0000000000000008.journal     segments in order of time; the last one is written to
//	0000000000000009.journal
//	*.tmp                        unfinished: a base is removed with the files that the next base replaces, a watermark is overwritten
//
// A file is a header and records. All integers are little endian.
//
//	header (64 bytes)
//	  magic    8   "bursarJ2"; J1 lacks the flag of a row
//	  seq      u64
//	  prev     u64  bytes of segment seq−1 that count; what follows them there is a
//	                write that failed. Not used where seq−1 is a base: all of it counts.
//	  kernel   16   the kernel boot id at the time of writing; zero: unknown
//	  doubt    i64  until this time (Unix ms) earlier records may be missing; see journal.go
//	  reserved 12   zero
//	  crc      u32  CRC-32C of the 60 bytes before it
//
//	record
//	  crc      u32  CRC-32C of what follows
//	  length   u16  of the payload
//	  kind     u8
//	  payload
//
//	id is node u16, boot u32, sequence u64, random u32
//	reserve (1)  id 18, expires i64, account u8+bytes, holds u16 × (assignment u64, start i64, amount i64, on u16),
//	             ties u16 × (key 16, amount i64, permit u8), step u32, caller: the rest
//	extend  (2)  id 18, expires i64
//	end     (3)  id 18
//	draw    (4)  id 18, origin u16, boot u64, order u64, holds u16 × (assignment u64, start i64, amount i64)
//	endDraw (5)  id 18
//	clean   (6)  nothing; the last record of an orderly stop, made durable
//	grow    (7)  as reserve: what a reservation is from here on
//
// The top bit of a reserve's number of holds says that the reservation is a row.
//
// Only older journals have extend, draw and endDraw. A draw is what a node held for another node's reservation.
// The first release wrote a reserve that ends after its holds, and a draw without an order.
//
// A later reserve or draw with the same id replaces the earlier one. An extend, grow or end of an
// unknown id means nothing, so a reservation that has ended stays ended, whichever is written last.
//
// The last segment may end in a torn record, if the crash came in the middle of a write. Damage
// that is followed by a valid record cannot come from a crash of the process. It is refused, so
// that nobody spends what was reserved because a disk lost a bit. Only a crash of the machine may
// leave such holes, because the kernel writes pages back in any order. After one, every lease waits
// for the watermark anyway.
const (
	segmentMagic       = "bursarJ2"
	firstMagic         = "bursarJ1"
	loggedFlag         = 1 << 15 // in the number of holds
	segmentHeaderBytes = 64
	recordHeaderBytes  = 7
	reserveHoldBytes   = 26
	tieBytes           = 25
	drawHoldBytes      = 24

	segmentSuffix = ".journal"
	baseSuffix    = ".base"
)

type recordKind uint8

const (
	recordReserve recordKind = iota + 1
	recordExtend
	recordEnd
	recordDraw
	recordEndDraw
	recordClean
	recordGrow

	lastRecord = recordGrow
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errDamaged is returned for a journal that a crash cannot have left behind.
var errDamaged = errors.New("the reservation journal is damaged")

// segmentHeader is the header of a journal file.
type segmentHeader struct {
	seq    uint64
	prev   uint64
	kernel KernelBoot
	doubt  int64
}

func appendSegmentHeader(b []byte, h segmentHeader) []byte {
	start := len(b)
	b = append(b, segmentMagic...)
	b = binary.LittleEndian.AppendUint64(b, h.seq)
	b = binary.LittleEndian.AppendUint64(b, h.prev)
	b = append(b, h.kernel[:]...)
	b = binary.LittleEndian.AppendUint64(b, uint64(h.doubt))
	b = append(b, make([]byte, 12)...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
}

// parseSegmentHeader returns the header. ok is false if it is incomplete or damaged.
func parseSegmentHeader(b []byte) (h segmentHeader, ok bool) {
	if len(b) < segmentHeaderBytes || string(b[:8]) != segmentMagic && string(b[:8]) != firstMagic ||
		binary.LittleEndian.Uint32(b[60:]) != crc32.Checksum(b[:60], castagnoli) {
		return h, false
	}
	h.seq = binary.LittleEndian.Uint64(b[8:])
	h.prev = binary.LittleEndian.Uint64(b[16:])
	copy(h.kernel[:], b[24:])
	h.doubt = int64(binary.LittleEndian.Uint64(b[40:]))
	return h, true
}

// beginRecord appends the head of a record. endRecord fills it in once the payload follows it.
func beginRecord(b []byte, kind recordKind) (buf []byte, start int) {
	return append(b, 0, 0, 0, 0, 0, 0, byte(kind)), len(b)
}

func endRecord(b []byte, start int) []byte {
	binary.LittleEndian.PutUint16(b[start+4:], uint16(len(b)-start-recordHeaderBytes))
	binary.LittleEndian.PutUint32(b[start:], crc32.Checksum(b[start+4:], castagnoli))
	return b
}

// appendReserve writes a reserve or grow.
func appendReserve(b []byte, kind recordKind, r *Reservation) []byte {
	b, start := beginRecord(b, kind)
	b = appendID(b, r.ID)
	b = binary.LittleEndian.AppendUint64(b, uint64(r.Expires))
	b = append(b, byte(len(r.Account)))
	b = append(b, r.Account...)
	count := uint16(len(r.Holds))
	if r.Logged {
		count |= loggedFlag
	}
	b = binary.LittleEndian.AppendUint16(b, count)
	for i := range r.Holds {
		b = appendHold(b, r.Holds[i].Budget, r.Holds[i].Amount)
		b = binary.LittleEndian.AppendUint16(b, uint16(r.Holds[i].On))
	}
	b = binary.LittleEndian.AppendUint16(b, uint16(len(r.Ties)))
	for i := range r.Ties {
		b = append(b, r.Ties[i].Key[:]...)
		b = binary.LittleEndian.AppendUint64(b, uint64(r.Ties[i].Amount))
		b = append(b, 0)
		if r.Ties[i].Permit {
			b[len(b)-1] = 1
		}
	}
	b = binary.LittleEndian.AppendUint32(b, r.Step)
	return endRecord(append(b, r.Caller...), start)
}

// appendLive appends a reservation as it was read, with its present expiry.
func appendLive(b []byte, id hold.ID, r liveReservation) []byte {
	b, start := beginRecord(b, recordReserve)
	b = appendID(b, id)
	b = binary.LittleEndian.AppendUint64(b, uint64(r.expires))
	return endRecord(append(b, r.rest...), start)
}

func appendEnd(b []byte, id hold.ID) []byte {
	b, start := beginRecord(b, recordEnd)
	return endRecord(appendID(b, id), start)
}

func appendClean(b []byte) []byte {
	b, start := beginRecord(b, recordClean)
	return endRecord(b, start)
}

func appendID(b []byte, id hold.ID) []byte {
	b = binary.LittleEndian.AppendUint16(b, uint16(id.Node))
	b = binary.LittleEndian.AppendUint32(b, id.Boot)
	b = binary.LittleEndian.AppendUint64(b, id.Seq)
	return binary.LittleEndian.AppendUint32(b, id.Rnd)
}

func appendHold(b []byte, budget lease.BudgetKey, amount int64) []byte {
	b = binary.LittleEndian.AppendUint64(b, budget.Assignment)
	b = binary.LittleEndian.AppendUint64(b, uint64(budget.Start))
	return binary.LittleEndian.AppendUint64(b, uint64(amount))
}

// parseRecord returns the record at the start of b and its size. Size 0 means that b does not start
// with a whole record.
func parseRecord(b []byte) (kind recordKind, payload []byte, size int) {
	if len(b) < recordHeaderBytes {
		return 0, nil, 0
	}
	size = recordHeaderBytes + int(binary.LittleEndian.Uint16(b[4:]))
	kind = recordKind(b[6])
	if len(b) < size || kind < recordReserve || kind > lastRecord ||
		binary.LittleEndian.Uint32(b) != crc32.Checksum(b[4:size], castagnoli) {
		return 0, nil, 0
	}
	return kind, b[recordHeaderBytes:size], size
}

// readRecords applies the records in b to live and returns how many bytes they take. It stops at
// the first record that is not whole. A whole record that cannot be read is an error.
func readRecords(b []byte, live *liveRecords) (n int, err error) {
	for n < len(b) {
		kind, payload, size := parseRecord(b[n:])
		if size == 0 {
			return n, nil
		}
		if !live.apply(kind, payload) {
			return n, fmt.Errorf("%w: a record of kind %d at byte %d cannot be read", errDamaged, kind, n)
		}
		n += size
	}
	return n, nil
}

// recordFollows reports whether a whole record starts anywhere in b.
func recordFollows(b []byte) bool {
	for i := 0; i+recordHeaderBytes <= len(b); i++ {
		if _, _, size := parseRecord(b[i:]); size > 0 {
			return true
		}
	}
	return false
}
