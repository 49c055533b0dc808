package client

import (
	"context"
	"errors"
)

// ApprovalQuery asks whether a call that a budget has refused is to wait. It is for the gateway alone.
type ApprovalQuery struct {
	Account string `json:"account"`
	Key     string `json:"key"` // the id of the call's API key
	Refusal Denial `json:"refusal"`
	Model   string `json:"model,omitempty"` // of the call, for those who decide
}

// ApprovalState answers an ApprovalQuery. It is for the gateway alone.
type ApprovalState struct {
	WaitMS     int64  `json:"wait_ms,omitempty"`     // how long the call may wait in all; 0: it is refused
	CheckAgain bool   `json:"check_again,omitempty"` // the refusal is out of date, as after an approval
	Request    string `json:"request,omitempty"`     // the id of the request for more; empty: there is none yet
	State      string `json:"state,omitempty"`       // of that request: pending, denied or withdrawn
	Answer     string `json:"answer,omitempty"`      // why it was denied, if the key's owner has made it
}

// AwaitedApproval files a request for more on behalf of a refused call, unless there is one, and returns at once.
// It is for the gateway alone.
func (c *Client) AwaitedApproval(ctx context.Context, q ApprovalQuery) (out ApprovalState, err error) {
	err = c.forGateway(ctx, "approval", q, &out)
	if q.Model != "" && errors.Is(err, ErrInvalidRequest) { // a node of release 0.4.0 refuses the field
		q.Model = ""
		err = c.forGateway(ctx, "approval", q, &out)
	}
	return out, err
}

// CancellationQuery is about a tool call that may be waiting for approval at any gateway. It is for the gateway alone.
type CancellationQuery struct {
	Account string `json:"account"`
	Key     string `json:"key"`              // the id of the call's API key
	Call    string `json:"call"`             // tells the call from the key's others
	Cancel  bool   `json:"cancel,omitempty"` // its client cancels it now; false: this only asks
	AgeMS   int64  `json:"age_ms,omitempty"` // since the call arrived; an earlier cancellation does not count
}

// Cancellation records that a tool call is cancelled, or asks whether it is. A node of 0.4.0 answers ErrNotFound.
// It is for the gateway alone.
func (c *Client) Cancellation(ctx context.Context, q CancellationQuery) (cancelled bool, err error) {
	var out struct {
		Cancelled bool `json:"cancelled"`
	}
	err = c.forGateway(ctx, "cancellation", q, &out)
	return out.Cancelled, err
}

// StoppedBy returns the budget that has cut the call off, or nil. Call it once the response has ended.
// It is for the gateway alone.
func (g *Governed) StoppedBy() *Denial {
	if g.Failure() != string(CodeBudgetExhausted) {
		return nil
	}
	g.lock()
	defer g.unlock()
	if denied, ok := errors.AsType[*DeniedError](g.stopped); ok {
		return denied.Decision.DeniedBy
	}
	return nil
}

// PendingRequest is a request for more that a key's calls may be waiting for.
type PendingRequest struct {
	ID         string   `json:"id"`
	BudgetName string   `json:"budget_name"` // of the key, the member or the entity that has the budget
	Capability string   `json:"capability"`
	Decimals   int      `json:"decimals"` // of the capability
	Amount     int64    `json:"amount"`
	Approvers  []string `json:"approvers"` // their names; empty for a key that is nobody's own

	Call *RefusedCall `json:"call,omitempty"` // that has filed it
}

// PendingRequests returns the requests that waiting calls have filed for the key's budgets, and that nobody has decided.
func (h *Holder) PendingRequests(ctx context.Context) ([]PendingRequest, error) {
	out, err := get[List[PendingRequest]](ctx, h.a, HolderPrefix+"requests")
	return out.Items, err
}
