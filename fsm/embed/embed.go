package embed

import (
	"bytes"
	"cmp"
	"container/heap"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// ID is the module's number in the log and in the store.
const ID = 8

// TokenPrefix begins every token.
const TokenPrefix = "be_"

// The limits of the module.
const (
	MinTTL     = int64(60_000)     // milliseconds
	MaxTTL     = int64(86_400_000) // milliseconds
	MaxTokens  = 100_000           // live ones of an account
	MaxOrigins = 100               // of an account

	sweepPerToken = 4 // expired tokens that making one deletes
)

// Token lets a page show and change one subtree. Times are Unix milliseconds.
type Token struct {
	Digest    [32]byte            `msgpack:"d"` // SHA-256 of the secret
	ID        string              `msgpack:"i"` // "emb_" and a ULID, for the audit trail
	Account   string              `msgpack:"a"`
	Entity    string              `msgpack:"e"` // at the top of the subtree
	Only      []people.Permission `msgpack:"o"`
	By        string              `msgpack:"b"` // the member or the access token that made it
	ExpiresAt int64               `msgpack:"x"`
	CreatedAt int64               `msgpack:"c"`

	Epoch    uint64    `msgpack:"p,omitempty"` // of the person who made it; a new password ends it
	Personal *[32]byte `msgpack:"t,omitempty"` // digest of the personal token that made it, with which it ends

	Capabilities []string `msgpack:"k,omitempty"` // that the view shows; empty: all

	Factors []string `msgpack:"f,omitempty"` // that the person who made it had shown
}

// Rights returns what a token allows now: what its maker may, narrowed. It returns nil if the token has
// expired, or if its maker may do nothing any more.
func (k *Token) Rights(v fsm.ModuleView, now int64) *people.Rights {
	if k.ExpiresAt <= now {
		return nil
	}
	var r *people.Rights
	if m := people.Of(v).Member(k.Account, k.By); m != nil {
		if k.Lacks(v, people.Of(v).Requires(k.Account), now) != people.LacksNothing {
			return nil
		}
		r = m.Rights()
	} else {
		r = people.TokenRights(people.Of(v).Backed(v, v.Token(k.By)), k.Account, now)
	}
	if r == nil || len(r.Grants) == 0 {
		return nil
	}
	narrowed := *r
	narrowed.Only, narrowed.Within = k.Only, k.Entity
	return &narrowed
}

// Lacks returns what the sign-in that made a token lacks under a rule. An access token's lacks nothing.
func (k *Token) Lacks(v fsm.ModuleView, require people.Require, now int64) people.Lack {
	s := people.Of(v)
	m := s.Member(k.Account, k.By)
	if m == nil {
		return people.LacksNothing
	}
	shown := people.Shown{Factors: k.Factors, At: k.CreatedAt, Epoch: k.Epoch}
	if k.Personal != nil {
		maker, _ := s.TokenOf(*k.Personal, now)
		if maker == nil {
			return people.LacksSignIn
		}
		shown.Factors = maker.Factors
	}
	lack := s.Lacks(shown, people.ToEnterUnder(require, m))
	if shown.Factors == nil && lack != people.LacksSignIn { // it is an older record, and expires within a day
		return people.LacksNothing
	}
	return lack
}

// State is the module's state. What it returns never changes.
type State struct {
	tokens  map[[32]byte]*Token
	ids     map[string]*Token
	expiry  expiry
	count   map[string]int      // of tokens, by account
	origins map[string][]string // by account
}

// New returns the module before its first command.
func New() *State {
	return &State{tokens: map[[32]byte]*Token{}, ids: map[string]*Token{}, count: map[string]int{}, origins: map[string][]string{}}
}

// Of returns the module as of a view, or nil if the machine was opened without it.
func Of(v fsm.ModuleView) *State {
	s, _ := v.Module(ID).(*State)
	return s
}

// Token returns the token with a digest, or nil.
func (s *State) Token(digest [32]byte) *Token {
	if s == nil {
		return nil
	}
	// A caller cannot steer the digest, so the look-up gives nothing away. The constant-time comparison
	// keeps that true without this argument.
	if k := s.tokens[digest]; k != nil && subtle.ConstantTimeCompare(k.Digest[:], digest[:]) == 1 {
		return k
	}
	return nil
}

// MayAllocate implements fsm.AllocationJudge: a view divides only the pools in its subtree.
func (s *State) MayAllocate(v fsm.ModuleView, by schema.Actor, pool *schema.Assignment, _ bool) bool {
	if by.Type != fsm.ActorEmbed {
		return true
	}
	k := s.ids[by.Name]
	return k != nil && v.Within(k.Account, pool.Entity, k.Entity)
}

// Origins returns the sites whose pages may frame an account's embedded view.
func (s *State) Origins(account string) []string {
	if s == nil {
		return nil
	}
	return s.origins[account]
}

// expiry is a heap of the tokens, the earliest to expire first, in an order that is the same on every
// replica.
type expiry []*Token

func (q expiry) Len() int      { return len(q) }
func (q expiry) Swap(i, j int) { q[i], q[j] = q[j], q[i] }

// Less implements heap.Interface.
func (q expiry) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(q[i].ExpiresAt, q[j].ExpiresAt), bytes.Compare(q[i].Digest[:], q[j].Digest[:])) < 0
}

