package ctl

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/message"
)

// parseGroupRole reads GROUP=ROLE=ENTITY, GROUP=ROLE@ENTITY, or GROUP=ROLE for a role at the account. A group's name may
// have either sign, and an entity's id may have an @, so the first form yields only where the roles speak against it.
func parseGroupRole(text, account string) (client.GroupRole, error) {
	head, last, _ := cutLast(text, "=")
	role, entity, hasEntity := strings.Cut(last, "@")
	if !hasEntity {
		entity = account
	}
	x := client.GroupRole{Group: head, Role: role, Entity: entity}
	group, middle, hasMiddle := cutLast(head, "=")
	endsWithRoleAt := hasEntity && isBuiltInRole(role) && !isBuiltInRole(middle)
	if hasMiddle && !endsWithRoleAt {
		x = client.GroupRole{Group: group, Role: middle, Entity: last}
	}
	if x.Group == "" || x.Role == "" {
		return x, cli.UsageError{Err: message.New("--group %q must name a group, a role and where it applies, such as eng=project_admin@chatbot.", text)}
	}
	return x, nil
}

func parseGroupRoles(texts []string, account string, moveKeys bool) ([]client.GroupRole, error) {
	all := []client.GroupRole{}
	for _, text := range texts {
		x, err := parseGroupRole(text, account)
		if err != nil {
			return nil, err
		}
		x.MoveKeys = moveKeys
		all = append(all, x)
	}
	return all, nil
}

func isBuiltInRole(id string) bool {
	return slices.ContainsFunc(people.Builtin, func(r *people.Role) bool { return r.ID == id })
}

func cutLast(s, sep string) (before, after string, found bool) {
	i := strings.LastIndex(s, sep)
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+len(sep):], true
}
