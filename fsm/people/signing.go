package people

import (
	"container/heap"
	"errors"

	"github.com/bursar-dev/bursar/fsm"
)

// signing is what the state knows of signing in, besides persons and their sessions.
type signing struct {
	identities map[AccountIdentity]string // persons
	resets     map[[32]byte]string        // persons who may choose another password, by the digest of the link's secret
	spent      map[[32]byte]int64         // ceremonies that are over, and when they would have ended
	endings    endings
	providers  map[place]*Provider
	rules      map[string]Require // by account
}

func newSigning() signing {
	return signing{identities: map[AccountIdentity]string{}, resets: map[[32]byte]string{}, spent: map[[32]byte]int64{}, providers: map[place]*Provider{}, rules: map[string]Require{}}
}

// The rows of signing in.
const (
	rowSpent    = "c" // digest: Ceremony
	rowProvider = "i" // account NUL provider: Provider
	rowRule     = "q" // account: rule
)

func (s *State) loadSigning(r fsm.ModuleReader) error {
	return errors.Join(
		rows(r, rowSpent, s.keepSpent),
		rows(r, rowProvider, func(p *Provider) { s.providers[place{p.Account, p.ID}] = p }),
		rows(r, rowRule, func(x *rule) { s.rules[x.Account] = x.Require }),
	)
}

// identify files a person by the identities and the reset of his present form.
func (s *State) identify(old, p *Person) {
	if old != nil {
		for _, i := range old.Identities {
			delete(s.identities, i)
		}
		if old.Reset != nil {
			delete(s.resets, old.Reset.Digest)
		}
	}
	if p.Reset != nil {
		s.resets[p.Reset.Digest] = p.ID
	}
	for _, i := range p.Identities {
		s.identities[i] = p.ID
	}
}

// willEnd notes when a session ends.
func (s *State) willEnd(x *Session) { heap.Push(&s.endings, ending{x.ExpiresAt, x.Digest}) }

// Secrets implements fsm.SecretHolder.
func (s *State) Secrets(visit func(fsm.StoredSecret)) {
	for _, p := range s.providers {
		name := fsm.SecretName{Account: p.Account, Kind: "identity provider", ID: p.ID, Part: "client secret"}
		visit(fsm.StoredSecret{SecretName: name, Sealed: &p.Sealed, Key: rowProvider + p.Account + "\x00" + p.ID, Row: p})
	}
	for _, p := range s.persons {
		if p.TOTP == nil {
			continue
		}
		name := fsm.SecretName{Kind: "person", ID: p.Email}
		if len(p.TOTP.Next) > 0 {
			visit(fsm.StoredSecret{SecretName: name, Sealed: &p.TOTP.Next, Key: rowPerson + p.ID, Row: p})
		}
		if p.TOTP.Confirmed {
			name.Part = "2FA app"
		}
		visit(fsm.StoredSecret{SecretName: name, Sealed: &p.TOTP.Sealed, Key: rowPerson + p.ID, Row: p})
	}
}