// Push implements heap.Interface.
func (q *expiry) Push(x any) { *q = append(*q, x.(*Token)) }

// Pop implements heap.Interface.
func (q *expiry) Pop() any {
	n := len(*q) - 1
	last := (*q)[n]
	(*q)[n] = nil
	*q = (*q)[:n]
	return last
}

// The module's rows.
const (
	rowToken   = "t" // digest: Token
	rowOrigins = "o" // account: list of origins

	rowUserName = "u" // account and the id of a token: userName
)

// Load implements fsm.Module.
func (*State) Load(r fsm.ModuleReader) (fsm.Module, error) {
	s := New()
	return s, errors.Join(
		fsm.EachRow(r, rowToken, func(_ string, k *Token) { s.add(k) }),
		fsm.EachRow(r, rowOrigins, func(account string, list *[]string) { s.origins[account] = *list }),
	)
}

// SandboxRows implements fsm.SandboxedModule: the origins, and the token of a view that previews.
func (s *State) SandboxRows(c *fsm.SandboxCopy) {
	c.Row(rowOrigins + c.Account)
	for name := range c.Names {
		if k := s.ids[name]; k != nil && k.Account == c.Account {
			c.Row(rowToken + string(k.Digest[:]))
		}
	}
}

func (s *State) add(k *Token) {
	s.tokens[k.Digest], s.ids[k.ID] = k, k
	s.count[k.Account]++
	heap.Push(&s.expiry, k)
}

// Command changes the module. Either Make or Origins is set.
type Command struct {
	Make    *Token   `msgpack:"m,omitempty"` // ExpiresAt is the token's life, in milliseconds
	Origins *Origins `msgpack:"o,omitempty"`

	UserName string `msgpack:"u,omitempty"` // beside Make: of the person whom the token is for
}

// Origins replaces the sites that may frame an account's embedded view.
type Origins struct {
	Account string   `msgpack:"a"`
	List    []string `msgpack:"l"`
}

// Body returns a command as the log has it.
func Body(c Command) fsm.Body { return fsm.EncodeModule(ID, c) }

// DecodeCommand implements fsm.CommandDecoder.
func (*State) DecodeCommand(data []byte) (any, *schema.Error) { return fsm.DecodeAs[Command](data) }

// Plan implements fsm.Module.
func (s *State) Plan(v fsm.ModuleView, command []byte) (fsm.Plan, *schema.Error) {
	var c Command
	if err := fsm.DecodeModule(command, &c); err != nil {
		return fsm.Plan{}, err
	}
	switch {
	case c.Make != nil:
		return s.make(v, c.Make, c.UserName)
	case c.Origins != nil:
		return s.putOrigins(v, c.Origins)
	}
	return fsm.Plan{}, &schema.Error{Code: schema.CodeCorrupt, Message: "the command is empty"}
}

