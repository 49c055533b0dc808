package client

import (
	"context"
	"net/http"
	"time"
)

// WriteOff describes consecutive ledger lines that were lost, and that an owner has written off.
type WriteOff struct {
	FromSeq    uint64    `json:"from_seq"`
	ThroughSeq uint64    `json:"through_seq"`
	FirstAt    time.Time `json:"first_at" doc:"the earliest time of their events"`
	LastAt     time.Time `json:"last_at" doc:"the latest time of their events"`
}

// WriteOffRequest names a lost segment.
type WriteOffRequest struct {
	Segment string `json:"segment" minLength:"1" maxLength:"512" doc:"its name, as the list of segments has it"`
	Reason  string `json:"reason" minLength:"1" doc:"how it was lost, for the audit trail"`
}

// WriteOffs returns an account's written-off lines, oldest first.
func (a *Admin) WriteOffs(ctx context.Context, account string) ([]WriteOff, error) {
	list, err := get[List[WriteOff]](ctx, a, accountPath(account)+"/ledger/write-offs")
	return list.Items, err
}

// WriteOffSegment accepts that a segment is permanently lost. It takes an owner's permissions, and fails with ErrConflict
// if a sound copy exists. Account "" is for a file of old sums or audit entries, which takes an operator of the cluster.
func (a *Admin) WriteOffSegment(ctx context.Context, account string, r WriteOffRequest) error {
	path := "/v1/cluster/write-offs"
	if account != "" {
		path = accountPath(account) + "/ledger/write-offs"
	}
	return a.send(ctx, http.MethodPost, path, repeatable, r, nil)
}
