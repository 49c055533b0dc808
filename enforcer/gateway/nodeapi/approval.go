package nodeapi

import (
	"context"

	"github.com/bursar-dev/bursar/client"
)

// ApprovalQuery asks whether a call that a budget has refused is to wait.
type ApprovalQuery struct {
	Account string        `json:"account"`
	Key     string        `json:"key"` // the id of the call's API key
	Refusal client.Denial `json:"refusal"`
	Model   string        `json:"model,omitempty"` // of the call, for those who decide
}

// ApprovalState answers an ApprovalQuery.
type ApprovalState struct {
	WaitMS     int64  `json:"wait_ms,omitempty"`     // how long the call may wait in all; 0: it is refused
	CheckAgain bool   `json:"check_again,omitempty"` // the refusal is out of date, as after an approval
	Request    string `json:"request,omitempty"`     // the id of the request for more; empty: there is none yet
	State      string `json:"state,omitempty"`       // of that request: pending, denied or withdrawn
	Answer     string `json:"answer,omitempty"`      // why it was denied, if the key's owner has made it
}

// AwaitedApproval files a request for more on behalf of a refused call, unless there is one, and returns at once.
func (c Client) AwaitedApproval(ctx context.Context, q ApprovalQuery) (out ApprovalState, err error) {
	err = c.ask(ctx, "approval", q, &out)
	return out, err
}

// CancellationQuery is about a tool call that may be waiting for approval at any gateway.
type CancellationQuery struct {
	Account string `json:"account"`
	Key     string `json:"key"`              // the id of the call's API key
	Call    string `json:"call"`             // tells the call from the key's others
	Cancel  bool   `json:"cancel,omitempty"` // its client cancels it now; false: this only asks
	AgeMS   int64  `json:"age_ms,omitempty"` // since the call arrived; an earlier cancellation does not count
}

// Cancellation records that a tool call is cancelled, or asks whether it is.
func (c Client) Cancellation(ctx context.Context, q CancellationQuery) (cancelled bool, err error) {
	var out struct {
		Cancelled bool `json:"cancelled"`
	}
	err = c.ask(ctx, "cancellation", q, &out)
	return out.Cancelled, err
}
