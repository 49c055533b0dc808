package provider

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
)

// An agent's request repeats the messages of the one before it. So the three walks of a body (validation, the estimate, and
// the search for stored objects) leave checkpoints between messages, and resume at the last one that a request shares.
//
// The hazard: what is skipped is not looked at, and may name another caller's stored object. Invariants:
//   - A request is read exactly as without checkpoints. A checkpoint has facts about bytes, and no decision about a caller.
//   - The search for stored objects skips only messages that name none, so each one is judged for each call.
//   - A checkpoint is found by a tag of its account and of all bytes up to it. The tag has 128 bits and a secret key, and
//     never leaves the process, so nobody can make two conversations look alike, or learn from a call's time what another
//     account has sent.
const (
	blockBytes     = 8 << 10  // the unit in which conversations are compared
	maxCheckpoints = 16 << 10 // of about 1 KB each; a new one replaces whichever has its slot
	tagBytes       = 16
)

// Conversations remembers how far the conversations of accounts have been read. It keeps none of their text. The zero
// value is ready, and safe for concurrent use.
type Conversations struct {
	once  sync.Once
	gmac  cipher.AEAD // nil: this process may not use it, and remembers nothing
	slots []atomic.Pointer[checkpoint]
}

// checkpoint is the state of the walks after a message. It does not change once it has a slot.
type checkpoint struct {
	tag [tagBytes]byte // of the blocks up to the one in which the message ends
	messageEnd
	prefixes      []Prefix // the latest, up to this message
	namesNoObject bool
}

// messageEnd is what the estimate has found in a list of messages, up to the end of one.
type messageEnd struct {
	end int // in bytes from the list's opening bracket on, without it
	Prefix
	promptMarks
}

// blocks returns how many blocks it takes to cover the message.
func (m *messageEnd) blocks() int { return (m.end + blockBytes - 1) / blockBytes }

// ReadAs is the function ReadAs for a request of an account.
func (c *Conversations) ReadAs(account string, e *Endpoint, contentType string, body []byte) (*Request, error) {
	if !e.converses() || len(body) < 2*blockBytes {
		return ReadAs(e, contentType, body)
	}
	r, _, err := c.read(account, e, body)
	return r, err
}

// read also returns how many bytes it has skipped.
func (c *Conversations) read(account string, e *Endpoint, body []byte) (_ *Request, skipped int, _ error) {
	c.once.Do(c.open)
	r, res := &Request{Endpoint: e, Choices: 1, body: body}, &resumption{from: c, account: account, dialect: e.Dialect}
	if c.gmac != nil {
		r.prompt.layout.resumption = res
	}
	defer func() { r.prompt.layout.resumption = nil }()
	if _, err := r.read(); err != nil {
		return nil, 0, err
	}
	if _, err := r.References(); err == nil { // the request keeps the result for its caller
		res.remember()
	}
	if res.known != nil {
		skipped = res.known.end
	}
	return r, skipped, nil
}

func (c *Conversations) open() {
	key := make([]byte, 16)
	rand.Read(key)
	block, _ := aes.NewCipher(key)                          // the key has a valid size
	c.gmac, _ = cipher.NewGCMWithNonceSize(block, tagBytes) // it is refused under GODEBUG=fips140=only
	c.slots = make([]atomic.Pointer[checkpoint], maxCheckpoints)
}

func (c *Conversations) slot(tag [tagBytes]byte) *atomic.Pointer[checkpoint] {
	return &c.slots[binary.LittleEndian.Uint64(tag[:])%maxCheckpoints]
}

// resumption is the use of checkpoints in one request. Its methods do nothing on nil.
type resumption struct {
	from    *Conversations
	account string
	dialect Dialect // on which the estimate of a page depends

	start int         // of the list of messages in the body, after its bracket; 0: it has not been met
	tags  []byte      // of the account, and then with each further block
	known *checkpoint // nil: nothing is skipped

	last      messageEnd    // that the estimate has passed; zero: none that can be a checkpoint
	passed    []*checkpoint // new ones, in order
	noObjects int           // the messages up to here name no stored object
}

// begin is called by the validation for each list that is a parameter. It returns how many of its bytes are known to be
// whole, valid items.
func (r *resumption) begin(body []byte, name span, start int) (skip int) {
	if r == nil || r.start != 0 || name.empty() {
		return 0
	}
	parameter := string(body[name.start:name.end])
	if parameter != `"messages"` && parameter != `"input"` && parameter != `"contents"` {
		return 0
	}
	parameter = r.dialect.String() + parameter
	blocks := (len(body) - start) / blockBytes
	r.start, r.tags = start, make([]byte, 0, (blocks+1)*tagBytes)
	r.tags = r.from.gmac.Seal(r.tags, make([]byte, tagBytes), nil, []byte(parameter+r.account))
	for block := range slices.Chunk(body[start:start+blocks*blockBytes], blockBytes) {
		r.tags = r.from.gmac.Seal(r.tags, r.tags[len(r.tags)-tagBytes:], nil, block)
	}
	for n := blocks; n > 0; n-- {
		if found := r.from.slot(r.tag(n)).Load(); found != nil && found.tag == r.tag(n) {
			r.known = found
			return found.end
		}
	}
	return 0
}

func (r *resumption) tag(blocks int) [tagBytes]byte { return [tagBytes]byte(r.tags[blocks*tagBytes:]) }

// at returns r if the list of messages begins at that place of the body, and otherwise nil.
func (r *resumption) at(start int) *resumption {
	if r == nil || r.start != start {
		return nil
	}
	return r
}

// pass is called by the estimate at the end of each message, with the prefixes before it. The message before becomes a
// checkpoint if it is the last to end in its block.
func (r *resumption) pass(m messageEnd, before []Prefix) {
	if r == nil {
		return
	}
	if r.last.end > 0 && r.last.blocks() < m.blocks() {
		latest := before[max(0, len(before)-maxPrefixes):]
		r.passed = append(r.passed, &checkpoint{tag: r.tag(r.last.blocks()), messageEnd: r.last, prefixes: slices.Clone(latest)})
	}
	r.last = m
}

// withoutObjects returns how many bytes the search for stored objects may skip.
func (r *resumption) withoutObjects() int {
	if r == nil || r.known == nil || !r.known.namesNoObject {
		return 0
	}
	return r.known.end
}

// remember keeps the last checkpoint, and earlier ones at doubling distances: the next request may differ from this one
// in its last messages, from which an agent removes its cache markers.
func (r *resumption) remember() {
	for back := 1; back <= len(r.passed); back *= 2 {
		c := r.passed[len(r.passed)-back]
		c.namesNoObject = c.end <= r.noObjects
		r.from.slot(c.tag).Store(c)
	}
}
