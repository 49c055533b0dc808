package client_test

import (
	"encoding/json"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
)

func TestAFixedPriceIsChargedBesideAProvidersUsage(t *testing.T) {
	var cases []struct {
		Name, Model            string
		Reserved, Grown, Usage client.Usage
		Reports                []struct {
			Usage any
			Fixed client.FixedUsage
		}
	}
	text, err := os.ReadFile("testdata/fixed_price.json")
	if err = errors.Join(err, json.Unmarshal(text, &cases)); err != nil {
		t.Fatal(err)
	}
	_, nodes := newFakeCluster(t, 1)
	c := newClient(t, nodes, nil)
	for _, tc := range cases {
		r, err := c.Reserve(t.Context(), client.CheckRequest{Key: "k", Model: tc.Model, Usage: tc.Reserved}, time.Minute)
		if err != nil {
			t.Fatalf("%s: %v", tc.Name, err)
		}
		r.Decision().Derived = map[string]int{"credits": 0}
		if tc.Grown != nil {
			err = r.Grow(t.Context(), time.Minute, tc.Grown)
		}
		var reports []any
		for _, report := range tc.Reports {
			reports = append(reports, report.Usage, report.Fixed)
		}
		if err = errors.Join(err, r.CommitUsage(t.Context(), reports...)); err != nil {
			t.Fatalf("%s: %v", tc.Name, err)
		}
		e := r.Event(nil)
		if e.RawUsage != nil { // the node adds these
			delete(tc.Usage, "requests")
			delete(tc.Usage, "input_tokens")
			delete(tc.Usage, "output_tokens")
		}
		if e.RawUsage["credits"] != nil || e.RawUsage["points"] != nil {
			t.Errorf("%s: a stated amount is left in %v", tc.Name, e.RawUsage)
		}
		if diff := cmp.Diff(tc.Usage, e.Usage); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tc.Name, diff)
		}
	}
}
