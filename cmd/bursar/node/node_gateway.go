package node

import (
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/internal/secreturl"
)

// gatewayConfig configures a node's own gateway.
type gatewayConfig struct {
	Addr        string // empty: the node has none
	ExtProcAddr string // empty: it does not serve Envoy
	Providers   gateway.Providers
	FailOpen    gateway.FailOpen
	Drain       time.Duration // how long running responses may take at a stop
	Origins     []string
	Objects     []gateway.ObjectGrant
}

// localProviders returns the providers that are not stored, without their secrets.
func (c *gatewayConfig) localProviders() (all []gateway.Provider) {
	if c.Providers == nil {
		return nil
	}
	for _, p := range c.Providers.Providers("") {
		p.Credential = ""
		p.Headers = nil
		if u, err := url.Parse(p.BaseURL); err != nil || u.User != nil || u.RawQuery != "" {
			p.BaseURL = secreturl.Mask(p.BaseURL)
		}
		all = append(all, p)
	}
	return all
}

// openGateway opens the node's gateway. It calls the data plane as any gateway does, but through
// memory. So it needs neither a port nor a token of the cluster.
func (n *Node) openGateway() error {
	if n.C.Gateway.Addr == "" {
		return nil
	}
	n.local = server.NewLocal(n.data)
	c, err := client.New(client.Options{
		Endpoints: []string{"http://" + n.C.Name}, Token: n.own, HTTPClient: &http.Client{Transport: n.local},
		ClusterWait: gateway.ClusterWait(n.C.Gateway.FailOpen),
	})
	if err != nil {
		return err
	}
	other, err := n.memberClient()
	if err != nil {
		return err
	}
	c.OfferThrough(other)
	providers := &ReplicatedProviders{Machine: n.Machine, Vault: n.Vault, Also: n.C.Gateway.Providers, Log: n.log}
	_ = n.gatewayPort.SetDeadline(time.Time{}) // the starting server's turn has left one; only a closed port fails
	s, err := serveGateway(n.gatewayPort, n.C.Edge, gateway.Options{
		Client: c, Providers: providers, Sinks: providers, Allow: n.C.Outside.Allow, AllowShared: n.C.Outside.ProviderAllow, Dir: filepath.Join(n.C.DataDir, gatewayDir), Registerer: n.registry, Logger: n.log,
		Origins: n.C.Gateway.Origins, Objects: n.C.Gateway.Objects, FailOpen: n.C.Gateway.FailOpen, Unfit: n.gate.reason,
	})
	if err != nil {
		return fmt.Errorf("--gateway-addr: %w", err)
	}
	n.gateway.Store(s)
	go func() { n.fail(<-s.Failed) }()
	return s.ServeExtProc(n.C.Gateway.ExtProcAddr, n.C.Edge)
}
