package people

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Role allows actions at entities of one type.
type Role struct {
	Account     string       `msgpack:"a"` // empty: built in
	ID          string       `msgpack:"i"`
	Name        string       `msgpack:"n"`
	Tier        string       `msgpack:"t"` // entity type
	Permissions []Permission `msgpack:"p"`
	CreatedAt   int64        `msgpack:"c"`
	UpdatedAt   int64        `msgpack:"u"`
}

// The built-in roles.
const (
	Owner        = "owner"
	Auditor      = "auditor"
	OrgAdmin     = "org_admin"
	ProjectAdmin = "project_admin"
	Ordinary     = "member"
	Finance      = "finance"
	TeamLead     = "team_lead"
	Support      = "support"
	Bookkeeper   = "bookkeeper"
)

// builtInLater has the old rule under which a role is not built in. An account may have had a custom role of that id
// then, so such a role yields to a custom one.
var builtInLater = map[string]replay.Rule{
	Finance:    replay.NoFinanceRole,
	TeamLead:   replay.NoTeamLeadRole,
	Support:    replay.NoSupportRole,
	Bookkeeper: replay.NoBookkeeperRole,
}

// The tiers that every account has. Each custom role adds its own.
const (
	TierAccount = schema.TypeAccount
	TierOrg     = "org"
	TierProject = "project"
)

// TypeTeam is no tier, so the admins above a team also manage what is inside it. The built-in roles team_lead,
// project_admin and member are held at a team all the same.
const TypeTeam = "team"

// Builtin lists the built-in roles.
var Builtin = []*Role{
	{ID: Owner, Name: "Owner", Tier: TierAccount, Permissions: Permissions},
	{ID: Auditor, Name: "Auditor", Tier: TierAccount, Permissions: reads()},
	{ID: OrgAdmin, Name: "Org admin", Tier: TierOrg, Permissions: []Permission{
		"entity:read", "entity:write", "assignment:read", "assignment:write", CreditGrant, "member:read", "member:write", "role:read",
		"ledger:read", UsageRead, "statement:read", "alert:read", "alert:write", "request:read", "request:write", RequestApprove,
	}},
	{ID: ProjectAdmin, Name: "Project admin", Tier: TierProject, Permissions: []Permission{
		"entity:read", "entity:write", "assignment:read", "assignment:write", CreditGrant, "key:read", "key:write", "policy:read", "policy:write",
		"member:read", "member:write", "role:read", "ledger:read", UsageRead, "alert:read", "alert:write", "request:read", "request:write", KeyOwn, RequestApprove,
	}},
	{ID: Ordinary, Name: "Member", Tier: TierProject, Permissions: []Permission{"request:write", KeyOwn}},
	{ID: Finance, Name: "Finance", Tier: TierAccount, Permissions: ofFinance},
	{ID: TeamLead, Name: "Team lead", Tier: TypeTeam, Permissions: []Permission{
		"entity:read", "assignment:read", "key:read", "member:read", "member:write", "role:read", "ledger:read", UsageRead, "alert:read",
		"request:read", "request:write", KeyOwn, RequestApprove,
	}},
	{ID: Support, Name: "Support", Tier: TierAccount, Permissions: []Permission{
		"entity:read", "assignment:read", "policy:read", "ledger:read", UsageRead, "alert:read", CreditGrant,
	}},
	{ID: Bookkeeper, Name: "Finance with bookkeeping", Tier: TierAccount, Permissions: append(slices.Clone(ofFinance), LedgerBook)},
}

var ofFinance = []Permission{
	"entity:read", "assignment:read", "ledger:read", UsageRead, "statement:read", "statement:write", StatementFinalize,
}

func reads() []Permission {
	return slices.DeleteFunc(slices.Clone(Permissions), func(p Permission) bool { return !p.Reads() })
}

