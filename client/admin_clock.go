package client

import (
	"context"
	"net/http"
	"time"
)

// ResetTime is the body of POST /v1/cluster/reset-time.
type ResetTime struct {
	Now time.Time `json:"now" doc:"the caller's clock; the request is refused if the node's differs by more than a minute"`
}

// ResetTime sets the cluster's time back to the clocks of its nodes, after a wrong clock has moved it
// ahead. now is the right time, as the caller knows it. It returns ErrConflict if the time is not ahead.
func (a *Admin) ResetTime(ctx context.Context, now time.Time) error {
	return a.send(ctx, http.MethodPost, "/v1/cluster/reset-time", once, ResetTime{Now: now}, nil)
}
