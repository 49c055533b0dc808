package node

import (
	"errors"

	"github.com/bursar-dev/bursar/admin"
)

// outside returns the configured Outside with the addresses of the node's open ports. --gateway-url takes
// precedence over the node's own gateway.
func (n *Node) outside() admin.Outside {
	o := n.C.Outside
	o.DataURL = n.C.Edge.Scheme() + "://" + n.HTTPAddr()
	o.AdminURL = n.C.Edge.Scheme() + "://" + n.AdminAddr()
	if o.GatewayURL == "" && n.gatewayPort != nil {
		o.GatewayURL = n.C.Edge.Scheme() + "://" + n.gatewayPort.Addr().String()
		o.GatewayIsListener = true
	}
	if n.gatewayPort != nil {
		o.Gateway = ownGateway{n}
	}
	return o
}

// whyNoMail keeps a drill from writing to people, whatever its command line says.
func (n *Node) whyNoMail() error {
	if n.Machine.IsDrill() {
		return errors.New("this cluster is a test copy (restored with --drill), so it does not send email")
	}
	return nil
}
