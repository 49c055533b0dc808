package capacity

import (
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// warnPercent is how full a limit is when it is announced.
const warnPercent = 80

// Use is a limit that is nearly or wholly reached. As JSON it is the details of its alert.
type Use struct {
	Limit   string `json:"limit"`
	Account string `json:"account,omitempty"` // empty: it is the cluster's
	ID      string `json:"id,omitempty"`      // of the entity, the default, the channel or the statement
	Used    int    `json:"used"`
	Max     int    `json:"max"`
	Summary string `json:"summary"`
	Fix     string `json:"fix"`
}

// Alert returns the alert that announces a use.
func (u Use) Alert() schema.Alert {
	a := schema.Alert{Event: schema.EventCapacityLow, Account: u.Account, Target: u.Limit}
	if u.Used >= u.Max {
		a.Event = schema.EventCapacityFull
	}
	if u.ID != "" {
		a.Target += ":" + u.ID
	}
	a.Details, _ = json.Marshal(u) // numbers and strings
	return a
}

// Near returns the limits that are nearly reached: the cluster's, and then by account. Those of billing are read from the
// store, and change slowly, so a frequent caller leaves them out. With an error, it returns what it could read.
func Near(m *fsm.Machine, withBilling bool) (found []Use, err error) {
	n := &finder{}
	m.View(n.ofCluster)
	for _, n.account = range m.AccountIDs(func(*schema.Account) bool { return true }) {
		m.View(n.ofAccount)
		if withBilling {
			err = cmp.Or(err, n.ofBilling(m))
		}
	}
	return n.found, err
}

type finder struct {
	account string
	found   []Use
}

func (n *finder) add(l limit, used int) { n.addOf("", "", l, used) }

// addOf is add for the limit of one resource of a kind.
func (n *finder) addOf(kind, id string, l limit, used int) {
	if used == 0 || used*100 < l.max*warnPercent {
		return
	}
	holder := "the account"
	switch {
	case n.account == "":
		holder = "the cluster"
	case id != "":
		holder = fmt.Sprintf("the %s %s", kind, id)
	}
	summary := fmt.Sprintf("%s has %d of at most %d %s", holder, used, l.max, l.noun)
	n.found = append(n.found, Use{Limit: l.name, Account: n.account, ID: id, Used: used, Max: l.max, Summary: summary, Fix: l.fix})
}