// Role returns a role of an account, or nil. A custom role goes before the built-in one of its
// id, so that an upgrade changes nobody's permissions.
func (s *State) Role(account, id string) *Role {
	if own := s.in(account).roles[id]; own != nil {
		return own
	}
	if i := slices.IndexFunc(Builtin, func(r *Role) bool { return r.ID == id }); i >= 0 {
		return Builtin[i]
	}
	return nil
}

// ExistsAt reports whether a cluster of some version has the role.
func (r *Role) ExistsAt(v schema.Version) bool {
	return r.Account != "" || !v.Old(builtInLater[r.ID])
}

// Allows reports whether the role has a permission, or one that includes it. Commands are judged by this, and old
// entries were judged by the listed permissions alone.
func (r *Role) Allows(v schema.Version, p Permission) bool {
	if p == PersonErase {
		return r.Account == "" && r.ID == Owner
	}
	return p.IsAmong(r.Permissions) || slices.ContainsFunc(r.Permissions, func(has Permission) bool {
		return !v.Old(replay.PermissionsIncludeNoOthers) && has.Includes(p)
	})
}

// roleAt is Role for a command that names a role. An old entry must not find one that was built in later.
func (s *State) roleAt(v fsm.ModuleView, account, id string) *Role {
	if r := s.Role(account, id); r != nil && r.ExistsAt(v.Version()) {
		return r
	}
	return nil
}

// Roles lists the roles of an account: the built-in ones, then its own by id.
func (s *State) Roles(account string) []*Role {
	own := slices.Collect(maps.Values(s.in(account).roles))
	slices.SortFunc(own, func(a, b *Role) int { return cmp.Compare(a.ID, b.ID) })
	hidden := func(r *Role) bool { return s.in(account).roles[r.ID] != nil }
	return append(slices.DeleteFunc(slices.Clone(Builtin), hidden), own...)
}

// GivenBy lists the roles that allow an action at entities of a type.
func (s *State) GivenBy(v schema.Version, account string, p Permission, tier string) []string {
	ids := []string{}
	for _, r := range s.Roles(account) {
		if r.HeldAt(v, tier) && r.ExistsAt(v) && r.Allows(v, p) {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// HeldAt reports whether the role counts at entities of a type.
func (r *Role) HeldAt(v schema.Version, entityType string) bool {
	if entityType == r.Tier {
		return true
	}
	managesTeams := r.ID == ProjectAdmin && !v.Old(replay.ProjectAdminsOnlyAtProjects)
	isAlsoOfTeams := r.ID == Ordinary || managesTeams
	return entityType == TypeTeam && r.Account == "" && isAlsoOfTeams
}

// givenAt reports whether a command may give the role at entities of a type. Old entries gave none at a team.
func (r *Role) givenAt(v schema.Version, entityType string) bool {
	if v.Old(replay.RolesOnlyAtTheirTier) {
		return entityType == r.Tier
	}
	return r.HeldAt(v, entityType)
}

// everywhere reports whether the role holds at every tier, and not only at its own.
func (r *Role) everywhere() bool {
	return r.Account == "" && slices.Contains([]string{Owner, Auditor, Finance, Support, Bookkeeper}, r.ID)
}

// isTier reports whether roles may be held at entities of a type.
func (s *State) isTier(account, entityType string) bool {
	switch entityType {
	case TierAccount, TierOrg, TierProject:
		return true
	}
	return s.in(account).tiers[entityType] > 0
}

// keepRole files a custom role and replaces its earlier form.
func (s *State) keepRole(r *Role) {
	s.dropRole(r.Account, r.ID)
	a := s.into(r.Account)
	a.roles[r.ID] = r
	a.tiers[r.Tier]++
}

func (s *State) dropRole(account, id string) {
	a := s.into(account)
	if old := a.roles[id]; old != nil {
		delete(a.roles, id)
		if a.tiers[old.Tier]--; a.tiers[old.Tier] == 0 {
			delete(a.tiers, old.Tier)
		}
	}
}
