package client

import (
	"context"
	"net/http"
)

// MemberImport is the body of POST …/member-imports. It has a file or a list.
type MemberImport struct {
	File          string      `json:"file,omitempty" doc:"a spreadsheet in base64: CSV or an .xlsx workbook with the columns email, name, team and role, of at most 10,000 rows"`
	Members       []MemberRow `json:"members,omitempty" nullable:"false" maxItems:"10000" doc:"in place of a file"`
	DryRun        bool        `json:"dry_run,omitempty" doc:"say what would change, and write nothing"`
	RemoveMissing bool        `json:"remove_missing,omitempty" doc:"remove those who are not listed, if they have no role but member and SCIM does not manage them"`
	Reinvite      bool        `json:"reinvite,omitempty" doc:"give a new link to those who are listed and have not accepted their invitation"`
}

// MemberRow is a person as a spreadsheet lists them. An empty field changes nothing.
type MemberRow struct {
	Email string `json:"email"`
	Name  string `json:"name,omitempty" doc:"of a new person; members choose their own"`
	Team  string `json:"team,omitempty" doc:"the id or name of a team or a project; a new team is created"`
	Role  string `json:"role,omitempty" doc:"the id or name of their role in that team, or of a role above it. Default for a new person: member"`
}

// ImportedMembers says what an import has done, or would do.
type ImportedMembers struct {
	Items          []ImportedMember `json:"items" nullable:"false" doc:"in the order of the rows, and then those who are missing"`
	NewTeams       []string         `json:"new_teams" nullable:"false" doc:"their names"`
	IgnoredColumns []string         `json:"ignored_columns" nullable:"false"`
	Notes          []string         `json:"notes" nullable:"false" doc:"such as rows that were skipped, or mail that is still being sent"`

	Columns      []string `json:"columns,omitempty" nullable:"false" doc:"the columns that were read, such as: Login as email"`
	AccountRoles []string `json:"account_roles,omitempty" nullable:"false" doc:"the roles that are given in the whole account, such as: owner for ada@example.com"`
	CostCenters  []string `json:"cost_centers,omitempty" nullable:"false" doc:"those that teams without one get from the file, such as: 4100 for Web"`
}

// ImportedMember is what becomes of one person.
type ImportedMember struct {
	Line   int    `json:"line,omitempty" doc:"in the file, or the position in the list, from 1; absent: they are not listed"`
	Email  string `json:"email"`
	Name   string `json:"name,omitempty"`
	Action string `json:"action" enum:"invited,moved,changed,unchanged,missing,removed,failed" doc:"changed: only their role. failed: the write failed after all rows were checked; repeat the import"`
	From   string `json:"from,omitempty" doc:"the name of the team that they leave"`
	Team   string `json:"team,omitempty" doc:"the name of their team"`
	Role   string `json:"role,omitempty" doc:"the role that they get"`
	Note   string `json:"note,omitempty"`

	Invitation *Invitation `json:"invitation,omitempty" doc:"a new one"`
}

// ImportMembers invites and moves people, so that the account matches a spreadsheet. Each row needs the permissions of
// its single request. If a row is wrong, nothing is written. An import that was interrupted can be repeated.
func (a *Admin) ImportMembers(ctx context.Context, account string, x MemberImport) (ImportedMembers, error) {
	again := once // a second response would lack the invitations' links
	if x.DryRun {
		again = repeatable
	}
	return write[ImportedMembers](ctx, a, http.MethodPost, accountPath(account)+"/member-imports", again, x)
}
