package routetest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
)

func TestDirectoriesExportsAreReadInAnyOrderAndDelimiter(t *testing.T) {
	p, dice := newTeams(t), rand.New(rand.NewPCG(1, 2))
	addresses := []string{"Work email", "Email Address [Required]", "User principal name", "E-Mail-Adresse", "Kontakt"}
	statuses := [][]string{ // of bo, who is here; of cy, who is gone; and of bo's earlier contract
		{"Status [READ ONLY]", "On leave", "DEPROVISIONED", "Inaktiv"},
		{"Worker status", "Inactive - Leave", "Terminated - Voluntary", "Withdrawn"},
		{"accountEnabled", "", "False", "0"},
		{"Block credential", "False", "True", "WAHR"},
	}
	for _, heading := range addresses {
		for _, status := range statuses {
			for _, comma := range []string{",", ";", "\t"} {
				columns := [][]string{
					{heading, "bo@acme.test", "cy@acme.test", "bo@acme.test"}, status,
					{"Email (manager)", "di@acme.test", "di@acme.test", ""}, {"Recovery Email", "bo@home.test", "", ""},
					{"First name (legal)", "Bo", "Cy", "Bo"}, {"Team", "", "", "web"}, {"Department", "Ops", "Gone", ""},
					{"Role", "Owner", "", ""},
				}
				dice.Shuffle(len(columns), func(i, j int) { columns[i], columns[j] = columns[j], columns[i] })
				sheet := "Our people\n"
				for _, row := range []int{0, 3, 1, 2} {
					for _, column := range columns {
						sheet += column[row] + comma
					}
					sheet += "\n"
				}
				got := p.wantActions(p.Root, sheet, `"dry_run":true,`, "ada missing, bo invited")
				want := "Bo[Ops] []"
				if heading == addresses[0] {
					want = "Bo[Ops] [owner for bo@acme.test]"
				}
				if t.Failed() || fmt.Sprint(got.Items[0].Name, got.NewTeams, got.AccountRoles) != want || !slices.Contains(got.Columns, heading+" as email") {
					t.Fatalf("%s gives %+v", sheet, got)
				}
			}
		}
	}
}

func TestAnImportNeverGuessesWhoseAddressAColumnHas(t *testing.T) {
	p := newTeams(t)
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"general","type":"project"}]}`)
	p.wantActions(p.Root, "bo@acme.test\nCy <cy@acme.test>\n", `"dry_run":true,`, "ada missing, bo invited, cy invited")
	p.wantActions(p.Root, "Who,Reach\nPrinter,\nBo,bo@acme.test\n", `"dry_run":true,`, "ada missing, bo invited")
	for sheet, want := range map[string]string{
		"A,B\nbo@acme.test,cy@acme.test":        "Several columns have email addresses",
		"Name,Manager\nBo,cy@acme.test":         "No work email addresses were found",
		"Bo,bo@acme.test\nCy,cy@acme.test":      "no column",
		"Email,Status\nbo@acme.test,Terminated": "Everybody in the file is marked as a former employee",
		"Name,Email\nAda,\nBo,bo@acme.test":     "has no email",
	} {
		if r := p.importSheet(p.Root, sheet, `"remove_missing":true,`); r.Status != 400 || !strings.Contains(string(r.Body), want) {
			t.Errorf("%q gives %s, want %s", sheet, r.Body, want)
		}
	}
}

func TestAnOwnerMakesALeadsRemovalTheirOwn(t *testing.T) {
	p := newTeams(t)
	lead := p.Holding("team_lead", "web")
	const members = "/v1/accounts/acme/members"
	admintest.WantStatus(t, "the lead's removal", p.Call(lead, "DELETE", members+"/mem_test", ""), 204)
	admintest.WantStatus(t, "the lead's second", p.Call(lead, "DELETE", members+"/ada@acme.test", ""), 404)
	p.Must("DELETE", members+"/ada@acme.test", "")
	p.Fails(404, "DELETE", members+"/mem_test")
	again := p.Call(lead, "POST", members, `{"email":"ada@acme.test","roles":[{"role":"member","entity":"web"}]}`)
	admintest.WantStatus(t, "the lead's invitation", again, 403)
}
