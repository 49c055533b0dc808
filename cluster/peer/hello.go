package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/unpack"
)

// Every connection begins with the dialer's hello and the listener's answer:
//
//	hello   purpose u8 ('R' raft; 'P', 'L', 'S' requests: see Purpose) | version u8 | length u16 | msgpack
//	answer  0 or 1 (refused)                    | version u8 | length u16 | msgpack
//
// So on plain TCP the first byte says what the connection is for; under TLS the
// ALPN protocol says it too, and both must agree.

// Purpose says what a connection is for: raft, or the requests of one lane.
type Purpose byte

// The purposes of connections.
const (
	ForRaft   Purpose = 'R'
	ForRPC    Purpose = 'P' // requests that may wait long
	ForLeases Purpose = 'L' // requests that checks wait for
	ForBoots  Purpose = 'S' // requests that a node lives by
)

// known reports whether this version serves the purpose.
func (p Purpose) known() bool {
	return p == ForRaft || p == ForRPC || p == ForLeases || p == ForBoots
}

// alpn returns the TLS protocol name of the purpose.
func (p Purpose) alpn() string {
	if p == ForRaft {
		return "bursar-raft"
	}
	return "bursar-rpc"
}

const (
	helloVersion  = 1
	maxHelloBytes = 4 << 10
)

// Hello introduces the dialer.
type Hello struct {
	Name    string `msgpack:"n"`
	Run     string `msgpack:"r"`           // identifies the process; a process that started later has a greater one
	Addr    string `msgpack:"a"`           // where it can be dialed
	Cluster string `msgpack:"c,omitempty"` // empty: it belongs to no cluster yet
	Fresh   bool   `msgpack:"f,omitempty"` // it has no raft state
	Want    string `msgpack:"w,omitempty"` // the name that it expects to reach; empty: any
	Reads   uint8  `msgpack:"v,omitempty"` // tells releases apart that cannot be in one cluster

	Number lease.NodeNum `msgpack:"u,omitempty"` // tells nodes with one name apart; 0: it knows none yet, or its program tells none
}

// Welcome is the listener's answer.
type Welcome struct {
	Name    string `msgpack:"n"`
	Run     string `msgpack:"r"`
	Cluster string `msgpack:"c,omitempty"`
	Refusal string `msgpack:"e,omitempty"` // why, if refused
	Reads   uint8  `msgpack:"v,omitempty"` // as in hello

	Number lease.NodeNum `msgpack:"u,omitempty"` // as in hello
}

// ErrHello says that the other end is no node, or one of another version.
var ErrHello = errors.New("the peer does not speak this protocol")

func writeGreeting(w io.Writer, first byte, v any) error {
	body, err := msgpack.Marshal(v)
	if err != nil {
		return err
	}
	if len(body) > maxHelloBytes {
		return fmt.Errorf("%w: greeting of %d bytes", ErrHello, len(body))
	}
	b := []byte{first, helloVersion}
	b = binary.BigEndian.AppendUint16(b, uint16(len(body)))
	_, err = w.Write(append(b, body...))
	return err
}

// readGreeting reads exactly one greeting, because what follows belongs to the chosen protocol.
func readGreeting(r io.Reader, v any) (first byte, err error) {
	var h [4]byte
	if _, err := io.ReadFull(r, h[:]); err != nil {
		return 0, err
	}
	if h[1] != helloVersion {
		return 0, fmt.Errorf("%w: version %d, this node speaks %d", ErrHello, h[1], helloVersion)
	}
	length := binary.BigEndian.Uint16(h[2:])
	if length > maxHelloBytes {
		return 0, fmt.Errorf("%w: greeting of %d bytes", ErrHello, length)
	}
	body := make([]byte, length)
	if _, err := io.ReadFull(r, body); err != nil {
		return 0, noEOF(err)
	}
	if err := unpack.Msgpack(body, v); err != nil {
		return 0, fmt.Errorf("%w: %v", ErrHello, err)
	}
	return h[0], nil
}
