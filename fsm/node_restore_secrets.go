package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: without its secret, much would go on working. A provider would be called without a credential, a webhook
// would be unsigned, and a password would be enough. So a secret whose master key is lost is not removed. It is replaced
// by a marker that no key opens, and what needs it fails until it is entered again.

// discardedSecret is that marker. A sealed secret begins with the byte 1.
const discardedSecret = "discarded"

// IsDiscarded reports whether a restore has discarded a sealed secret.
func IsDiscarded(sealed []byte) bool { return string(sealed) == discardedSecret }

// SecretName says which secret is meant, in the words of the manual.
type SecretName struct {
	Account string // empty: of the whole cluster
	Kind    string // of what has it, such as "provider"
	ID      string
	Part    string // such as "credential"; empty: nobody has to enter it again
}

// String returns, for example, "the credential of provider openai in account acme".
func (n SecretName) String() string {
	text := fmt.Sprintf("the %s of %s %s", n.Part, n.Kind, n.ID)
	if n.Account != "" {
		text += " in account " + n.Account
	}
	return text
}

// StoredSecret is a field of a module's row that is sealed under the master key.
type StoredSecret struct {
	SecretName
	Sealed *[]byte // points into Row; empty: the row has no such secret
	Blank  bool    // what is sealed is known to be empty, so nothing is lost with it
	Key    string  // of the row
	Row    any
}

// SecretHolder is a module that stores sealed secrets.
type SecretHolder interface {
	// Secrets calls visit for each field that can have one, in any order.
	Secrets(visit func(StoredSecret))
}

// KeyHolder is the module that stores the keys of those secrets.
type KeyHolder interface {
	// DiscardKeys deletes them.
	DiscardKeys(t *Txn)
}

// discardSecrets changes rows in place, which only GuardRestore may: no node runs yet, so no reader has them.
func (t *txn) discardSecrets() {
	counts := map[string]int{} // by kind, because the audit trail must not have people's addresses
	notify(t, func(m SecretHolder, x *Txn, _ ModuleView) {
		var all []StoredSecret
		m.Secrets(func(s StoredSecret) {
			if len(*s.Sealed) > 0 {
				all = append(all, s)
			}
		})
		slices.SortStableFunc(all, func(a, b StoredSecret) int { return cmp.Compare(a.Key, b.Key) })
		for _, s := range all {
			if s.Blank {
				*s.Sealed = nil
			} else {
				*s.Sealed = []byte(discardedSecret)
				counts[s.Kind]++
			}
			x.Put(s.Key, s.Row)
		}
	})
	notify(t, func(m KeyHolder, x *Txn, _ ModuleView) { m.DiscardKeys(x) })
	t.audit(schema.ActionClusterDiscard, "", t.s.settings.ClusterID, nil, counts)
}

// DiscardedSecrets returns the secrets that a restore has discarded and that are not entered again yet, by account.
func (v *View) DiscardedSecrets() (all []SecretName) {
	if v.s.settings == nil || !v.s.settings.SecretsDiscarded {
		return nil
	}
	for _, module := range v.s.modules {
		if m, ok := module.(SecretHolder); ok {
			m.Secrets(func(s StoredSecret) {
				if s.Part != "" && IsDiscarded(*s.Sealed) {
					all = append(all, s.SecretName)
				}
			})
		}
	}
	slices.SortFunc(all, func(a, b SecretName) int {
		return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Part, b.Part))
	})
	return all
}
