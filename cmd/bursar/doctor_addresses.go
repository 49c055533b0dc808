package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"
)

// lookUpWait bounds the resolving of one name.
const lookUpWait = 2 * time.Second

// lookUpFunc resolves a host, as net.Resolver.LookupNetIP does.
type lookUpFunc func(ctx context.Context, network, host string) ([]netip.Addr, error)

// boundIP returns the address to which a port binds: a name's first IPv4 address, or else its first. The result is
// the zero address for all interfaces, and for a name that does not resolve.
func (s settingsCheck) boundIP(addr string) netip.Addr {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		host = addr // --join needs no port
	}
	if ip, err := netip.ParseAddr(host); err == nil || host == "" {
		return ip
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookUpWait)
	defer cancel()
	ips, err := s.lookUp(ctx, "ip", host)
	if err != nil || len(ips) == 0 {
		return netip.Addr{}
	}
	first := max(0, slices.IndexFunc(ips, func(ip netip.Addr) bool { return ip.Unmap().Is4() }))
	return ips[first].Unmap()
}

// reachesNetwork reports whether an address is set, and means more than this machine's loopback.
func (s settingsCheck) reachesNetwork(addr string) bool {
	return addr != "" && !s.boundIP(addr).IsLoopback()
}

// addresses checks that other machines can reach the node. Debian and many cloud images map a machine's own name to
// 127.0.1.1, so the bound address counts, and not its text.
func (s settingsCheck) addresses(c *serveCmd) {
	const fix = "Use this machine's network address, or correct its host name in /etc/hosts."
	for _, port := range []struct {
		flag, addr string
		forNodes   bool // other nodes dial it directly
	}{
		{"--gossip-addr", c.GossipAddr, true},
		{"--peer-addr", c.PeerAddr, c.PeerAdvertiseAddr == ""},
		{"--http-addr", c.HTTPAddr, false},
		{"--admin-addr", c.AdminAddr, false},
		{"--gateway-addr", c.GatewayAddr, false},
	} {
		ip := s.boundIP(port.addr)
		if !ip.IsLoopback() {
			continue
		}
		message := fmt.Sprintf("%s %s binds to %s, which other machines cannot reach.", port.flag, port.addr, ip)
		switch {
		case port.forNodes && slices.ContainsFunc(c.Join, s.reachesNetwork):
			s.check("addresses").Fail(message, fix)
		case !isLoopback(port.addr): // the name does not say so
			s.check("addresses").Warn(message, fix)
		}
	}
}
