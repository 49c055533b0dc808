package gateway

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// maxExposedSecrets bounds the secrets of one key that are remembered as reported.
const maxExposedSecrets = 16

// Exposure raises the alert key.exposed for a secret that a gateway has found in a request. It is a
// conflict if that was done before, so whoever proposes it knows whether it was the first.
type Exposure struct {
	Account string   `msgpack:"a"`
	Key     string   `msgpack:"k"`
	Digest  [32]byte `msgpack:"d"`
	Entity  string   `msgpack:"e"` // that the key belongs to
	Name    string   `msgpack:"n"`
	Member  string   `msgpack:"m,omitempty"` // who owns the key
}

// exposed has the secrets of a key that were reported, the latest last. It is never changed in place.
type exposed struct {
	Account string     `msgpack:"a"`
	Key     string     `msgpack:"k"`
	Digests [][32]byte `msgpack:"d"`
}

// Exposed reports whether a secret of a key was reported.
func (s *State) Exposed(account, key string, digest [32]byte) bool {
	x := s.exposed[place{account, key}]
	return x != nil && slices.Contains(x.Digests, digest)
}

func (s *State) expose(v fsm.ModuleView, x *Exposure) (fsm.Plan, *schema.Error) {
	if v.Entity(x.Account, x.Key) == nil {
		return fsm.Plan{}, schema.Refusal(schema.CodeNotFound, "There is no such key.")
	}
	if s.Exposed(x.Account, x.Key, x.Digest) {
		return fsm.Plan{}, schema.Refusal(schema.CodeConflict, "This secret was already reported as exposed.")
	}
	at, next := place{x.Account, x.Key}, &exposed{Account: x.Account, Key: x.Key}
	if old := s.exposed[at]; old != nil {
		next.Digests = slices.Clone(old.Digests[max(0, len(old.Digests)+1-maxExposedSecrets):])
	}
	next.Digests = append(next.Digests, x.Digest)
	return fsm.Plan{Do: func(t *fsm.Txn) {
		s.exposed[at] = next
		t.Put(at.row(rowExposed), next)
		t.Alert(schema.Alert{Event: schema.EventKeyExposed, Account: x.Account, Entity: x.Entity, Target: x.Key}, struct {
			ID     string `json:"id"`
			Name   string `json:"name"`
			Member string `json:"member,omitempty"`
		}{x.Key, x.Name, x.Member})
	}}, nil
}
