package message

import (
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/amount"
)

// Kind says what a Part stands for. Nodes send it to each other.
type Kind uint8

// The kinds of parts.
const (
	KindWords Kind = iota
	KindAccount
	KindEntity
	KindMember
	KindBudget
	KindPolicy
	KindRole
	KindToken
	KindMetric // also of an amount
	KindTime
)

// typed is an argument that may read differently for each reader.
type typed interface {
	part() Part
	value() any
}

// The objects of a message, by id. The reader gets a name in quotes, if they may see it. All but Account belong to the
// account of the request.
type (
	// Account reads "Acme".
	Account string
	// Entity is a team, a customer, a key or any other part of the tree, and reads "Platform".
	Entity string
	// Policy reads "Lockdown".
	Policy string
	// Role reads "Key manager".
	Role string
	// Token is an access token, and reads "deploy".
	Token string
	// Member is a member or a person, and reads without quotes: Ada Ito.
	Member string
	// Budget reads with its noun: the monthly dollar budget of "Platform".
	Budget string
)

func object(kind Kind, noun, id string) Part {
	return Part{Kind: kind, ID: id, Words: noun + strconv.Quote(id)}
}

func (id Account) part() Part { return object(KindAccount, "", string(id)) }
func (id Entity) part() Part  { return object(KindEntity, "", string(id)) }
func (id Policy) part() Part  { return object(KindPolicy, "", string(id)) }
func (id Role) part() Part    { return object(KindRole, "", string(id)) }
func (id Token) part() Part   { return object(KindToken, "", string(id)) }
func (id Member) part() Part  { return object(KindMember, "the member ", string(id)) }
func (id Budget) part() Part  { return object(KindBudget, "the budget ", string(id)) }

func (id Account) value() any { return string(id) }
func (id Entity) value() any  { return string(id) }
func (id Policy) value() any  { return string(id) }
func (id Role) value() any    { return string(id) }
func (id Token) value() any   { return string(id) }
func (id Member) value() any  { return string(id) }
func (id Budget) value() any  { return string(id) }

// Metric is what a budget counts, and reads as a plural: dollars, or input tokens.
type Metric string

func (m Metric) String() string {
	if m == "usd" {
		return "dollars"
	}
	return strings.ReplaceAll(string(m), "_", " ")
}

func (m Metric) part() Part { return Part{Kind: KindMetric, ID: string(m), Words: m.String()} }
func (m Metric) value() any { return string(m) }

// Amount reads $1,250.50, or 1,200 input tokens.
type Amount struct {
	Metric string
	// N counts the smallest unit, which is 10^-Decimals of the metric.
	N        int64
	Decimals int
}

func (a Amount) String() string { return amount.Words(a.Metric, a.N, a.Decimals) }
func (a Amount) part() Part     { return Part{Kind: KindMetric, ID: a.Metric, Words: a.String()} }
func (a Amount) value() any     { return a.String() }

// Time is a moment in Unix milliseconds, and reads in the account's zone: 5 January 2027, 14:30 JST.
type Time int64

// In writes the time in a zone. Seconds are shown only if there are any.
func (t Time) In(zone *time.Location) string {
	at := time.UnixMilli(int64(t)).In(zone)
	if at.Second() != 0 {
		return at.Format("2 January 2006, 15:04:05 MST")
	}
	return at.Format("2 January 2006, 15:04 MST")
}

func (t Time) String() string { return t.In(time.UTC) }
func (t Time) part() Part     { return Part{Kind: KindTime, Time: int64(t), Words: t.String()} }
func (t Time) value() any     { return int64(t) }

// Month is a month as 2026-11, and reads November 2026.
type Month string

func (m Month) String() string {
	at, err := time.Parse("2006-01", string(m))
	if err != nil {
		return strconv.Quote(string(m))
	}
	return at.Format("January 2006")
}

func (m Month) part() Part { return Part{Words: m.String()} }
func (m Month) value() any { return string(m) }
