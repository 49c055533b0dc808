package node

import (
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/pause"
)

// How long a node waits before it looks again whether it can offer a setup link, and after a failed offer.
const (
	setupPoll  = 100 * time.Millisecond
	setupRetry = 2 * time.Second
)

// offerSetup prints a setup link once the node is ready, unless the cluster has an owner. The link goes to
// NodeConfig.SetupLink and never to the log, which is shipped to places that many people read.
func (n *Node) offerSetup(ctx context.Context) error {
	if n.C.SetupLink == nil {
		return nil
	}
	for wait := setupPoll; pause.For(ctx, wait); {
		owned := false
		n.Machine.View(func(v *fsm.View) { owned = people.Of(v).HasOwner() })
		if owned {
			return nil
		}
		if n.Ready() != nil {
			continue
		}
		link, offer := admin.NewSetupLink(n.C.Name, n.consoleURL())
		err := n.propose(ctx, offer)
		if err == nil {
			fmt.Fprintf(n.C.SetupLink, "\nOpen this link to set up Bursar. The link works once, and expires in %.0f minutes. To get a new one, restart Bursar.\n\n  %s\n\n", admin.SetupTTL.Minutes(), link)
			return nil
		}
		n.log.Debug("the setup link is not in place yet", "error", err)
		wait = setupRetry
	}
	return nil
}

// consoleURL returns --public-url, or else the control plane's address for a browser on this machine.
func (n *Node) consoleURL() string {
	if n.C.Outside.PublicURL != "" {
		return n.C.Outside.PublicURL
	}
	u := url.URL{Scheme: n.C.Edge.Scheme(), Host: n.AdminAddr()}
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil && ip.IsUnspecified() {
		u.Host = "localhost" + u.Host[strings.LastIndexByte(u.Host, ':'):]
	}
	return u.String()
}
