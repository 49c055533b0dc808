package vault

import (
	"errors"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// ID is the module's number in the log and in the store.
const ID = 2

// State is the module's state. Package fsm changes it only in an Apply; readers have a view.
type State struct {
	keyset *Keyset
	signer *Signer
}

// Keyset is the present keyset.
type Keyset struct {
	Version uint64 `msgpack:"v"` // 1, 2, 3 and so on
	Wrapped []byte `msgpack:"w"`
	// Cluster is the id of the cluster that made the first keyset. Secrets are bound to it, and a
	// cluster that was restored from a backup has another id.
	Cluster string `msgpack:"c,omitempty"`
}

// Signer is the key with which the cluster signs checkpoints. Only the loss of the master key changes it, so a tenant
// with the public part can verify every checkpoint there ever was.
type Signer struct {
	Verifier string `msgpack:"p"` // the public part, as golang.org/x/mod/sumdb/note writes it
	Sealed   []byte `msgpack:"s"` // the private part
}

// Limits of what is stored.
const (
	maxKeysetBytes   = 16 << 10 // a hundred keys and more
	maxVerifierBytes = 1 << 10
)

// New returns the module before its first command.
func New() *State { return &State{} }

// Of returns the present keyset as of a view; nil: there is none yet.
func Of(v fsm.ModuleView) *Keyset {
	if s, ok := v.Module(ID).(*State); ok {
		return s.keyset
	}
	return nil
}

// SignerOf returns the cluster's signer as of a view; nil: there is none yet.
func SignerOf(v fsm.ModuleView) *Signer {
	if s, ok := v.Module(ID).(*State); ok {
		return s.signer
	}
	return nil
}

// The module's rows.
const (
	rowKeyset = "k"
	rowSigner = "s"
)

// Load implements fsm.Module.
func (*State) Load(r fsm.ModuleReader) (fsm.Module, error) {
	s := New()
	return s, errors.Join(
		fsm.EachRow(r, rowKeyset, func(_ string, k *Keyset) { s.keyset = k }),
		fsm.EachRow(r, rowSigner, func(_ string, x *Signer) { s.signer = x }),
	)
}

// command has one of its fields.
type command struct {
	Keyset *Keyset `msgpack:"k,omitempty"`
	Signer *Signer `msgpack:"s,omitempty"`
}

func (c command) body() fsm.Body { return fsm.EncodeModule(ID, c) }

// Put returns the command that replaces the keyset of the version before. If another one was put
// meanwhile it is rejected, so that no node seals under a keyset that is lost.
func Put(k Keyset) fsm.Body { return command{Keyset: &k}.body() }

// PutSigner returns the command that gives the cluster its signer. If it has one, it is rejected.
func PutSigner(x Signer) fsm.Body { return command{Signer: &x}.body() }

// DecodeCommand implements fsm.CommandDecoder.
func (*State) DecodeCommand(data []byte) (any, *schema.Error) { return fsm.DecodeAs[command](data) }

// Plan implements fsm.Module.
func (s *State) Plan(_ fsm.ModuleView, data []byte) (fsm.Plan, *schema.Error) {
	var c command
	if err := fsm.DecodeModule(data, &c); err == nil && c.Keyset != nil {
		return s.putKeyset(c.Keyset)
	} else if err == nil && c.Signer != nil {
		return s.putSigner(c.Signer)
	}
	return fsm.Plan{}, corrupt("the command has neither a keyset nor a signer")
}

func (s *State) putKeyset(k *Keyset) (fsm.Plan, *schema.Error) {
	if len(k.Wrapped) == 0 || len(k.Wrapped) > maxKeysetBytes {
		return fsm.Plan{}, corrupt("the keyset cannot be read")
	}
	last := uint64(0)
	if s.keyset != nil {
		last = s.keyset.Version
	}
	if k.Version != last+1 {
		return fsm.Plan{}, schema.Refusal(schema.CodeConflict,
			"Another encryption key was created at the same time. Retry.")
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		s.keyset = k
		t.Put(rowKeyset, k)
		t.Audit("keyset.put", "", "keyset", version(last), version(k.Version))
	}}, nil
}

func (s *State) putSigner(x *Signer) (fsm.Plan, *schema.Error) {
	switch {
	case s.signer != nil:
		return fsm.Plan{}, schema.Refusal(schema.CodeConflict, "The cluster already has a signing key.")
	case len(x.Sealed) == 0 || len(x.Sealed) > maxKeysetBytes || x.Verifier == "" || len(x.Verifier) > maxVerifierBytes:
		return fsm.Plan{}, corrupt("the signer cannot be read")
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		s.signer = x
		t.Put(rowSigner, x)
		t.Audit("signer.put", "", "signer", nil, map[string]string{"verifier": x.Verifier})
	}}, nil
}

// DiscardKeys implements fsm.KeyHolder. The next secret makes another keyset, and the next checkpoint another signer.
func (s *State) DiscardKeys(t *fsm.Txn) {
	if s.signer != nil {
		t.Audit("signer.delete", "", "signer", map[string]string{"verifier": s.signer.Verifier}, nil)
	}
	s.keyset, s.signer = nil, nil
	t.Delete(rowKeyset)
	t.Delete(rowSigner)
}

func corrupt(message string) *schema.Error {
	return &schema.Error{Code: schema.CodeCorrupt, Message: message}
}

// version is what the audit trail keeps of a keyset.
func version(n uint64) any {
	if n == 0 {
		return nil
	}
	return map[string]uint64{"version": n}
}

// PurgeRules implements fsm.AccountPurger. The keys are the cluster's own.
func (*State) PurgeRules() []fsm.PurgeRule {
	return []fsm.PurgeRule{fsm.RowsStay(rowKeyset), fsm.RowsStay(rowSigner)}
}

// SandboxRows implements fsm.SandboxedModule. A write in a sandbox encrypts its secrets like any other.
func (*State) SandboxRows(c *fsm.SandboxCopy) { c.Rows(rowKeyset) }
