package ops

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/ocsf"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) auditRoutes() {
	handleAudit(h, api.Route{Method: http.MethodGet, Path: "/v1/audit", ID: "list-audit", Tag: "audit",
		Summary: "Who changed what, newest first; a token of one account sees that account's, and the operators' account also the changes of shared providers, prices and nodes. Accept: application/x-ndjson streams all of it, and with profile=ocsf as OCSF events; text/csv streams the times and sentences", Reach: api.OfAny, Needs: "audit:read"}, h.listAudit)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/audit/verify", ID: "verify-audit", Tag: "audit",
		Summary: "Recompute the hash chains of the audit trail on this node, the cluster's and those of the accounts", Reach: api.OfAll},
		func(context.Context, *api.Nothing) (*api.Response[client.AuditVerification], error) {
			return h.verification(h.Machine().VerifyAudit)
		})
	handleAudit(h, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/audit", ID: "list-account-audit", Tag: "audit",
		Summary: "An account's own audit trail, newest first; streams as /v1/audit does", Reach: api.OfAccount, Needs: "audit:read"}, h.listAccountAudit)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/audit/verify", ID: "verify-account-audit", Tag: "audit",
		Summary: "Recompute the hash chain of an account's own audit trail on this node", Reach: api.OfAccount, Needs: "audit:read"},
		func(_ context.Context, in *api.AccountInput) (*api.Response[client.AuditVerification], error) {
			if _, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) }); err != nil {
				return nil, err
			}
			return h.verification(func() (uint64, uint64, error) { return h.Machine().VerifyAccountAudit(in.Account) })
		})
	h.checkpointRoutes()
}

// auditFilter has the parameters of both lists.
type auditFilter struct {
	Accept  string    `header:"Accept" hidden:"true"`
	Action  string    `query:"action" doc:"exact, such as entity.move, or a prefix that ends with a dot, as entity."`
	Actor   string    `query:"actor" doc:"id of the token, member, key, provider or node"`
	SignIns bool      `query:"with_sign_ins" doc:"if actor is a member or their person: the entries of both, because sign-ins are recorded under the person. It needs an account"`
	Target  string    `query:"target"`
	Search  string    `query:"search" maxLength:"200" doc:"only entries that have each of these words in their sentence or their target, in any case. A page may be short, or empty, and have a next"`
	Outcome string    `query:"outcome" enum:"ok,refused"`
	From    time.Time `query:"from" doc:"only entries at or after this time"`
	To      time.Time `query:"to" doc:"only entries before this time"`
	Order   string    `query:"order" enum:"asc,desc" default:"desc" doc:"desc: newest first"`
	Limit   int       `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"not for streams"`
	After   string    `query:"after" doc:"the next cursor of the previous page"`
}

type listAuditInput struct {
	Account string `query:"account"`
	auditFilter
}

type accountAuditInput struct {
	Account string `path:"account"`
	auditFilter
}

// pageOfAudit reads a page of entries, as fsm.Machine.ListAudit.
type pageOfAudit func(f fsm.AuditFilter, after uint64, limit int) ([]schema.AuditEntry, uint64, error)

func (h *Handlers) listAudit(ctx context.Context, in *listAuditInput) (*api.Stream, error) {
	account, err := h.AccountFilter(ctx, in.Account, "audit:read")
	if err != nil {
		return nil, err
	}
	return h.answerAudit(ctx, account, &in.auditFilter, h.Machine().ListAudit)
}

func (h *Handlers) listAccountAudit(ctx context.Context, in *accountAuditInput) (*api.Stream, error) {
	if _, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) }); err != nil {
		return nil, err
	}
	return h.answerAudit(ctx, in.Account, &in.auditFilter, h.Machine().ListAccountAudit)
}

// handleAudit registers a list that is either a page or a stream.
func handleAudit[I any](h *Handlers, rt api.Route, f func(context.Context, *I) (*api.Stream, error)) {
	op := h.Operation(&rt)
	op.Responses["200"] = &huma.Response{
		Description: http.StatusText(http.StatusOK),
		Headers:     map[string]*huma.Param{api.HeaderIndex: {Schema: &huma.Schema{Type: huma.TypeInteger, Format: "int64", Description: "log index the response was read at"}}},
		Content: map[string]*huma.MediaType{
			api.TypeJSON:   {Schema: api.SchemaOf[client.List[client.AuditEntry]](h.API)},
			api.TypeNDJSON: {Schema: api.SchemaOf[client.AuditEntry](h.API)},
			api.TypeCSV:    {Schema: &huma.Schema{Type: huma.TypeString}},
		},
	}
	api.Register(h.API, &rt, op, f)
}

func (h *Handlers) answerAudit(ctx context.Context, account string, in *auditFilter, read pageOfAudit) (*api.Stream, error) {
	from, to, err := api.TimeRange(in.From, in.To)
	if err != nil {
		return nil, err
	}
	after, err := api.SeqAfter(in.After)
	if err != nil {
		return nil, err
	}
	if in.SignIns && account == "" {
		return nil, api.InvalidField("with_sign_ins", "Sign-ins can be included only in the audit log of a single account. Choose an account, or leave sign-ins out.")
	}
	filter := fsm.AuditFilter{Account: account, Action: in.Action, Actor: in.Actor, Target: in.Target, Outcome: in.Outcome, From: from, To: to, OldestFirst: in.Order == "asc"}
	who := api.Caller(ctx)
	h.Machine().View(func(v *fsm.View) {
		s := people.Of(v)
		filter.WithShared = account == s.Operators() && !who.IsView()
		if !in.SignIns {
			return
		}
		if m := cmp.Or(s.Member(account, in.Actor), s.MemberOfPerson(account, in.Actor)); m != nil {
			filter.Actor, filter.ActorAlias = m.ID, m.Person
		}
	})
	read = h.searching(read, in.Search)
	switch contentType, profile := auditFormat(in.Accept); contentType {
	case api.TypeNDJSON:
		return h.streamAudit(ctx, filter, after, profile, read)
	case api.TypeCSV:
		return h.streamAuditTable(ctx, filter, after, read)
	}
	index := h.Applied()
	items, next, err := read(filter, after, in.Limit)
	if err != nil {
		return nil, err
	}
	list := api.ListOf(items, api.SeqCursor(next), namedAudit(h.Machine()))
	for i := range list.Items {
		h.wordEntry(&list.Items[i], account == "")
	}
	return api.NewStream(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", api.TypeJSON)
		w.Header().Set(api.HeaderIndex, strconv.FormatUint(index, 10))
		auditEncoder(w).Encode(list) // fails only if the caller has gone
	}), nil
}

