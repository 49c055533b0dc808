package client

import (
	"context"
	"encoding/json"
	"net/http"
)

// Write is one request that changes something, for Admin.Preview and Admin.Edit.
type Write struct {
	Method string          `json:"method" enum:"PUT,PATCH,POST,DELETE"`
	Path   string          `json:"path" maxLength:"2048" doc:"with its query, such as /v1/accounts/acme/policies/careful"`
	Body   json.RawMessage `json:"body,omitempty" required:"false" doc:"as the write takes it"`
	Only   []string        `json:"only,omitempty" maxItems:"100" doc:"with PUT: change only these fields, such as limit or models.block, and keep the others. Maps, budgets, rate limits and bindings gain what the body has; other lists are replaced. A name such as budgets.enforcement is for the budgets that the body lists"`
	From   json.RawMessage `json:"from,omitempty" required:"false" doc:"with PUT, in place of only: the body as it was before the caller changed it. Only what differs is changed: a list or a map gains and loses those items, and keeps its others"`

	CreateOnly bool `json:"create_only,omitempty" doc:"with PUT: as the header If-None-Match: *"`
}

// PreviewRequest is the body of POST /v1/preview.
type PreviewRequest struct {
	Write
	After []Write `json:"after,omitempty" maxItems:"100" doc:"writes to assume first, such as that of an entity which the write needs; of the same account, or of the cluster"`
	With  []Write `json:"with,omitempty" maxItems:"1000" doc:"writes between those of after and this one. The warnings of who is stopped or freed are of them all together"`
}

// Preview says what a write would do. It has nothing that its caller may not read.
type Preview struct {
	Changes   []FieldChange  `json:"changes" nullable:"false"`
	Warnings  []WriteWarning `json:"warnings" nullable:"false"`
	Resources []WriteResult  `json:"resources" nullable:"false" doc:"what the write names or changes"`
	Sample    bool           `json:"sample" doc:"the write reaches more than a preview looks at or lists, so there may be more changes and warnings"`

	Move []ChangeWords `json:"move,omitempty" nullable:"false" doc:"of a member's move: their limits and models before and after, also those that stay"`
}

// WriteResult is what becomes of one resource.
type WriteResult struct {
	Resource string `json:"resource" doc:"its kind, such as policy or budget"`
	ID       string `json:"id" doc:"empty if the write would choose it"`
	Name     string `json:"name" doc:"what people call it, such as usd/month of web"`
	Action   string `json:"action" enum:"create,change,delete,none"`
	Title    string `json:"title,omitempty" doc:"for a sentence, such as monthly budget of web"`
}

// FieldChange is a field of a resource before and after a write. A missing field is null.
type FieldChange struct {
	Resource string          `json:"resource"`
	ID       string          `json:"id"`
	Name     string          `json:"name" doc:"as in resources"`
	Field    string          `json:"field" doc:"such as models.block or budgets[usd/month].limit"`
	From     json.RawMessage `json:"from"`
	To       json.RawMessage `json:"to"`
	FromText string          `json:"from_text" doc:"as a command takes it: amounts as decimals, and times in the account's zone"`
	ToText   string          `json:"to_text"`
	Words    *ChangeWords    `json:"words,omitempty" doc:"absent: the field only gets its default"`
}

// ChangeWords is a change as people read it, in a preview and on the audit trail.
type ChangeWords struct {
	Setting string `json:"setting" doc:"such as limit of the daily budget"`
	From    string `json:"from" doc:"such as $20.00; empty: none"`
	To      string `json:"to"`
}

// WriteWarning is a consequence of a write.
type WriteWarning struct {
	Code     string `json:"code" doc:"cleared, unbound, matches_nothing, second_budget, other_zone, other_limit_applies, stops_callers, frees_callers, starts_at_zero, small_amount, price_lost, needs_price, takes_models, no_spare, no_effect, lifts_limit, lifts_rule, changes_models, goes_on, stops_sign_ins, discounts_multiply, affects_accounts or advice; later versions may add others"`
	Detail   string `json:"detail"`
	Keepable bool   `json:"keepable,omitempty" doc:"it follows from what the body leaves out, so only would prevent it"`
	Expected bool   `json:"expected,omitempty" doc:"it is what such a write is usually for, and needs no confirmation"`

	OfCallers bool `json:"of_callers,omitempty" doc:"it says who is stopped or freed, so a further write can make it untrue"`
}

// Preview says what a write would do, and changes nothing. If the write would fail, it returns that error.
func (a *Admin) Preview(ctx context.Context, r PreviewRequest) (Preview, error) {
	return write[Preview](ctx, a, http.MethodPost, "/v1/preview", repeatable, r)
}

// Edit makes a PUT that changes only the fields in w.Only, or what differs from w.From, and returns the PUT's response.
// It undoes no write that is made at the same time.
func (a *Admin) Edit(ctx context.Context, w Write) (json.RawMessage, error) {
	return write[json.RawMessage](ctx, a, http.MethodPost, "/v1/edit", repeatable, w)
}
