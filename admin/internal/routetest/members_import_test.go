package routetest

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
)

func (p teams) importSheet(token, csv, options string) admintest.Reply {
	return p.Call(token, "POST", "/v1/accounts/acme/member-imports", `{`+options+`"file":"`+base64.StdEncoding.EncodeToString([]byte(csv))+`"}`)
}

// wantActions imports a sheet, and compares what becomes of each person.
func (p teams) wantActions(token, csv, options, want string) client.ImportedMembers {
	p.t.Helper()
	r := p.importSheet(token, csv, options)
	result := admintest.Decoded[client.ImportedMembers](p.t, []byte(r.Body))
	var got []string
	for _, m := range result.Items {
		got = append(got, strings.TrimSuffix(m.Email, "@acme.test")+" "+m.Action)
	}
	if slices.Sort(got); strings.Join(got, ", ") != want {
		p.t.Errorf("got %s, want %s", r.Body, want)
	}
	return result
}

// roster has each member's team and roles.
func (p teams) roster() (all []string) {
	for _, m := range admintest.Decoded[client.List[client.Member]](p.t, []byte(p.Must("GET", "/v1/accounts/acme/members?limit=1000", "").Body)).Items {
		line := m.Name + " in " + m.Team + ":"
		for _, r := range m.Roles {
			line += " " + r.Role + "=" + r.Entity
		}
		all = append(all, line)
	}
	return slices.Sorted(slices.Values(all))
}

func (p teams) wantNoWrite(what string, do func()) {
	p.t.Helper()
	before, _ := p.Machine.Applied()
	do()
	if after, _ := p.Machine.Applied(); after != before {
		p.t.Errorf("%s has written %d entries", what, after-before)
	}
}

func TestNextMonthsSheetChangesOnlyTheDifferences(t *testing.T) {
	p := newTeams(t)
	ownKey(p.Plane, "mem_test", "laptop", "web")
	const may = "Staff\nFirst name;Last name;Work email;Department;Role;Floor\n;;ADA@acme.test;;;7\nBo;Li;bo@acme.test;Données & IA;Team lead;7\n\n" +
		"Cy;;Cy <cy@acme.test>;données  & ｉａ.;;8\nDi;;di@acme.test;APP;finance;\nEd;;ed@acme.test;app;team_lead\nTotal;5\n"
	const invited = "ada unchanged, bo invited, cy invited, di invited, ed invited"
	p.wantNoWrite("a dry run", func() {
		got := p.wantActions(p.Root, may, `"dry_run":true,`, invited)
		if fmt.Sprint(got.NewTeams, got.IgnoredColumns, got.Items[1].Invitation) != "[Données & IA] [Floor] <nil>" {
			t.Errorf("the preview is %+v", got)
		}
	})
	first := p.wantActions(p.Root, may, "", invited).Items[1].Invitation.Link
	p.wantNoWrite("a repeated import", func() { p.wantActions(p.Root, may, "", strings.ReplaceAll(invited, "invited", "unchanged")) })
	if second := p.wantActions(p.Root, may, `"reinvite":true,`, invited).Items[1].Invitation.Link; first == "" || second == "" || first == second {
		t.Errorf("the links are %q and %q", first, second)
	}

	const june = "email,team,role\nada@acme.test,app,\nbo@acme.test,web,team_lead\ned@acme.test,,member\n"
	p.wantActions(p.Root, june, "", "ada moved, bo moved, cy missing, di missing, ed changed")
	p.wantActions(p.Root, june, `"remove_missing":true,`, "ada unchanged, bo unchanged, cy removed, di missing, ed unchanged")
	want := []string{"Ada in app: member=app", "Bo Li in web: team_lead=web", "Di in app: finance=acme member=app", "Ed in app: member=app"}
	if diff := cmp.Diff(want, p.roster()); diff != "" {
		t.Error(diff)
	}
	wantPlace(t, p.Plane, "key_laptop", "app")
}

