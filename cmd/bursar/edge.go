package main

import (
	"errors"
	"log/slog"
	"math/big"
	"net/netip"
	"regexp"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/outbound"
)

// Bounds of the flags.
const (
	maxDrainTimeout = 2 * time.Hour // no call runs longer
	maxFailOpenFor  = 24 * time.Hour
	maxFailOpenUSD  = 1_000_000
)

// edgeFlags say how a node or a gateway meets its callers, and what happens to them when it stops or the cluster fails.
type edgeFlags struct {
	HTTPSCert      string   `name:"https-cert" help:"Certificate chain for TLS on every public port. Reloaded when it changes. Default: plain HTTP." placeholder:"FILE" type:"path"`
	HTTPSKey       string   `name:"https-key" help:"Private key of --https-cert." placeholder:"FILE" type:"path"`
	TrustedProxies []string `help:"Network of load balancers whose X-Forwarded-For and X-Forwarded-Proto headers are trusted, such as 10.0.0.0/24; repeatable." placeholder:"CIDR"`

	SpendMetrics string `help:"Who can see spend at /metrics. Use 'models' to make spend by model public, 'accounts' to also make spend by account public, or 'off' to hide spend from everyone. Default: gateways show no spend, and nodes show it only to callers with a token for all accounts." enum:",off,models,accounts" default:""`

	DrainTimeout time.Duration `help:"At shutdown, how long the gateway's running responses may take to finish. Streams that take longer get an error event." default:"10m"`

	FailOpenFor time.Duration `help:"How long the gateway keeps allowing calls during a cluster outage. Applies only to API keys that recently had a call allowed. Needs --fail-open-usd. Default: all calls are refused during an outage." placeholder:"DURATION"`
	FailOpenUSD string        `name:"fail-open-usd" help:"Maximum total cost, in dollars, of the calls that this gateway allows during one cluster outage. Needs --fail-open-for." placeholder:"DOLLARS"`
}

// checkEdge reports all that is wrong with the flags and the proxy variables. It reads no file.
func (f *edgeFlags) checkEdge() error {
	_, proxies := f.proxies()
	_, failOpen := f.failOpen()
	errs := []error{proxies, failOpen, outbound.CheckProxy()}
	if (f.HTTPSCert == "") != (f.HTTPSKey == "") {
		errs = append(errs, message.New("--https-cert and --https-key must be given together. For plain HTTP, give neither."))
	}
	if f.DrainTimeout < 0 || f.DrainTimeout > maxDrainTimeout {
		errs = append(errs, message.New("--drain-timeout must be between 0 and %v, not %v.", maxDrainTimeout, f.DrainTimeout))
	}
	return errors.Join(errs...)
}

func (f *edgeFlags) proxies() (all []netip.Prefix, err error) {
	for _, text := range f.TrustedProxies {
		p, bad := parseNetwork("--trusted-proxies", text)
		if bad == nil && p.Bits() == 0 {
			bad = message.New("--trusted-proxies %q would let any client fake its IP address. Give only the network of your load balancers.", text)
		}
		all, err = append(all, p), errors.Join(err, bad)
	}
	return all, err
}

// parseNetwork reads the value of a flag. A single address is a network of one.
func parseNetwork(flag, text string) (netip.Prefix, error) {
	if p, err := netip.ParsePrefix(text); err == nil {
		return p.Masked(), nil
	}
	a, err := netip.ParseAddr(text)
	if err != nil {
		return netip.Prefix{}, message.New("%s %q is not a network or an IP address. Write it like 10.0.0.0/8.", flag, text)
	}
	return netip.PrefixFrom(a, a.BitLen()), nil
}

func (f *edgeFlags) failOpen() (o gateway.FailOpen, err error) {
	if f.FailOpenFor == 0 && f.FailOpenUSD == "" {
		return o, nil
	}
	if o.For = f.FailOpenFor; o.For <= 0 || o.For > maxFailOpenFor {
		err = message.New("Allowing calls during an outage needs a time limit. Set --fail-open-for to a duration above 0 and at most %v, such as 15m.", maxFailOpenFor)
	}
	if plainDecimal.MatchString(f.FailOpenUSD) {
		usd, _ := new(big.Rat).SetString(f.FailOpenUSD)
		o.USD = usd.Mul(usd, big.NewRat(1e9, 1)).Num().Int64()
	}
	if o.USD <= 0 || o.USD > maxFailOpenUSD*1e9 {
		err = errors.Join(err, message.New("Allowing calls during an outage needs a limit in dollars. Set --fail-open-usd to an amount above 0 and at most %d, such as 50.00.", maxFailOpenUSD))
	}
	return o, err
}

var plainDecimal = regexp.MustCompile(`^\d{1,9}(\.\d{1,9})?$`)

// openEdge loads the certificate. It also returns the metrics of the process.
func (f *edgeFlags) openEdge(log *slog.Logger) (e node.Edge, metrics []prometheus.Collector, err error) {
	metrics = []prometheus.Collector{node.BuildInfo(buildVersion()), node.PortMetrics{}}
	e.Proxies, _ = f.proxies() // Validate has refused bad ones
	if f.HTTPSCert == "" {
		return e, metrics, nil
	}
	if e.TLS, err = node.NewHTTPS(f.HTTPSCert, f.HTTPSKey, log); err != nil {
		return e, nil, cli.UsageError{Err: err}
	}
	return e, append(metrics, e.TLS.Metrics()...), nil
}
