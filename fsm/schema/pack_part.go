package schema

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
)

// The flags of a packed Release. releaseEnds says that a reservation's ID and account follow, and releaseExpired says
// that an expiry time follows.
const (
	releaseFinal byte = 1 << iota
	releaseEnds
	releaseExpired
	releaseLapses
)

// partFenced is the bit that encodes Part.Fenced. It is stored just above the 16 bits of the node's number.
const partFenced = 1 << 16

// The smallest packed sizes of a part and of its lists' elements. A reader uses them to reject impossible list lengths.
const (
	minBlockBytes   = 1 + 3 + minEventBytes
	minReleaseBytes = 6
	minAskBytes     = 5
	minExitBytes    = 3
	minHoldBytes    = 4
	minAmountBytes  = 4
	MinPartBytes    = 8
)

// maxBlockEvents is the most events that are packed into one block. A part with more events has several blocks.
const maxBlockEvents = 1024

// PackedPart is an encoded Part, which is one node's events and lease requests for a Raft log entry. The encoding
// refers to nothing outside itself, so the leader can copy the bytes that a node has sent straight into the entry.
type PackedPart []byte

// Unpack decodes the whole part. If the part is damaged, it returns an *Error with CodeCorrupt.
func (b PackedPart) Unpack() (*Part, error) {
	u := &Unpacker{Input: b, Text: string(b)}
	p := new(Part)
	UnpackPart(u, &UnpackMemory{}, p)
	if !u.Done() {
		return nil, &Error{Code: CodeCorrupt, Message: fmt.Sprintf("%d bytes are no part", len(b))}
	}
	return p, nil
}

// Head decodes only the start of a part. It returns the sending node, whether the part has events, and whether the part
// is only a heartbeat. If the start is damaged, it returns an *Error with CodeCorrupt.
func (b PackedPart) Head() (node lease.NodeNum, events, empty bool, err error) {
	u := &Unpacker{Input: b}
	node = lease.NodeNum(u.Number(17) &^ partFenced)
	u.uvarint()
	u.uvarint()
	rest := u.Input[u.Pos:]
	if u.bad || len(rest) < 4 {
		return 0, false, false, &Error{Code: CodeCorrupt, Message: fmt.Sprintf("%d bytes are no part", len(b))}
	}
	return node, rest[0] != 0, len(rest) == 4 && string(rest) == "\x00\x00\x00\x00", nil
}

// Pack returns the part's encoding for the Raft log.
func (p *Part) Pack() PackedPart { return AppendPart(make([]byte, 0, 256), p) }

// AppendPart appends a part's encoding for the Raft log to b.
func AppendPart(b []byte, p *Part) []byte {
	node := uint64(p.Node)
	if p.Fenced {
		node |= partFenced
	}
	b = binary.AppendUvarint(b, node)
	b = binary.AppendUvarint(b, p.Boot)
	b = binary.AppendUvarint(b, p.ReleaseFloor)
	b = appendBlocks(b, p.Events)
	b = binary.AppendUvarint(b, uint64(len(p.Releases)))
	for i := range p.Releases {
		b = appendRelease(b, &p.Releases[i])
	}
	b = binary.AppendUvarint(b, uint64(len(p.Asks)))
	for i := range p.Asks {
		a := &p.Asks[i]
		b = appendBudgetKey(b, a.Budget)
		b = binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(b, a.NeedMin), a.NeedSum), a.Want)
	}
	b = binary.AppendUvarint(b, uint64(len(p.Exits)))
	for i := range p.Exits {
		b = binary.AppendUvarint(appendBudgetKey(b, p.Exits[i].Budget), uint64(p.Exits[i].Gen))
	}
	return appendHolds(b, p.Holds)
}

func appendRelease(b []byte, r *Release) []byte {
	b = appendBudgetKey(binary.AppendUvarint(b, r.Seq), r.Budget)
	var flags byte
	if r.Final {
		flags = releaseFinal
	}
	if r.Ends != "" {
		flags |= releaseEnds
	}
	if r.Expired != 0 {
		flags |= releaseExpired
	}
	if r.Lapses {
		flags |= releaseLapses
	}
	b = binary.AppendUvarint(append(binary.AppendVarint(b, r.Amount), flags), uint64(r.Gen))
	if r.Ends != "" {
		b = AppendString(AppendString(b, r.Ends), r.Account)
	}
	if r.Expired != 0 {
		b = binary.AppendVarint(b, r.Expired)
	}
	return b
}

func hasCaller(h Hold) bool { return h.Caller != "" }

