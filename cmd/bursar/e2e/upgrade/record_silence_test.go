package upgrade

import (
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// fillSilence leaves a node that was dead until its leases were released, and that has returned.
func (r *recorder) fillSilence() {
	r.Nodes[0].Kill()
	r.awaitAlert("operators", "node.silent")
	r.Start(0)
	r.WaitReady(0)
	r.awaitAlert("operators", "node.returned")
}

// awaitAlert waits until an account has an alert of some kind, and records the list of those alerts.
func (r *recorder) awaitAlert(account, event string) {
	path := "/v1/accounts/" + account + "/alerts?event=" + event
	e2e.Eventually(r.T, 3*time.Minute, func() error {
		var alerts client.List[client.Alert]
		if err := r.Get(r.via, path, &alerts); err != nil || len(alerts.Items) > 0 {
			return err
		}
		return fmt.Errorf("%s has no alert %s", account, event)
	})
	r.paths = append(r.paths, path)
}
