package signin

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/members"
	"github.com/bursar-dev/bursar/admin/password"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// SetupTTL is how long a setup link works.
const SetupTTL = time.Hour

// setupPrefix begins the secret of a setup link.
const setupPrefix = "bs_"

// NewSetupLink returns a node's setup link below the console's address, and the command that makes it work.
// The secret is in the fragment, which a browser sends to no server.
func NewSetupLink(node, console string) (link string, offer fsm.Body) {
	secret, digest := api.NewSecret(setupPrefix)
	return console + api.ConsolePath + "#/setup/" + secret,
		people.Body(people.OfferSetup{Link: people.SetupLink{Node: node, Digest: digest, ExpiresAt: time.Now().Add(SetupTTL).UnixMilli()}})
}

// usualTypes are the entity types of a cluster that was set up. The built-in roles are held at the first two.
var usualTypes = []schema.EntityType{
	{ID: people.TierOrg, Name: "Organization", Parents: []string{schema.TypeAccount}},
	{ID: people.TierProject, Name: "Project", Parents: []string{schema.TypeAccount, people.TierOrg, "customer"}},
	{ID: "customer", Name: "Customer", Parents: []string{schema.TypeAccount, people.TierOrg, people.TierProject}},
	{ID: "department", Name: "Department", Parents: []string{schema.TypeAccount, people.TierOrg, people.TierProject, "customer"}},
	{ID: "team", Name: "Team", Parents: []string{schema.TypeAccount, people.TierOrg, people.TierProject, "customer", "department"}},
	{ID: "user", Name: "User", Parents: []string{schema.TypeAccount, people.TierOrg, people.TierProject, "customer", "department", "team"}},
	{ID: "agent", Name: "Agent", Parents: []string{people.TierProject, "customer", "department", "team", "user"}},
}

// firstProject is where a new account's members can be invited: the role member is held at a project.
const firstProject = members.FirstProject

// mailMembers returns the command for a new account's first channel. It warns those concerned of budgets, spikes and expiries, and
// tells approvers of requests.
func mailMembers(account string, version schema.Version) fsm.Body {
	events := []string{schema.EventThreshold, schema.EventExhausted, schema.EventSpike, "request.*", schema.EventCacheFailing}
	events = append(events, notice.KnownClusterEvents(version.Old)...)
	events = append(events, schema.EventKeyExpiring, schema.EventSoftExceeded) // the latter is also a customer's overage
	if !version.Old(replay.ModelsNeverRetire) {
		events = append(events, schema.EventModelRetiring)
	}
	return notice.Body(notice.Command{Put: &notice.Channel{Account: account, ID: "members", Type: notice.Email, Concerned: true, Events: events}})
}

func (h *Handlers) setupRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/setup", ID: "complete-setup", Tag: "signing in",
		Summary: "Create the first account, the usual entity types and the first owner, who is signed in; it works once, while no account has an owner", Reach: api.OfNobody}, h.completeSetup)
}

type setupInput struct{ Body client.Setup }

// completeSetup takes several commands. Each but the last may be repeated, and the last spends the link. So
// a request that was cut short can be sent again.
func (h *Handlers) completeSetup(ctx context.Context, in *setupInput) (*api.Response[client.SignedIn], error) {
	x, b := &in.Body, api.BrowserOf(ctx)
	first := people.FirstOwner{
		Account: x.Account, Member: "mem_" + ulid.Make().String(), Person: people.Person{ID: "per_" + ulid.Make().String(), Email: x.Email, Name: x.Name},
	}
	actor := schema.Actor{Type: fsm.ActorNode, ID: h.NodeName(), Name: "setup link", IP: b.IP()}
	if x.Token != "" {
		first.Link = api.TokenDigest(x.Token)
	} else {
		who, err := h.Identify(b.Request())
		if err != nil {
			return nil, err
		}
		if who.Token() == nil {
			return nil, api.Forbidden("To set up Bursar, open the setup link. You can also use an access token that has the role root or admin and covers all accounts.")
		}
		first.Token, actor = who.Token().ID, who.Actor()
	}
	steps, err := h.beforeFirstOwner(ctx, &first, x)
	if err != nil {
		return nil, err
	}
	if wrong := h.passwordRule(&first.Person, x.AccountName).Check(x.Password); wrong != "" {
		return nil, api.InvalidField("password", "%s", wrong)
	}
	if err := h.hash(ctx, h.unknown, func() { first.Person.Password = string(password.New(x.Password)) }); err != nil {
		return nil, err
	}
	var cookies func()
	first.SignIn, cookies = h.newSignIn(ctx, people.Proof{})
	for _, step := range append(steps, people.Body(first)) {
		if err := h.Propose(api.AsActor(ctx, actor), step); err != nil {
			return nil, err
		}
	}
	cookies()
	var owner *people.Person
	h.Machine().View(func(v *fsm.View) { _, owner = people.Of(v).SignedIn(first.SignIn.Session.Digest, api.Now()) })
	if owner == nil {
		return nil, api.GoneAgain("session", first.SignIn.Session.ID)
	}
	return h.signedInAs(owner, first.SignIn.Session.ExpiresAt), nil
}