func appendHolds(b []byte, holds []Hold) []byte {
	if len(holds) == 0 {
		return b
	}
	b = binary.AppendUvarint(b, uint64(len(holds)))
	for i := range holds {
		h := &holds[i]
		b = binary.AppendVarint(AppendString(AppendString(b, h.Reservation), h.Account), h.Expires)
		b = binary.AppendUvarint(b, uint64(len(h.Amounts)))
		for _, a := range h.Amounts {
			b = binary.AppendVarint(binary.AppendVarint(appendBudgetKey(b, a.Budget), a.Total), a.Own)
		}
	}
	if !slices.ContainsFunc(holds, hasCaller) {
		return b
	}
	for i := range holds {
		h := &holds[i]
		b = binary.AppendUvarint(AppendString(b, h.Caller), uint64(h.Step))
		b = binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(b, h.Change), h.After), h.Undoes)
	}
	return b
}

// appendBlocks appends events to b as a list of length-prefixed blocks, each of at most maxBlockEvents events.
func appendBlocks(b []byte, events []Event) []byte {
	b = binary.AppendUvarint(b, uint64((len(events)+maxBlockEvents-1)/maxBlockEvents))
	for len(events) > 0 {
		n := min(len(events), maxBlockEvents)
		pointers := make([]*Event, n)
		for i := range pointers {
			pointers[i] = &events[i]
		}
		packBlock(pointers, func(block []byte) { b = append(binary.AppendUvarint(b, uint64(len(block))), block...) })
		events = events[n:]
	}
	return b
}

func appendBudgetKey(b []byte, k lease.BudgetKey) []byte {
	return binary.AppendVarint(binary.AppendUvarint(b, k.Assignment), k.Start)
}

// UnpackPart reads a part, which must extend to the end of the unpacker's input. It overwrites every field of the
// target.
func UnpackPart(u *Unpacker, m *UnpackMemory, p *Part) {
	node := u.Number(17)
	p.Node, p.Fenced = lease.NodeNum(node&^partFenced), node&partFenced != 0
	p.Boot = u.uvarint()
	p.ReleaseFloor = u.uvarint()
	p.Events = nil
	for n := u.Count(minBlockBytes); n > 0 && !u.bad; n-- {
		block := u.Within()
		events := unpackBlock(&block, m)
		u.Require(block.Done())
		if p.Events == nil {
			p.Events = events
		} else {
			// This append cannot overwrite other unpacked events, because Take leaves no spare capacity.
			p.Events = append(p.Events, events...)
		}
	}
	p.Releases = Take(&m.releases, u.Count(minReleaseBytes))
	for i := range p.Releases {
		p.Releases[i] = u.release()
	}
	p.Asks = Take(&m.asks, u.Count(minAskBytes))
	for i := range p.Asks {
		p.Asks[i] = Ask{Budget: u.budgetKey(), NeedMin: u.Varint(), NeedSum: u.Varint(), Want: u.Varint()}
	}
	p.Exits = Take(&m.exits, u.Count(minExitBytes))
	for i := range p.Exits {
		p.Exits[i] = Exit{Budget: u.budgetKey(), Gen: uint32(u.Number(32))}
	}
	p.Holds = u.holds()
}

func (u *Unpacker) release() Release {
	r := Release{Seq: u.uvarint(), Budget: u.budgetKey(), Amount: u.Varint()}
	flags := u.flags(releaseFinal | releaseEnds | releaseExpired | releaseLapses)
	r.Final, r.Gen = flags&releaseFinal != 0, uint32(u.Number(32))
	if flags&releaseEnds != 0 {
		r.Ends, r.Account = u.String(), u.String()
		u.Require(r.Ends != "")
	}
	if r.Lapses = flags&releaseLapses != 0; flags&releaseExpired != 0 {
		r.Expired = u.Varint()
		u.Require(r.Expired != 0)
	}
	return r
}

func (u *Unpacker) holds() []Hold {
	if u.left() == 0 {
		return nil
	}
	holds := make([]Hold, u.Count(minHoldBytes))
	u.Require(len(holds) > 0)
	for i := range holds {
		holds[i] = Hold{Reservation: u.String(), Account: u.String(), Expires: u.Varint()}
		for n := u.Count(minAmountBytes); n > 0; n-- {
			holds[i].Amounts = append(holds[i].Amounts, HoldAmount{
				Budget: u.budgetKey(), Total: u.Varint(), Own: u.Varint(),
			})
		}
	}
	if u.left() == 0 {
		return holds
	}
	for i := range holds {
		h := &holds[i]
		h.Caller, h.Step, h.Change, h.After, h.Undoes = u.String(), uint32(u.Number(32)), u.uvarint(), u.uvarint(), u.uvarint()
	}
	u.Require(slices.ContainsFunc(holds, hasCaller))
	return holds
}

func (u *Unpacker) budgetKey() lease.BudgetKey {
	return lease.BudgetKey{Assignment: u.uvarint(), Start: u.Varint()}
}
