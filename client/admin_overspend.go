package client

import (
	"context"
	"net/url"
	"time"
)

// Overspend says by how much a budget's calls have exceeded their reservations in its current period, and by how much
// its limit was passed. Amounts are in the budget's capability.
type Overspend struct {
	Capability  string           `json:"capability"`
	PeriodStart time.Time        `json:"period_start"`
	Passed      int64            `json:"passed" doc:"used beyond the limit"`
	Causes      []OverspendCause `json:"causes" nullable:"false" doc:"the most expensive first"`
	Complete    bool             `json:"complete" doc:"false: the period has too many lines, and only the latest were read"`
}

// OverspendCause has the calls that have cost more than was reserved for one reason.
type OverspendCause struct {
	Cause   string `json:"cause" enum:"input,output,tools,price,unreserved,other" doc:"input, output, tools, price: what a gateway's call had reserved too little for. unreserved: usage without a reservation. other: the limit was lowered, another call's overrun had taken the money, or your own code settled more than it reserved"`
	Calls   int64  `json:"calls"`
	Overrun int64  `json:"overrun" doc:"beyond the reservations of a gateway's calls; measured for budgets of usd and tokens"`
	Passed  int64  `json:"passed" doc:"charged beyond the limit"`
}

// Overspend returns a budget's overspend in its current period.
func (a *Admin) Overspend(ctx context.Context, account, assignment string) (Overspend, error) {
	return get[Overspend](ctx, a, accountPath(account)+"/assignments/"+url.PathEscape(assignment)+"/overspend")
}
