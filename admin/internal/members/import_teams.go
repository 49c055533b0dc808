package members

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// FirstProject is the project that the setup creates, for members who have no team.
const FirstProject = api.FirstProject

// Bounds of the teams that one import creates.
const (
	maxNewTeams    = 1_000
	maxTeamIDBytes = 48
)

// teamIndex finds the teams that a spreadsheet names, among those whose members the caller may read.
type teamIndex struct {
	account string
	byName  map[string][]*schema.Entity // by id and by name; see teamKey
	hidden  map[string]bool             // the same of the others, which must not get a namesake
	usual   *schema.Entity              // of a new person without a team; may be nil
	parent  string                      // of new teams; empty: the caller may create none
	created []schema.Entity
}

func (h *Handlers) teamIndexOf(ctx context.Context, account string) (*teamIndex, error) {
	x := &teamIndex{account: account, byName: map[string][]*schema.Entity{}, hidden: map[string]bool{}}
	for after, more := "", true; more; more = after != "" {
		page, next, err := h.Machine().ListEntities(account, after, api.PageMax)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		after = next
		h.Machine().View(func(v *fsm.View) {
			may := api.Sees(ctx, v, account, "member:read")
			for _, e := range page {
				if !slices.Contains([]string{people.TypeTeam, people.TierProject, people.TierOrg}, e.Type) {
					continue
				}
				if may == nil || may(e.ID) {
					x.add(&e)
				} else {
					x.hidden[teamKey(e.ID)], x.hidden[teamKey(e.Name)] = true, true
				}
			}
		})
	}
	h.Machine().View(func(v *fsm.View) {
		x.parent = onlyPlace(ctx, v, account, "entity:write")
		usual := onlyPlace(ctx, v, account, "member:write")
		if usual == account {
			usual = FirstProject
		}
		x.usual = v.Entity(account, usual)
	})
	if h.AllowBelow(ctx, account, "entity:write", x.parent) != nil {
		x.parent = ""
	}
	return x, nil
}

// onlyPlace returns the account if the caller has a permission there, else the one place at which they have it, else "".
func onlyPlace(ctx context.Context, v *fsm.View, account string, needs people.Permission) string {
	if api.Sees(ctx, v, account, needs) == nil {
		return account
	}
	if places := people.Of(v).Places(v, api.Caller(ctx).In(account), needs); len(places) == 1 {
		return places[0]
	}
	return ""
}

// teamKey is the same for the spellings of a name that differ only by a slip, which must not create a second team.
func teamKey(name string) string {
	return strings.TrimRight(strings.ToLower(norm.NFKC.String(tidy(name))), ".")
}

func (x *teamIndex) add(e *schema.Entity) {
	for _, name := range slices.Compact([]string{teamKey(e.ID), teamKey(e.Name)}) {
		if name != "" {
			x.byName[name] = append(x.byName[name], e)
		}
	}
}

// find returns the team that a cell names, which it plans to create if need be.
func (x *teamIndex) find(v *fsm.View, cell string) (*schema.Entity, error) {
	all := x.byName[teamKey(cell)]
	active := slices.DeleteFunc(slices.Clone(all), func(e *schema.Entity) bool { return e.Archived })
	if i := slices.IndexFunc(active, func(e *schema.Entity) bool { return e.ID == cell }); i >= 0 {
		return active[i], nil
	}
	switch {
	case len(active) == 1:
		return active[0], nil
	case len(active) > 1:
		return nil, message.New("Several teams are named %q. Write the ID of the one you mean, such as %s or %s.", cell, active[0].ID, active[1].ID)
	case len(all) > 0:
		return nil, message.New("The team %q is archived. Restore it, or choose another team.", cell)
	}
	return x.create(v, cell)
}

// placeholders are what spreadsheets have in place of a missing value.
var placeholders = []string{"", "-", "–", "—", "?", "n/a", "null", "none", "0"}

func (x *teamIndex) create(v *fsm.View, name string) (*schema.Entity, error) {
	var faults schema.Faults
	faults.Name("team", "team's name", name)
	switch {
	case faults.Err() != nil:
		return nil, faults.Err()
	case slices.Contains(placeholders, teamKey(name)):
		return nil, message.New("The cell %q is not a team's name. To leave the team unchanged, leave the cell empty.", name)
	case x.parent == "", x.hidden[teamKey(name)]:
		return nil, message.New("You do not manage a team named %q, and this import cannot create one with that name. Choose a team that you manage, or ask an owner.", name)
	case len(x.created) == maxNewTeams:
		return nil, message.New("The team %q is new, and one import can create at most %d teams. Split the file.", name, maxNewTeams)
	}
	e := schema.Entity{Account: x.account, ID: teamID(name), Type: people.TypeTeam, Parent: x.parent, Name: name}
	for n := 2; v.Entity(x.account, e.ID) != nil || x.byName[e.ID] != nil; n++ {
		e.ID = fmt.Sprint(teamID(name), "-", n)
	}
	x.created = append(x.created, e)
	x.add(&e)
	return &e, nil
}

// teamID makes an id of a name: "Données & IA" gives donnees-ia.
func teamID(name string) string {
	plain := strings.Map(func(r rune) rune {
		switch {
		case unicode.Is(unicode.Mn, r):
			return -1
		case r < unicode.MaxASCII && unicode.In(r, unicode.Letter, unicode.Digit):
			return unicode.ToLower(r)
		}
		return ' '
	}, norm.NFD.String(name))
	return cmp.Or(strings.Join(strings.Fields(plain[:min(len(plain), maxTeamIDBytes)]), "-"), "team")
}
