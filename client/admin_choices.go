package client

// Choices is what the caller may choose in a form.
type Choices struct {
	Roles      []RoleChoice `json:"roles,omitempty" nullable:"false" doc:"those that the caller may give somewhere"`
	Groupings  []Grouping   `json:"groupings,omitempty" nullable:"false" doc:"those by which the caller may rank usage"`
	MaxKeyDays int          `json:"max_key_days,omitempty" doc:"the longest life of the new key's secret; absent: no limit"`
}

// RoleChoice says where a role can be given.
type RoleChoice struct {
	Role   string   `json:"role"`
	Types  []string `json:"types" nullable:"false" doc:"of the entities at which it can be given"`
	Entity string   `json:"entity,omitempty" doc:"the likely one: the caller's own place, or the only one"`
}

// Grouping is a way to divide usage.
type Grouping struct {
	By         string `json:"by" doc:"a value of group_by"`
	EntityType string `json:"entity_type,omitempty" doc:"with by entity"`
}
