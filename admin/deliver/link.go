package deliver

import (
	"net/url"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

// wire returns an alert as its receiver gets it. That of a new request links to the page on which it is decided.
// The link carries no authority: the approver signs in and taps.
func (r *run) wire(a *fsm.Alert) client.Alert {
	x := r.Wire(a)
	if a.Event == fsm.EventRequestMade && r.PublicURL != "" {
		x.URL = r.PublicURL + "/console/#/" + url.PathEscape(a.Account) + "/requests?request=" + url.QueryEscape(a.Target)
	}
	return x
}
