package upgrade

import (
	"fmt"
	"slices"
	"syscall"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// fillRestart leaves the entries that declare a node dead, and that give it its leases again.
func (r *recorder) fillRestart() {
	r.run("channel", "set", "pacific", "losses", "--email-concerned", "--disable", "--events", "node.lost")
	r.Nodes[0].Stop(syscall.SIGTERM, e2e.StopWithin)
	e2e.Eventually(r.T, e2e.ReadyWithin, func() error {
		var c client.Cluster
		err := r.Get(r.via, "/v1/cluster", &c)
		if !slices.ContainsFunc(c.Members, func(m client.ClusterNode) bool { return m.Status == "dead" }) {
			return fmt.Errorf("no node is dead: %+v, %v", c.Members, err)
		}
		return nil
	})
	r.Start(0)
	r.WaitReady(0)
	e2e.Eventually(r.T, e2e.ReadyWithin, func() error {
		var balances client.List[client.Balance]
		if err := r.Get(r.via, "/v1/accounts/pacific/balances", &balances); err != nil {
			return err
		}
		if leased := balances.Items[0].Leased; leased[r.Nodes[0].Name] == 0 {
			return fmt.Errorf("the leases are %v", leased)
		}
		return nil
	})
}
