package ctl

import (
	"context"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// dimension is what usage is grouped by.
type dimension string

// plainDimensions are those without an argument. Any other word is an entity type.
var plainDimensions = []string{"entity", "entity_type", "key", "member", "spender", "provider", "priced_feature", "model", "metric", "capability", "cause"}

const anyEntityType = "TYPE"

// String returns the form of a dimension, which kong looks for in the flag's enum.
func (d dimension) String() string {
	switch {
	case strings.HasPrefix(string(d), "subject:"):
		return "subject:NAME"
	case strings.HasPrefix(string(d), "metadata:"):
		return "metadata:KEY"
	case d == "", slices.Contains(plainDimensions, string(d)):
		return string(d)
	}
	return anyEntityType
}

// readLevel rewrites --by in the API's words: team is entity, with the entity type team.
func (c *usageCmd) readLevel() error {
	for i, by := range c.By {
		if by == "metric" {
			c.By[i] = "capability"
		}
		if by.String() != anyEntityType {
			continue
		}
		if c.EntityType != "" && c.EntityType != string(by) {
			return message.New("Usage can be grouped by only one entity type, but you gave both %q and %q. Leave one out.", string(by), c.EntityType)
		}
		c.level = string(by)
		c.EntityType = c.level
		c.By[i] = "entity"
	}
	return nil
}

// checkLevel refuses a mistyped --by, which would otherwise give an empty table.
func (c *usageCmd) checkLevel(ctx context.Context, s *cli.Conn) error {
	if c.level == "" {
		return nil
	}
	types, err := client.Collect(s.EntityTypes(ctx))
	if err != nil {
		return message.New("Bursar could not check whether --by %q is an entity type: %w", c.level, err)
	}
	ids := cli.Mapped(types, func(t client.EntityType) string { return t.ID })
	if slices.Contains(ids, c.level) {
		return nil
	}
	const unknown = "Usage cannot be grouped by %[3]q. Give --by one of %[1]s, subject:NAME, metadata:KEY, or an entity type (%[2]s)."
	return cli.UsageError{Err: message.New(unknown, strings.Join(plainDimensions, ", "), strings.Join(ids, ", "), c.level)}
}
