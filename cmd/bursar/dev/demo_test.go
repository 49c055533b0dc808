package dev

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/bursar-dev/bursar/client"
)

func TestASlowClusterNeverFailsAStep(t *testing.T) {
	const slowFor = 1_000 // tries
	for failure, wantTries := range map[error]int{
		&client.Problem{Status: http.StatusTooManyRequests}:    slowFor,
		&client.Problem{Status: http.StatusServiceUnavailable}: slowFor,
		client.ErrUnavailable:                          slowFor,
		client.ErrOutcomeUnknown:                       slowFor,
		context.DeadlineExceeded:                       slowFor,
		&client.Problem{Status: http.StatusBadRequest}: 5,
		errors.New("no space left on device"):          5,
	} {
		synctest.Test(t, func(t *testing.T) {
			demo, tries := demoTenant{log: slog.New(slog.DiscardHandler)}, 0
			err := demo.persist(t.Context(), "a step", func() error {
				if tries++; tries < slowFor {
					return failure
				}
				return nil
			})
			if tries != wantTries || (err == nil) != (wantTries == slowFor) {
				t.Errorf("%#v: %d tries and %v, want %d tries", failure, tries, err, wantTries)
			}
		})
	}
}
