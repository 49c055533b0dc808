package trust

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Limits of trusts.
const (
	MaxTrusts      = 200 // of one account
	MaxClaims      = 16  // conditions of one trust
	MaxTextBytes   = 512 // of an issuer, an audience, a claim's name and a pattern
	MaxKeySetBytes = 64 << 10
)

// Trust says which tokens of an issuer an account accepts, and as whom they act. It has either Key or
// MemberClaim. Times are Unix milliseconds.
type Trust struct {
	Account     string `msgpack:"a"`
	ID          string `msgpack:"i"`
	Issuer      string `msgpack:"u"`
	Audience    string `msgpack:"d"`
	Claims      []Pair `msgpack:"c,omitempty"` // a claim and the pattern that it must match
	Key         string `msgpack:"k,omitempty"`
	MemberClaim string `msgpack:"m,omitempty"`
	Entity      string `msgpack:"e,omitempty"` // where members spend; empty: where they hold their role
	Subjects    []Pair `msgpack:"s,omitempty"` // a subject and the claim that has its value
	JWKS        []byte `msgpack:"j,omitempty"` // public keys as JSON; empty: those that the issuer publishes
	CreatedAt   int64  `msgpack:"t"`
	UpdatedAt   int64  `msgpack:"p"`
}

// Pair is an entry of a map. Rows have no maps, because their order would differ between replicas.
type Pair struct {
	Name  string `msgpack:"n"`
	Value string `msgpack:"v"`
}

// Pairs returns the entries of a map, ascending by name.
func Pairs(m map[string]string) (pairs []Pair) {
	for _, name := range sorting.Keys(m) {
		pairs = append(pairs, Pair{name, m[name]})
	}
	return pairs
}

// Map is the inverse of Pairs. It never returns nil.
func Map(pairs []Pair) map[string]string {
	m := make(map[string]string, len(pairs))
	for _, p := range pairs {
		m[p.Name] = p.Value
	}
	return m
}

// publicIssuers are those for which any claim was enough before cluster version 6. owner.go has the rule since.
var publicIssuers = []string{"https://token.actions.githubusercontent.com", "https://gitlab.com", "https://accounts.google.com", "https://agent.buildkite.com", "https://app.terraform.io"}

// CheckForm adds what is wrong with a trust whatever the state is.
func (x *Trust) CheckForm(f *schema.Faults) { x.checkForm(f, schema.LatestVersion) }

func (x *Trust) checkForm(f *schema.Faults, version schema.Version) {
	f.ID("id", "trust's ID", x.ID)
	required := func(field, noun, text, fix string) {
		if f.Text(field, noun, text, MaxTextBytes); text == "" {
			f.Add(field, "The %s is missing. %s", noun, fix)
		}
	}
	required("issuer", "issuer", x.Issuer, "Enter the value of the tokens' iss claim.")
	required("audience", "audience", x.Audience, "Enter the value of the tokens' aud claim, so that tokens for other applications are refused.")
	if len(x.Claims) > MaxClaims {
		f.Add("claims", "The trust has %d claims. Keep at most %d.", len(x.Claims), MaxClaims)
	}
	for _, c := range x.Claims {
		required("claims", "claim's name", c.Name, "Give each claim a name.")
		required("claims."+c.Name, "claim's value", c.Value, "Enter the value that tokens must have. Use * for any text.")
	}
	if len(x.Subjects) > schema.MaxSubjects {
		f.Add("subjects", "The trust has %d tags. Keep at most %d.", len(x.Subjects), schema.MaxSubjects)
	}
	for _, s := range x.Subjects {
		if _, err := schema.Subjects(nil).With([]byte(s.Name), []byte("x")); s.Name == schema.SubjectMember {
			f.Add("subjects.member", "The tag name \"member\" is reserved. Rename or remove this tag. To identify members, set the trust's member claim instead, such as to \"email\".")
		} else if err != nil {
			f.Add("subjects", "The trust cannot have the tag %.40q. %s", s.Name, err)
		}
		required("subjects."+s.Name, "tag's claim", s.Value, "Enter the claim that has the tag's value.")
	}
	f.Text("member_claim", "claim with the member's email", x.MemberClaim, MaxTextBytes)
	switch {
	case (x.Key == "") == (x.MemberClaim == ""):
		f.Add("key", "Choose who is charged for this trust's calls: an API key or the member named in each token. Set either the key or the member claim, but not both.")
	case x.Key != "" && x.Entity != "":
		f.Add("entity", "This trust charges its calls to a key, so it cannot also name a team to charge. Remove the team.")
	case version.Old(replay.TrustsNeedNoOwner) && x.Key != "" && !x.narrowed() && slices.Contains(publicIssuers, x.Issuer):
		f.Add("claims", "Anybody can get a token from %s, so this trust would accept tokens from strangers. Add a claim that says whose tokens to accept, such as sub=repo:acme/*.", x.Issuer)
	}
	if len(x.JWKS) > MaxKeySetBytes {
		f.Add("jwks", "The public keys are too large (%d bytes). Shorten the JWKS document to at most %d bytes.", len(x.JWKS), MaxKeySetBytes)
	}
}

