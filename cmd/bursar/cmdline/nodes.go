package cmdline

import (
	"regexp"
	"strconv"

	"github.com/bursar-dev/bursar/internal/message"
)

// MaxNodeID is the length of a DNS label, because a node's id is a name in its certificate.
const MaxNodeID = 63

// NodeIDRule says in words what ValidNodeID accepts.
const NodeIDRule = "up to 63 lower-case letters, digits, '-' and '.', beginning and ending with a letter or digit"

var nodeIDPattern = regexp.MustCompile(`^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$`)

// ValidNodeID reports whether an id follows NodeIDRule.
func ValidNodeID(id string) bool { return len(id) <= MaxNodeID && nodeIDPattern.MatchString(id) }

// NodeName returns the id that init and dev give the i-th node, from 0. It is also its directory's name.
func NodeName(i int) string { return "node-" + strconv.Itoa(i+1) }

// NodeNames is a file pattern that matches every NodeName.
const NodeNames = "node-[1-9]"

// The ports of a cluster from init or dev, relative to --base-port, where the data planes begin.
const (
	GatewayOffset = -10
	AdminOffset   = 10
	PeerOffset    = 20 // peer and gossip ports alternate, two for each node
	portsAbove    = 30
)

// ValidateBasePort checks that all ports of a cluster exist.
func ValidateBasePort(base int) error {
	if base+GatewayOffset < 1 || base+portsAbove > 1<<16 {
		return message.New("--base-port must be between %d and %d, not %d.", 1-GatewayOffset, 1<<16-portsAbove, base)
	}
	return nil
}

// LocalURL returns the public URL of a cluster on this machine. Passkeys need a host name, and not an address.
func LocalURL(base int) string { return "http://localhost:" + strconv.Itoa(base+AdminOffset) }

// CloseShare is the part of --stop-timeout, one n-th, that is reserved for closing after the drain.
const CloseShare = 4
