package upgrade

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// changedZone returns a zone whose rules have changed between releases.
func changedZone() string { return "America/Vancouver" }

// An upgrade may bring new rules, by which next winter's dates begin at another hour.
func TestCommandsWithDatesCanBeRepeatedAfterTheirZoneHasChanged(t *testing.T) {
	t.Parallel()
	winter := fmt.Sprint(time.Now().AddDate(0, 1, 0).Year()+1, "-02-01")
	anchored := " --timezone " + changedZone() + " --anchor " + winter
	commands := []string{
		"budget set west west tokens 100 --every month" + anchored,
		"default set west users --subject end_user --budget requests=5/month" + anchored,
		"budget set west west usd 0 --every never",
		"credit grant west west 5 --metric usd --id pack --until " + winter,
		"credit grant west west 5 --metric usd --id plan --renews month" + anchored,
	}
	eachReleasedProgram(t, func(t *testing.T, released string) {
		c := e2e.StartCluster(t, 1, func(n *e2e.Node) { n.Program = released })
		c.Put(0, "/v1/accounts/west", client.Account{Name: "West", Timezone: changedZone()})
		for _, line := range commands {
			cmd := exec.Command(released, strings.Fields(line)...)
			cmd.Env = []string{"HOME=" + c.Dir, "BURSAR_ADMIN=http://" + c.Nodes[0].Admin, "BURSAR_TOKEN=" + c.Token}
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%s: %v\n%s", line, err, out)
			}
		}
		replaceNode(c, 0)
		awaitVersion(c, 0, schema.LatestVersion)
		stored := func() string {
			return c.MustBursar(0, "budget", "list", "west", "-o", "json") + c.MustBursar(0, "default", "list", "west", "-o", "json")
		}
		before := stored()
		for _, line := range commands {
			c.MustBursar(0, strings.Fields(line)...)
		}
		if after := stored(); after != before {
			t.Errorf("before:\n%s\nafter:\n%s", before, after)
		}
	})
}