func TestABadRowIsNamedAndNothingIsWritten(t *testing.T) {
	p := newTeams(t)
	lead, admin := p.Holding("team_lead", "app"), p.Holding("project_admin", "dev")
	p.Must("POST", "/v1/accounts/acme/entities/app/move", `{"parent":"dev"}`)
	p.Must("PUT", p.ownLimit("web", 0, "never")+"/credit-grants/paid", `{"amount":3}`)
	for _, c := range []struct{ token, row, want string }{
		{p.Root, "cy@acme.test.,New,", "The email address is not valid"},
		{p.Root, "'cy@acme.test',New,", "The email address is not valid"},
		{p.Root, "BO@acme.test,web,", "The same address is in line 2"},
		{p.Root, "cy@acme.test,New,Engineer", `There is no role \"Engineer\"`},
		{p.Root, "cy@acme.test,dev,team_lead", "cannot be assigned"},
		{p.Root, "cy@acme.test,n/a,", "is not a team's name"},
		{p.Root, "cy@acme.test,#DIV/0!,", "a formula that failed or was never calculated"},
		{admin, "cy@acme.test,web,", `You do not manage a team named \"web\"`},
		{p.Root, "cy@acme.test,,", "needs a team"},
		{p.Root, "ada@acme.test,New,", `their credits in \"web\" would be left behind`},
		{lead, "ada@acme.test,app,", "a team that you do not manage"},
		{lead, "cy@acme.test,web,", `You do not manage a team named \"web\"`},
		{lead, "cy@acme.test,app,owner", "not allowed to give or remove the role"},
	} {
		p.wantNoWrite(c.row, func() {
			r := p.importSheet(c.token, "email,team,role\nbo@acme.test,app,\n"+c.row, "")
			if r.Status != 400 || r.Field() != "line 3" || !strings.Contains(string(r.Body), c.want) {
				t.Errorf("%s: %d %s, want %q", c.row, r.Status, r.Body, c.want)
			}
		})
	}
	admintest.WantStatus(t, "a sheet without rows", p.importSheet(p.Root, "email\n", `"remove_missing":true,`), 400)
	for _, want := range []string{`"invited"`, `"unchanged"`} {
		if r := p.importSheet(lead, "email\nbo@acme.test", `"remove_missing":true,`); !strings.Contains(string(r.Body), want) || strings.Contains(string(r.Body), adaEmail) {
			t.Errorf("a lead's own sheet: %s, want %s and nobody of another team", r.Body, want)
		}
	}
	p.Must("PUT", "/v1/accounts/acme/defaults/all", strings.NewReplacer("tokens", "usd", `,"cadence`, `000000000,"cadence`).Replace(tieredLimits))
	if r := p.importSheet(p.Root, "email,team\nbo@acme.test,app", ""); !strings.Contains(string(r.Body), "from $20.00/year to $50.00/year") {
		t.Errorf("an owner's sheet with the lead's newcomer: %s", r.Body)
	}
}

func TestALongCellIsRefusedOnlyInAColumnThatIsUsed(t *testing.T) {
	p := newTeams(t)
	columns := []string{"email", "name", "first name", "last name", "team", "role", "notes"}
	for i, column := range columns {
		cells := []string{"bo@acme.test", "Bo Li", "Bo", "Li", "app", "member", ""}
		cells[i] = strings.Repeat("x", 1025)
		r := p.importSheet(p.Root, strings.Join(columns, ",")+"\n"+strings.Join(cells, ","), `"dry_run":true,`)
		if column == "notes" {
			admintest.WantStatus(t, "a long note", r, 200)
		} else if want := `line 2, column \"` + column + `\", has more than 1024 bytes`; r.Status != 400 || !strings.Contains(string(r.Body), want) {
			t.Errorf("%d %s, want %s", r.Status, r.Body, want)
		}
	}
}

func TestAnImportRemovesNobodyWhomSCIMManages(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, "")
	p := teams{d.Plane, t}
	addTeams(p.Plane)
	d.Create("bo@acme.test")
	p.Ada("member", "web")
	p.wantActions(p.Root, "email,team\ncy@acme.test,web", `"remove_missing":true,`, "ada removed, bo missing, cy invited")
}

func TestAnInterruptedImportCanBeRepeated(t *testing.T) {
	p := newTeams(t)
	sheet := "email,team\n"
	for i := range 300 {
		sheet += fmt.Sprintf("p%d@acme.test,Team %d\n", i, i%12)
	}
	var proposals atomic.Int64
	p.Cluster.SetPropose(func() {
		if proposals.Add(1) == 150 {
			p.Cluster.SetFail(errors.New("no leader"))
		}
	})
	first := string(p.importSheet(p.Root, sheet, "").Body)
	p.Cluster.SetFail(nil)
	second := string(p.importSheet(p.Root, sheet, "").Body)
	failed, links := strings.Count(first, `"failed"`), strings.Count(first+second, "/inv_")
	if failed == 0 || failed == 300 || links != 300 || len(p.roster()) != 301 || !strings.Contains(second, `"new_teams":[]`) {
		t.Errorf("%d rows failed, and then there are %d links and %d members", failed, links, len(p.roster()))
	}
}

func TestASheetRespectsRemovalsAndEndDates(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	p := teams{Plane: w.Plane, t: t}
	w.wants(204, w.Root, "DELETE", "/members/"+w.bo.id, "")
	p.wantNoWrite("a lead's sheet with somebody whom an owner has removed", func() {
		r := p.importSheet(w.lead.token, "email,team\nnew@acme.test,web\n"+w.bo.email+",web\n", "")
		if r.Status != 400 || !strings.Contains(string(r.Body), "An admin at the account level removed this person") {
			t.Errorf("%d %s", r.Status, r.Body)
		}
	})
	contractor := w.invites(200, w.Root, "contractor@acme.test", "web", `,"ends_at":"2099-01-01T00:00:00Z"`)
	leaver := w.invites(200, w.Root, "leaver@acme.test", "web", "")
	p.importSheet(w.Root, "email\n"+w.lead.email+"\n", `"remove_missing":true,`)
	w.wants(200, w.Root, "GET", "/members/"+contractor, "")
	w.wants(404, w.Root, "GET", "/members/"+leaver, "")
}
