package fsm

import "strings"

// This is the vocabulary of usage queries. Package report answers them.

// Dimension is what usage can be grouped by.
type Dimension string

// The dimensions of a usage query. Only one of ByEntity, ByEntityType, ByMember and BySubject can be used
// at a time. ByModel and ByCapability go with each of them.
const (
	ByEntity     Dimension = "entity"
	ByEntityType Dimension = "entity_type"
	ByKey        Dimension = "key" // an entity whose type is TypeKey
	ByMember     Dimension = "member"
	ByModel      Dimension = "model"
	ByCapability Dimension = "capability"
)

const bySubjectPrefix = "subject:"

// BySubject is the dimension of the values of one subject.
func BySubject(name string) Dimension { return Dimension(bySubjectPrefix + name) }

// Subject returns the name that was given to BySubject. ok is false for every other dimension.
func (d Dimension) Subject() (name string, ok bool) {
	return strings.CutPrefix(string(d), bySubjectPrefix)
}

// UsageQuery asks for sums of an account's ledger lines. Zero fields match all.
type UsageQuery struct {
	Bucket     Bucket
	From, To   int64 // buckets that begin in [From, To), Unix milliseconds
	GroupBy    []Dimension
	Entity     string // only events with this entity in their chain; grouped by entity: only the entity and what is below it now
	EntityType string // grouped by entity: only entities of this type
	Member     string
	Subject    string // name:value
	Model      string
	Capability string
	After      string // next of the page before
	Limit      int    // at most MaxPage; the page ends after the group that reaches it
}

// UsageRow is one group in one bucket. The fields that the query did not group by are empty.
type UsageRow struct {
	Bucket     int64 // its start, Unix milliseconds
	Entity     string
	EntityType string
	Key        string
	Member     string
	Subject    string // its value
	Metadata   string // the value of the key
	Model      string
	Capability string
	Usage      []Quantity // ascending by capability
	Events     int64
}