func (s *State) make(v fsm.ModuleView, k *Token, user string) (fsm.Plan, *schema.Error) {
	var f schema.Faults
	f.Name("user_name", "user's name", user)
	if k.ExpiresAt < MinTTL || k.ExpiresAt > MaxTTL {
		f.Add("ttl_ms", "The token's lifetime, ttl_ms, must be between %[2]d and %[3]d milliseconds.", k.ExpiresAt, MinTTL, MaxTTL)
	}
	if v.Entity(k.Account, k.Entity) == nil {
		f.Add("entity", "There is no team or customer with the ID %[1]q. Check the ID, or create it before you embed its view.", k.Entity, k.Account)
	}
	if len(k.Only) == 0 {
		f.Add("permissions", "An embedded view needs at least one permission. Name one, such as assignment:read.")
	}
	for i, p := range k.Only {
		if !p.ExistsAt(v.Version()) {
			f.Add(fmt.Sprintf("permissions[%d]", i), "There is no permission %q. Write a resource and an action, such as assignment:write.", p)
		}
	}
	if err := f.Err(); err != nil {
		return fsm.Plan{}, err
	}
	if s.count[k.Account] >= MaxTokens && s.expiry[0].ExpiresAt > v.Now() {
		return fsm.Plan{}, schema.Refusal(schema.CodeConflict, "The account has %d unexpired embed tokens, which is the limit. Wait until some expire, and give new ones a shorter lifetime.", MaxTokens)
	}
	k.CreatedAt, k.ExpiresAt = v.Now(), v.Now()+k.ExpiresAt
	return fsm.Plan{Do: func(t *fsm.Txn) {
		for range sweepPerToken {
			if len(s.expiry) == 0 || s.expiry[0].ExpiresAt > k.CreatedAt {
				break
			}
			s.remove(t, heap.Pop(&s.expiry).(*Token))
		}
		s.add(k)
		t.Put(rowToken+string(k.Digest[:]), k)
		if user != "" {
			t.Put(userNameRow(k.Account, k.ID), userName{k.ID, user})
		}
		t.Audit("embed.create", k.Account, k.ID, nil, struct {
			ID           string              `json:"id"`
			Entity       string              `json:"entity"`
			Permissions  []people.Permission `json:"permissions"`
			Capabilities []string            `json:"capabilities,omitempty"`
		}{k.ID, k.Entity, k.Only, k.Capabilities})
	}}, nil
}

func (s *State) putOrigins(v fsm.ModuleView, c *Origins) (fsm.Plan, *schema.Error) {
	var f schema.Faults
	if v.Account(c.Account) == nil {
		f.Add("account", "There is no account %q. Check the account ID.", c.Account)
	}
	if len(c.List) > MaxOrigins {
		f.Add("embed_origins", "You listed %d allowed origins, and the limit is %d. Remove some from the list.", len(c.List), MaxOrigins)
		return fsm.Plan{}, f.Err()
	}
	for i, origin := range c.List {
		if !ValidOrigin(origin) {
			f.Add(fmt.Sprintf("embed_origins[%d]", i), "%q is not an origin. Enter only the page's scheme, host and port, such as https://app.example.", origin)
		}
	}
	if err := f.Err(); err != nil {
		return fsm.Plan{}, err
	}
	old := s.origins[c.Account]
	list := slices.Compact(sorting.Collect(slices.Values(c.List)))
	if slices.Equal(old, list) {
		return fsm.Plan{}, nil
	}
	type document struct {
		Origins []string `json:"embed_origins"`
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		s.origins[c.Account] = list
		t.Put(rowOrigins+c.Account, list)
		t.Audit("account.embed_origins", c.Account, c.Account, document{append([]string{}, old...)}, document{append([]string{}, list...)})
	}}, nil
}

// ValidOrigin reports whether a text is the origin of a page: a scheme and a host, and nothing that
// would end or widen the header in which browsers get it.
func ValidOrigin(origin string) bool {
	scheme, host, ok := strings.Cut(origin, "://")
	return ok && (scheme == "https" || scheme == "http") && host != "" && len(origin) <= schema.MaxNameBytes &&
		strings.IndexFunc(host, notInHost) < 0
}

func notInHost(r rune) bool {
	return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune(".-:[]", r))
}

// Count returns how many tokens an account has at a time. Far below MaxTokens, it may include expired ones.
func (s *State) Count(account string, now int64) (live int) {
	if s.count[account] < MaxTokens/2 {
		return s.count[account]
	}
	for _, k := range s.expiry {
		if k.Account == account && k.ExpiresAt > now {
			live++
		}
	}
	return live
}

// StoppedBy counts the tokens of an account that work now, and would not under a rule.
func (s *State) StoppedBy(v fsm.ModuleView, account string, require people.Require, now int64) (n int) {
	for _, k := range s.expiry {
		if k.Account == account && k.Rights(v, now) != nil && k.Lacks(v, require, now) != people.LacksNothing {
			n++
		}
	}
	return n
}