// anyOwner matches a pattern for the claim sub of a public issuer that leaves the organization open.
var anyOwner = regexp.MustCompile(`^(repo|project_path|organization):?\*`)

// narrowed reports whether a claim keeps out some tokens of the issuer and audience.
func (x *Trust) narrowed() bool {
	return slices.ContainsFunc(x.Claims, func(c Pair) bool {
		open := c.Name == "sub" && anyOwner.MatchString(c.Value) && slices.Contains(publicIssuers, x.Issuer)
		return c.Name != "iss" && c.Name != "aud" && strings.Trim(c.Value, "*") != "" && !open
	})
}

// checkTarget adds what is wrong with the key or the entity that a trust names.
func (x *Trust) checkTarget(f *schema.Faults, v fsm.ModuleView) {
	if e := v.Entity(x.Account, x.Entity); x.Entity != "" && (e == nil || e.Type == schema.TypeKey) {
		f.Add("entity", "There is no team or customer with this ID to charge. Choose an existing one.")
	}
	if x.Key == "" {
		return
	}
	switch k := access.Of(v).Key(x.Account, x.Key); {
	case k == nil: // not repeated, because it may be a secret
		f.Add("key", "There is no such key. Enter a key's ID, and not its secret.")
	case k.Parent != "":
		f.Add("key", "A trust cannot use a child key, because child keys expire automatically. Choose %s instead.", message.Entity(k.Top))
	case k.SignIn:
		f.Add("key", "This key belongs to one member's sign-in, and cannot be used here. Choose another key. To charge each caller separately, set a member claim instead of a key.")
	case k.RevokedAt != 0:
		f.Add("key", "This key is revoked. Choose another key.")
	}
	if !v.Old(replay.KeyTrustsNeedNoClaim) {
		return
	}
	signsIn := func(p *people.Provider) bool { return p.Issuer == x.Issuer && p.ClientID == x.Audience }
	if !x.narrowed() && slices.ContainsFunc(people.Of(v).Providers(x.Account), signsIn) {
		f.Add("audience", "Anyone who signs in through your SSO could charge calls to this key, because the trust's audience is your SSO client ID. Add a claim that limits whose tokens are accepted, or set the trust's member claim instead of a key.")
	}
}

// document is a trust in the audit trail.
type document struct {
	ID          string            `json:"id"`
	Issuer      string            `json:"issuer"`
	Audience    string            `json:"audience"`
	Claims      map[string]string `json:"claims,omitempty"`
	Key         string            `json:"key,omitempty"`
	MemberClaim string            `json:"member_claim,omitempty"`
	Entity      string            `json:"entity,omitempty"`
	Subjects    map[string]string `json:"subjects,omitempty"`
	JWKS        json.RawMessage   `json:"jwks,omitempty"`
}

func (x *Trust) document() any {
	if x == nil {
		return nil
	}
	return document{x.ID, x.Issuer, x.Audience, Map(x.Claims), x.Key, x.MemberClaim, x.Entity, Map(x.Subjects), x.JWKS}
}

// Count returns how many trusts an account has.
func (s *State) Count(account string) int { return len(s.byAccount[account]) }
