package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/bursar-dev/bursar/bench/company"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/durable"
)

// The user's own code acts as the backend of the demo's vendor.

const (
	// devBackendFile holds the id and the secret of the backend's token, which Bursar itself shows only once.
	devBackendFile = "backend-token"

	// The plan of the first programs is small, so that their fourth call is refused.
	trialPlan    = "trial"
	trialCredits = 3
	creditUnits  = 100 // the demo's credits have two decimals
)

// ensureBackend returns a backend token of the vendor, and creates the trial plan if it is missing. It returns the token
// of an earlier start, unless that token was revoked.
func (c *Cmd) ensureBackend(ctx context.Context, root *client.Admin) (string, error) {
	if err := ensureTrialPlan(ctx, root); err != nil {
		return "", fmt.Errorf("creating the plan %s: %w", trialPlan, err)
	}
	path := filepath.Join(c.DataDir, devBackendFile)
	kept, _ := os.ReadFile(path) // without the file, no token matches
	id, secret, _ := strings.Cut(strings.TrimSpace(string(kept)), " ")
	for token, err := range root.Tokens(ctx) {
		if err != nil {
			return "", err
		}
		if token.ID == id {
			return secret, nil
		}
	}
	token, err := root.CreateToken(ctx, client.Token{Name: "your code", Role: "backend", Account: new(company.DemoVendor)})
	if err != nil {
		return "", fmt.Errorf("creating the backend's token: %w", err)
	}
	return token.Token, durable.WritePrivate(path, []byte(token.ID+" "+token.Token+"\n"))
}

func ensureTrialPlan(ctx context.Context, root *client.Admin) error {
	_, err := root.Policy(ctx, company.DemoVendor, trialPlan)
	if !errors.Is(err, client.ErrNotFound) {
		return err
	}
	allowance := client.PlanAllowance{
		Capability: company.Credits,
		Amount:     trialCredits * creditUnits,
		Cadence:    client.Cadence{Every: "month"},
		Price:      "0",
	}
	_, err = root.PutPolicy(ctx, company.DemoVendor, client.Policy{ID: trialPlan, Name: "Trial", Allowance: &allowance})
	return err
}
