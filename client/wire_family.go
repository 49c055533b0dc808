package client

import "time"

// Kin is an entity with its budgets and how much hangs below it, as …/children and …/chain list them.
type Kin struct {
	ID        string     `json:"id"`
	Type      string     `json:"type"`
	Parent    *string    `json:"parent"`
	Name      string     `json:"name"`
	Archived  bool       `json:"archived"`
	Depth     int        `json:"depth" doc:"of the account's root: 1"`
	Children  int        `json:"children" doc:"entities directly below it, archived ones included"`
	CreatedAt *time.Time `json:"created_at,omitempty"`

	ThisMonth map[string]int64 `json:"this_month" nullable:"false" doc:"what it and everything below it have used since the month began in the account's time zone, with or without a budget"`

	Budgets []Balance `json:"budgets" nullable:"false" doc:"the balance of each of its budgets; empty: it has no budget of its own"`
}

// Found is one answer of a search.
type Found struct {
	Kind string   `json:"kind" enum:"entity,key,event" doc:"what id names"`
	ID   string   `json:"id"`
	Type string   `json:"type" doc:"of an entity"`
	Name string   `json:"name"`
	Path []string `json:"path" nullable:"false" doc:"ids of the entities above it, the account's root first"`
}
