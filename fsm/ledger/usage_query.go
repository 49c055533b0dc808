package ledger

import "github.com/bursar-dev/bursar/fsm/schema"

// These are the dimensions by which a usage query can group. A query may use only one of ByEntity, ByEntityType,
// ByMember and BySubject. ByModel and ByCapability combine with any of those four.
const (
	ByEntity     schema.Dimension = "entity"
	ByEntityType schema.Dimension = "entity_type"
	// ByKey groups usage by API key, which is an entity of the type schema.TypeKey.
	ByKey        schema.Dimension = "key"
	ByMember     schema.Dimension = "member"
	ByModel      schema.Dimension = "model"
	ByCapability schema.Dimension = "capability"
)

// ByProvider, BySpender and ByFeature can group a usage query, but not a monthly statement.
const (
	// ByProvider groups usage by the provider that an event names in its metadata.
	ByProvider schema.Dimension = "provider"
	// BySpender groups usage by member, and by API key for events without a member.
	BySpender schema.Dimension = "spender"
	// ByFeature groups usage by the priced features that an event used; see schema.Event.FeatureGroup.
	ByFeature schema.Dimension = "priced_feature"
)

// BySubject returns the dimension that groups usage by the values of the named subject (a tag, such as the end user).
func BySubject(name string) schema.Dimension { return schema.Dimension(schema.BySubjectPrefix + name) }

// UsageQuery asks for sums of an account's ledger lines. A filter field that is left zero matches all lines.
type UsageQuery struct {
	Bucket schema.Bucket
	// From and To select the hours, days or months that begin in [From, To), in Unix milliseconds.
	From, To int64
	GroupBy  []schema.Dimension
	// Provider, Spender and Feature each restrict the result to one provider, one member or key, or one set of priced
	// features. They require grouping by ByProvider, BySpender and ByFeature respectively.
	Provider string
	Spender  OneSpender
	Feature  string
	// Entity selects the events that were charged to this entity or to a descendant. A query that groups by entity then
	// returns only this entity and the entities that were below it.
	Entity string
	// Only restricts a query that groups by entity or by key to these IDs, in ascending order. Nil means all IDs.
	Only []string
	// EntityType restricts a query that groups by entity to the entities of this type.
	EntityType string
	Member     string
	// Subject selects the events with a tag, written as "name:value".
	Subject    string
	Model      string
	Capability string
	// After is the cursor that the previous page returned, or empty for the first page.
	After string
	// Limit is the number of rows on a page, at most MaxPage. A page may be longer, so that a group is not split.
	Limit int
}

// OneSpender identifies a member or an API key in a query that groups by BySpender.
type OneSpender struct {
	ID    string
	IsKey bool
}

// UsageRow is the usage of one group in one bucket of time. The fields that the query did not group by are empty.
type UsageRow struct {
	// Bucket is the start of the row's bucket of time, in Unix milliseconds.
	Bucket     int64
	Entity     string
	EntityType string
	Key        string
	Member     string
	// Subject is the value of the tag that the query grouped by, without the tag's name.
	Subject string
	// Metadata is the value of the metadata key that the query grouped by. With ByFeature, Metadata names the features.
	Metadata   string
	Provider   string
	Model      string
	Capability string
	// Usage is sorted by capability.
	Usage  []schema.Quantity
	Events int64
}
