package client

import "context"

// GatewaySettings say how gateways treat the calls of an account. It is for the gateway alone.
type GatewaySettings struct {
	Subjects       bool `json:"subjects"`        // every node takes subjects
	DetectSubjects bool `json:"detect_subjects"` // see Account.DetectSubjects

	// The account has budgets for these subjects, so they are detected beside Bursar-Subjects, too.
	LimitsEndUsers bool `json:"limits_end_users,omitempty"`
	LimitsSessions bool `json:"limits_sessions,omitempty"`
}

// GatewaySettings returns the settings of an account. A node that is too old to have any answers ErrNotFound.
// It is for the gateway alone.
func (c *Client) GatewaySettings(ctx context.Context, account string) (out GatewaySettings, err error) {
	err = c.forGateway(ctx, "settings", GatewayQuery{Account: account}, &out)
	return out, err
}

// CodeNoProvider is the code of a call that a gateway refuses because no provider has its model.
const CodeNoProvider Code = "no_provider"

// MaxRefusalDetailBytes bounds GatewayRefusal.Detail. It is for the gateway alone.
const MaxRefusalDetailBytes = 1024

// GatewayRefusal is a call that a gateway has refused by itself. It is for the gateway alone.
type GatewayRefusal struct {
	Account string `json:"account"`
	Key     string `json:"key"`  // its id
	Code    Code   `json:"code"` // CodeModelUnpriced, CodeNoProvider, or one of a guardrail
	Model   string `json:"model"`
	Detail  string `json:"detail"`

	Observed bool `json:"observed,omitempty"` // a guardrail would have refused the call, and only observes
}

// ReportRefusal adds a refusal to those that Admin.Refusals lists. It is for the gateway alone.
func (c *Client) ReportRefusal(ctx context.Context, x GatewayRefusal) error {
	return c.forGateway(ctx, "refused", x, &struct{}{})
}
