package ledger

import "github.com/bursar-dev/bursar/fsm/schema"

// The dimensions of a usage query. Only one of ByEntity, ByEntityType, ByMember and BySubject can be used
// at a time. ByModel and ByCapability go with each of them.
const (
	ByEntity     schema.Dimension = "entity"
	ByEntityType schema.Dimension = "entity_type"
	ByKey        schema.Dimension = "key" // an entity whose type is TypeKey
	ByMember     schema.Dimension = "member"
	ByModel      schema.Dimension = "model"
	ByCapability schema.Dimension = "capability"
)

// The dimensions that have no place in statements.
const (
	ByProvider schema.Dimension = "provider"       // MetadataProvider
	BySpender  schema.Dimension = "spender"        // the member, or else the key
	ByFeature  schema.Dimension = "priced_feature" // see Event.FeatureGroup
)

// UsageQuery asks for sums of an account's ledger lines. Zero fields match all.
type UsageQuery struct {
	Bucket     schema.Bucket
	From, To   int64 // buckets that begin in [From, To), Unix milliseconds
	GroupBy    []schema.Dimension
	Provider   string     // only with ByProvider
	Spender    OneSpender // only with BySpender
	Feature    string     // only with ByFeature
	Entity     string     // only events with this entity in their chain; grouped by entity: only the entity and what was below it
	Only       []string   // grouped by entity or key: only these, ascending; nil: all
	EntityType string     // grouped by entity: only entities of this type
	Member     string
	Subject    string // name:value
	Model      string
	Capability string
	After      string // next of the page before
	Limit      int    // at most MaxPage; the page ends after the group that reaches it
}

// OneSpender names a group of BySpender: a member, or a key.
type OneSpender struct {
	ID    string
	IsKey bool
}

// UsageRow is one group in one bucket. The fields that the query did not group by are empty.
type UsageRow struct {
	Bucket     int64 // its start, Unix milliseconds
	Entity     string
	EntityType string
	Key        string
	Member     string
	Subject    string // its value
	Metadata   string // the value of the key, or the group of ByFeature
	Provider   string
	Model      string
	Capability string
	Usage      []schema.Quantity // ascending by capability
	Events     int64
}
