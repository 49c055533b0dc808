package trust

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// Command is one change of the module's state. It has one of its fields.
type Command struct {
	Put     *Trust         `msgpack:"p,omitempty"` // without times, which come from the log
	Delete  *Name          `msgpack:"d,omitempty"`
	Publish *PublishedKeys `msgpack:"k,omitempty"` // ignored unless the keys are newer than those that are stored
}

// Name identifies a trust.
type Name struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
}

// Body returns a command in the form that the log has.
func Body(c Command) fsm.Body { return fsm.EncodeModule(ID, c) }

// DecodeCommand implements fsm.CommandDecoder.
func (*State) DecodeCommand(data []byte) (any, *schema.Error) { return fsm.DecodeAs[Command](data) }

// Plan implements fsm.Module.
func (s *State) Plan(v fsm.ModuleView, data []byte) (fsm.Plan, *schema.Error) {
	var c Command
	switch err := fsm.DecodeModule(data, &c); {
	case err != nil:
		return fsm.Plan{}, err
	case c.Put != nil:
		return s.put(v, c.Put)
	case c.Delete != nil:
		return s.delete(*c.Delete)
	case c.Publish != nil && len(c.Publish.JWKS) <= MaxKeySetBytes:
		return s.publish(v, c.Publish), nil
	}
	return fsm.Plan{}, rejection(schema.CodeCorrupt, "the command cannot be read")
}

func rejection(code schema.Code, format string, args ...any) *schema.Error {
	return schema.Refusal(code, format, args...)
}

func (s *State) put(v fsm.ModuleView, x *Trust) (p fsm.Plan, err *schema.Error) {
	if v.Account(x.Account) == nil {
		return p, rejection(schema.CodeNotFound, "There is no account %q.", x.Account)
	}
	var f schema.Faults
	old := s.Trust(x.Account, x.ID)
	x.checkForm(&f, v.Version())
	isExempt := v.Old(replay.UnsafeTrustsWork) && x.sameAs(old)
	if !v.Old(replay.TrustsNeedNoOwner) && !isExempt {
		x.CheckOwner(&f)
	}
	if !v.Old(replay.KeyTrustsNeedNoClaim) && !x.sameAs(old) {
		x.CheckClaim(&f)
	}
	x.checkTarget(&f, v)
	if len(x.JWKS) > 0 && !json.Valid(x.JWKS) {
		f.Add("jwks", "The public keys are not valid JSON. Paste the issuer's JWKS document.")
	}
	if err := f.Err(); err != nil {
		return p, err
	}
	if slices.ContainsFunc(s.byIssuer[x.Issuer], func(o *Trust) bool { return o.Audience == x.Audience && o.Account != x.Account }) {
		return p, rejection(schema.CodeConflict, "This issuer and audience are already in use. Have the tokens issued for another audience, such as %q.", "bursar:"+x.Account)
	}
	if old == nil && len(s.byAccount[x.Account]) >= MaxTrusts {
		return p, rejection(schema.CodeConflict, "The account %s has %d trusts, which is the limit. Delete one, or replace several with one trust whose claims use a * pattern.", message.Account(x.Account), MaxTrusts)
	}
	if x.sameAs(old) {
		return p, nil
	}
	x.CreatedAt, x.UpdatedAt = v.Now(), v.Now()
	p.Do = func(t *fsm.Txn) {
		if old != nil {
			x.CreatedAt = old.CreatedAt
			s.drop(old)
		}
		s.keep(x)
		t.Put(row(rowTrust, x.Account, x.ID), x)
		s.changed(t, old)
		t.Audit("trust.put", x.Account, x.ID, old.document(), x.document())
	}
	return p, nil
}

func (s *State) delete(n Name) (p fsm.Plan, err *schema.Error) {
	old := s.Trust(n.Account, n.ID)
	if old == nil {
		return p, rejection(schema.CodeNotFound, "There is no trust %q.", n.ID)
	}
	p.Do = func(t *fsm.Txn) {
		s.drop(old)
		t.Delete(row(rowTrust, n.Account, n.ID))
		s.changed(t, old)
		t.Audit("trust.delete", n.Account, n.ID, old.document(), nil)
		if !t.Old(replay.ChildKeysOutliveTrusts) {
			t.TrustEnded(n.Account, n.ID, old.Key)
		}
	}
	return p, nil
}

// changed follows a change of a trust. old is its earlier form, or nil.
func (s *State) changed(t *fsm.Txn, old *Trust) {
	if old != nil && s.Published(old.Account, old.Issuer) != nil && !s.fetches(old.Account, old.Issuer) {
		delete(s.published, schema.EntityID{Account: old.Account, ID: old.Issuer})
		t.Delete(row(rowPublished, old.Account, old.Issuer))
	}
	t.TouchTokens()
}

func (s *State) publish(v fsm.ModuleView, k *PublishedKeys) (p fsm.Plan) {
	old := s.Published(k.Account, k.Issuer)
	k.FetchedAt = min(k.FetchedAt, v.Now())
	if !s.fetches(k.Account, k.Issuer) || old != nil && (bytes.Equal(old.JWKS, k.JWKS) || k.FetchedAt < old.FetchedAt && old.FetchedAt <= v.Now()) {
		return p
	}
	p.Do = func(t *fsm.Txn) {
		s.published[schema.EntityID{Account: k.Account, ID: k.Issuer}] = k
		t.Put(row(rowPublished, k.Account, k.Issuer), k)
		t.TouchTokens()
	}
	return p
}