// profileOCSF is the parameter of the content type that asks for OCSF events.
const profileOCSF = "ocsf"

// auditFormat returns the content type and the profile that an Accept header asks for.
func auditFormat(accept string) (contentType, profile string) {
	for part := range strings.SplitSeq(accept, ",") {
		name, params, err := mime.ParseMediaType(part)
		switch {
		case err != nil:
		case name == api.TypeNDJSON, name == api.TypeCSV:
			return name, strings.ToLower(params["profile"])
		case name == api.TypeJSON, name == "application/*", name == "*/*":
			return api.TypeJSON, ""
		}
	}
	return api.TypeJSON, ""
}

// streamAudit answers with every matching entry, the one about this export included.
func (h *Handlers) streamAudit(ctx context.Context, filter fsm.AuditFilter, after uint64, profile string, read pageOfAudit) (*api.Stream, error) {
	contentType := api.TypeNDJSON
	switch profile {
	case "":
	case profileOCSF:
		contentType += "; profile=" + profileOCSF
	default:
		return nil, api.InvalidField("Accept", "The Accept header has the unknown profile %q. Use ocsf, or leave the profile out for plain entries.", profile)
	}
	if err := h.NoteExport(ctx, "audit.export", filter.Account, contentType); err != nil {
		return nil, err
	}
	return h.StreamPages("audit", contentType, h.Applied(), func(w io.Writer) func() (bool, error) {
		enc := auditEncoder(w)
		return func() (bool, error) {
			items, next, err := read(filter, after, api.StreamPage)
			wire := namedAudit(h.Machine())
			for i := range items {
				if err != nil {
					break
				}
				if e := wire(&items[i]); profile == profileOCSF {
					err = enc.Encode(ocsf.Of(&e))
				} else {
					err = enc.Encode(e)
				}
			}
			after = next
			return next != 0, err
		}
	})
}

// auditEncoder writes from and to byte by byte as the hashes cover them.
func auditEncoder(w io.Writer) *json.Encoder {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e
}

func (h *Handlers) verification(verify func() (entries, brokenAt uint64, err error)) (*api.Response[client.AuditVerification], error) {
	index := h.Applied()
	entries, brokenAt, err := verify()
	if err != nil {
		return nil, err
	}
	out := api.Response[client.AuditVerification]{Index: index, Body: client.AuditVerification{Valid: brokenAt == 0, Entries: entries}}
	if brokenAt != 0 {
		out.Body.BrokenAt = &brokenAt
		h.Log().Error("the audit trail's hash chain is broken", "seq", brokenAt)
	}
	return &out, nil
}

func wireAudit(stored *schema.AuditEntry) client.AuditEntry {
	x := stored.InCurrentFormat()
	e := client.AuditEntry{
		Seq: x.Seq, At: api.Moment(x.At), Actor: client.Actor{Type: x.Actor.Type, ID: x.Actor.ID, Name: x.Actor.Name},
		Action: x.Action, Account: api.OrNull(x.Account), Target: x.Target, From: x.From, To: x.To,
		IP: x.Actor.IP, Agent: x.Actor.Agent, Outcome: x.Outcome(), Reason: x.Reason, Count: x.Count, Index: x.Index, Hash: hex.EncodeToString(x.Hash[:]),
	}
	if x.AccountSeq != 0 {
		hash := hex.EncodeToString(x.AccountHash[:])
		e.AccountSeq, e.AccountHash = &x.AccountSeq, &hash
	}
	return e
}

// namedAudit returns wireAudit with the names of pseudonyms. It serves one page.
func namedAudit(m *fsm.Machine) func(*schema.AuditEntry) client.AuditEntry {
	names := map[string]*ledger.Names{} // by account
	return func(stored *schema.AuditEntry) client.AuditEntry {
		if names[stored.Account] == nil {
			names[stored.Account] = m.Names(stored.Account)
		}
		e := wireAudit(stored)
		e.Names = names[stored.Account].OfEntry(stored)
		m.View(func(v *fsm.View) {
			if isOutsideOperator(v, &e) {
				delete(e.Names, e.Actor.Name)
			}
		})
		addEmbedUser(m, &e)
		return e
	}
}

// addEmbedUser adds the name of the person behind an embedded view's token. Like a pseudonym's, it is left out if the store fails.
func addEmbedUser(m *fsm.Machine, e *client.AuditEntry) {
	if e.Actor.Type != fsm.ActorEmbed {
		return
	}
	name, err := embed.UserName(m, api.OrEmpty(e.Account), e.Actor.Name)
	if err != nil || name == "" {
		return
	}
	if e.Names == nil {
		e.Names = map[string]string{}
	}
	e.Names[e.Actor.Name] = name
}