// beforeFirstOwner checks a setup, and returns the commands that apply its fields and create what is
// missing.
func (h *Handlers) beforeFirstOwner(ctx context.Context, first *people.FirstOwner, x *client.Setup) (steps []fsm.Body, err error) {
	heir, err := h.otherHeir(x)
	if err != nil {
		return nil, err
	}
	hasLines, err := h.hasLedgerLines(ctx, x.Account)
	if err != nil {
		return nil, err
	}
	_, err = h.View(func(v *fsm.View) error {
		if err := first.Check(people.Of(v), v); err != nil {
			return err
		}
		if heir != nil {
			return api.Conflict("The account %q already exists, and finishing setup with it would give %s full access to the whole cluster. Choose another account ID, or first remove their access to the account.", x.Account, heir)
		}
		var f schema.Faults
		if f.Name("account_name", "account's name", x.AccountName); f.Err() != nil {
			return f.Err()
		}
		put, err := accountOfSetup(x, v.Account(x.Account), hasLines)
		if err != nil {
			return err
		}
		steps = append(steps, put)
		if v.Account(x.Account) == nil && h.Outside().Mail.Delivers() {
			steps = append(steps, mailMembers(x.Account, h.Machine().Version()))
		}
		missing := slices.DeleteFunc(slices.Clone(usualTypes), func(t schema.EntityType) bool { return v.EntityType(t.ID) != nil })
		if len(missing) > 0 {
			steps = append(steps, fsm.PutEntityTypes{Items: missing})
		}
		project := v.EntityType(people.TierProject)
		fits := project == nil || len(project.Parents) == 0 || slices.Contains(project.Parents, schema.TypeAccount)
		if fits && x.Account != firstProject && v.Entity(x.Account, firstProject) == nil {
			steps = append(steps, fsm.PutEntities{Account: x.Account, Items: []schema.Entity{{ID: firstProject, Type: people.TierProject, Name: "General"}}})
		}
		return nil
	})
	return steps, err
}

// accountOfSetup returns the command that gives an account the setup's name, time zone and pseudonyms. old is nil if the
// account is new. It refuses a choice that would not hold for the lines that the account has.
func accountOfSetup(x *client.Setup, old *schema.Account, hasLines bool) (fsm.PutAccount, error) {
	put := fsm.PutAccount{ID: x.Account, Name: x.AccountName, Timezone: x.Timezone}
	var covered []string
	if old != nil {
		covered = old.Pseudonyms.Covered()
		if x.Timezone == old.Zone() {
			put.Timezone = old.Timezone // UTC may be stored as empty
		} else if x.Timezone != "" && hasLines {
			return put, api.InvalidField("timezone", "The time zone cannot be %q, because the account %q already has usage recorded in the time zone %s. Choose that time zone instead.", x.Timezone, x.Account, old.Zone())
		}
	}
	wantsPseudonyms := old == nil
	if x.Pseudonyms != nil {
		wantsPseudonyms = *x.Pseudonyms
	}
	isDeclined := x.Pseudonyms != nil && !wantsPseudonyms
	if isDeclined && len(covered) > 0 && !hasLines {
		put.Pseudonymize = &fsm.Pseudonymize{}
	}
	missing := slices.DeleteFunc(fsm.PeopleSubjects(), func(s string) bool { return slices.Contains(covered, s) })
	if !wantsPseudonyms || len(missing) == 0 {
		return put, nil
	}
	if hasLines {
		return put, api.InvalidField("pseudonyms", "Pseudonyms cannot be turned on during setup, because the account %q has already recorded calls with real names. Finish the setup without pseudonyms, then turn them on under Settings. They will apply only to new calls.", x.Account)
	}
	put.Pseudonymize = &fsm.Pseudonymize{Subjects: slices.Concat(covered, missing)}
	return put, nil
}

// hasLedgerLines reports whether an account exists and has recorded a call.
func (h *Handlers) hasLedgerLines(ctx context.Context, account string) (bool, error) {
	exists := false
	h.Machine().View(func(v *fsm.View) { exists = v.Account(account) != nil })
	if !exists {
		return false, nil
	}
	lines, _, err := h.Machine().ListLedger(ctx, account, ledger.Filter{SkipWrittenOff: true}, 0, 1)
	return len(lines) > 0, err
}

// otherHeir names something that already leads to the role owner in the account of a setup, or returns nil. On an
// upgraded cluster the id may be a tenant's, who would gain the cluster by it.
func (h *Handlers) otherHeir(x *client.Setup) (heir *message.Text, err error) {
	for after, more := "", x.Account != ""; more; more = after != "" {
		var tokens []schema.Token
		if tokens, after, err = h.Machine().ListTokens(x.Account, after, ledger.MaxPage); err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(tokens, func(t schema.Token) bool { return api.TokenPower(t.Role) > 0 }); i >= 0 {
			return message.New("its admin token %s", message.Token(tokens[i].ID)), nil
		}
	}
	for after, more := "", true; more && heir == nil; more = after != "" {
		var members []people.Member
		if members, after, err = people.ListMembers(h.Machine(), x.Account, after, ledger.MaxPage); err != nil {
			return nil, err
		}
		h.Machine().View(func(v *fsm.View) {
			for _, m := range members {
				s := people.Of(v)
				if s.Rules(v, &people.Rights{Account: m.Account, ID: m.ID, Grants: m.Grants}) && !strings.EqualFold(s.Email(m.Account, m.ID), x.Email) {
					heir = message.New("%s", message.Member(m.ID))
				}
			}
		})
	}
	return heir, nil
}
