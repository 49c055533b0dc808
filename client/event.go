package client

import (
	"crypto/rand"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/internal/modelcall/pricename"
)

// Event is what a call used. (Account, ID) makes it exactly-once. With a token of one account, Account may be empty.
type Event struct {
	ID          string            `json:"id"`
	Account     string            `json:"account,omitempty"`
	Entities    []string          `json:"entities,omitempty"`
	Key         string            `json:"key,omitempty"`
	Usage       Usage             `json:"usage"`
	Model       string            `json:"model,omitempty"`
	ServiceTier string            `json:"service_tier,omitempty"` // of the model: "batch", "flex" or "priority"; empty: standard
	Basis       string            `json:"basis,omitempty"`        // how Usage is known: BasisTold, BasisCounted or BasisHeld; empty: told
	Member      string            `json:"member,omitempty"`
	Subjects    Subjects          `json:"subjects,omitempty"`
	At          time.Time         `json:"at,omitempty,omitzero"`
	Reservation string            `json:"reservation,omitempty"` // that this event settles
	Metadata    map[string]string `json:"metadata,omitempty"`

	Conditions
	// ServedModel is the model that the provider says it ran. It is looked for after PriceAs and before
	// Model. If its price is used, the call counts under it, unless it is Model with a date.
	ServedModel   string        `json:"served_model,omitempty"`
	Parts         []Part        `json:"parts,omitempty"`          // billed on top of Usage
	CostStated    bool          `json:"cost_stated,omitempty"`    // the usd in Usage is what the provider says the whole call cost
	Uncertain     []string      `json:"uncertain,omitempty"`      // why the cost may be wrong, as "usage.foo"
	ProviderUsage ProviderUsage `json:"provider_usage,omitempty"` // kept only in a line that is uncertain

	// RawUsage is a provider's or a framework's usage object, which the node reads as the gateway does. It may have only
	// numbers and labels; Reservation.CommitUsage makes it so. An amount in Usage wins over one that is read.
	RawUsage map[string]any `json:"raw_usage,omitempty"`
}

// IngestRequest is the body of POST /v1/ingest: 1 to 1,000 events, at most 1 MiB.
type IngestRequest struct {
	Events []Event `json:"events"`
}

// The durabilities of an IngestResponse.
const (
	DurabilityQuorum = "quorum" // on the disks of a majority
	DurabilityNode   = "node"   // on one node's disk; it will be replicated
)

// IngestResponse says what became of the events.
type IngestResponse struct {
	Accepted   int         `json:"accepted"`
	Duplicates int         `json:"duplicates"` // had been recorded before; not counted again
	Rejected   []Rejection `json:"rejected"`
	Durability string      `json:"durability"`

	Warnings []EventWarning `json:"warnings,omitempty"`
}

// EventWarning is about an event that was recorded. Its code is WarningEntityForeign.
type EventWarning struct {
	ID     string `json:"id"`
	Code   string `json:"code"`
	Entity string `json:"entity"`
}

// Rejection is one event that was not recorded, and never will be as it is.
type Rejection struct {
	Index  int    `json:"index"` // in the request, or in the events of Client.Ingest
	ID     string `json:"id"`
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

// Limits of what a check, a quote or an event says about its bill.
const (
	MaxParts             = 32                 // of one call; a check may have as many alternatives
	MaxPriceNames        = pricename.MaxNames // of one PriceAs
	MaxConditionBytes    = 64                 // of a speed, a region, a size or a quality
	MaxUncertain         = 16                 // reasons of one event
	MaxProviderUsage     = 64                 // numbers of one event
	MaxProviderNameBytes = 128                // of a reason, and of the name of such a number
	MaxNumberBytes       = 32                 // of such a number as text
)

// Conditions are what chooses a price besides the model and the service tier. All are optional.
type Conditions struct {
	// PriceAs has names to look for in the price book, in order, before the model's own.
	// Policies do not judge them.
	PriceAs     []string `json:"price_as,omitempty"`
	Speed       string   `json:"speed,omitempty"`        // as "fast"
	Region      string   `json:"region,omitempty"`       // as "us"
	Size        string   `json:"size,omitempty"`         // of an image, as "1024x1024"
	Quality     string   `json:"quality,omitempty"`      // of an image, as "hd"
	PriceFactor string   `json:"price_factor,omitempty"` // a decimal that multiplies every price, as "0.85"
}

// Part is usage that is priced by itself: that of an advisor, a fallback or a hosted tool. It comes on
// top of the call's own usage, and takes nothing from the call but an empty Model.
type Part struct {
	Model       string `json:"model,omitempty"`
	ServiceTier string `json:"service_tier,omitempty"`
	Conditions
	Usage Usage `json:"usage,omitempty"`
}

// ProviderUsage has the numbers of a provider's usage object by their paths, as
// "prompt_tokens_details.cached_tokens".
type ProviderUsage map[string]json.Number

func cloneParts(parts []Part) []Part {
	parts = slices.Clone(parts)
	for i := range parts {
		parts[i].PriceAs, parts[i].Usage = slices.Clone(parts[i].PriceAs), maps.Clone(parts[i].Usage)
	}
	return parts
}

func (c *Conditions) empty() bool { return len(c.PriceAs) == 0 && c.plain() }

// plain reports whether the conditions have nothing but names.
func (c *Conditions) plain() bool {
	return c.Speed == "" && c.Region == "" && c.Size == "" && c.Quality == "" && c.PriceFactor == ""
}

// NewEventID returns an id for an Event. It is a ULID: 48 bits of time and 80 random bits. So ids
// of different processes do not collide, and they sort by time.
func NewEventID() string {
	// MustNew panics if the source of randomness fails, which crypto/rand does not, or after the
	// year 10889.
	return ulid.MustNew(ulid.Timestamp(time.Now()), rand.Reader).String()
}
