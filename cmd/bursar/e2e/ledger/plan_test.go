package ledger

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestThePlanCommandKeepsWhatStillFits(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	c := e2e.StartCluster(t, 1, func(*e2e.Node) {})
	run := func(line string) string { return c.MustBursar(0, strings.Fields(line)...) }
	run("account create shop Shop")
	run("policy set shop pro --allowance requests=1000/month --price 25")
	run("policy set shop max --allowance requests=1/month")
	run("policy set shop max --allowance requests=2000/month")
	for _, step := range [][2]string{
		{"pro --quantity 5 --price 10 --used 300", "pro 5 10 active 4700 false"},
		{"--then max", "pro 5 10 active 4700 true"},
		{"--cancel", " 5 10 ending 4700 false"},
		{"pro", "pro 5 10 active 4700 false"},
		{"--paused --then-cancel", "pro 5 10 paused 0 true"},
		{"--no-paused max", "max 5  active 9700 false"},
	} {
		var p client.EntityPlan
		if err := json.Unmarshal([]byte(run("entity plan shop shop -o json "+step[0])), &p); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%s %d %s %s %d %v", p.Plan, p.Quantity, p.Price, p.Status, p.Balance, p.Then != nil); got != step[1] {
			t.Errorf("%s: %q, want %q", step[0], got, step[1])
		}
	}
}
