package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/connlimit"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/outbound"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/safeheader"
	"github.com/bursar-dev/bursar/internal/vault"
)

// gatewayCmd is `bursar gateway`.
type gatewayCmd struct {
	Endpoint      []string      `help:"Data plane URL of a node; repeatable." env:"BURSAR_ENDPOINT" default:"http://127.0.0.1:7070" placeholder:"URL"`
	GatewayAddr   string        `help:"Address that the gateway listens on." default:"127.0.0.1:7060"`
	ExtProcAddr   string        `help:"Address to listen on for requests from Envoy's ext_proc filter. Uses the gateway's TLS settings. Default: off." placeholder:"HOST:PORT"`
	MetricsAddr   string        `help:"Address to serve /metrics on. Default: off." placeholder:"HOST:PORT"`
	PprofAddr     string        `help:"Serve Go's pprof profiles at /debug/pprof/ on this loopback address. Default: off." name:"gateway-pprof-addr" placeholder:"HOST:PORT"`
	DataDir       string        `help:"Required. Directory where the gateway records calls in progress, so that no call is lost or counted twice after a crash. Each gateway needs its own directory." placeholder:"DIR" type:"path"`
	StopDelay     time.Duration `help:"At shutdown, how long to keep serving while /readyz fails, so that load balancers stop sending traffic." default:"0s"`
	MasterKeyFile string        `help:"File with the nodes' master key. It lets the gateway use the providers, log exports, MCP servers and guardrails stored in the cluster. The gateway's token must cover all accounts." placeholder:"FILE" type:"path"`
	edgeFlags
	providerFlags
	cli.TokenFlags
}

// providerFlags choose the AI companies that a gateway calls.
type providerFlags struct {
	Providers     string   `help:"YAML file of the providers that the gateway calls. Default: a demo provider, plus OpenAI and Anthropic if OPENAI_API_KEY or ANTHROPIC_API_KEY is set." placeholder:"FILE" type:"path"`
	OutboundAllow []string `help:"Allow outbound requests to this private network, such as 10.0.0.0/8; repeatable. To allow host names that only your HTTPS_PROXY can resolve, give --outbound-allow=unresolved." placeholder:"CIDR"`
	ProviderAllow []string `help:"Allow requests to cluster-wide providers in this private network, such as 10.0.0.0/8. Unlike --outbound-allow, this does not open the network to the providers, webhooks and log exports that accounts add." placeholder:"CIDR"`
	callerFlags
}

// allowed returns the private networks that every outgoing call may reach, and those that only the cluster's
// providers may.
func (f *providerFlags) allowed() (all, shared outbound.Addresses, err error) {
	all, err = networks("--outbound-allow", f.OutboundAllow)
	shared, wrong := networks("--provider-allow", f.ProviderAllow)
	return all, shared, errors.Join(err, wrong)
}

// open returns the providers of the gateway at own.
func (f *providerFlags) open(own string, log *slog.Logger) (gateway.Providers, error) {
	if f.Providers == "" {
		return usualProviders(own, log), nil
	}
	file, err := gateway.OpenFile(f.Providers, log)
	if err != nil {
		return nil, cli.UsageError{Err: fmt.Errorf("--providers: %w", err)}
	}
	return file, nil
}

// Help implements kong's HelpProvider.
func (*gatewayCmd) Help() string {
	return `Point any OpenAI or Anthropic client at the gateway, with a Bursar API key, and its budgets and policies apply:

  OPENAI_BASE_URL=http://127.0.0.1:7060/v1 OPENAI_API_KEY=bk_…
  ANTHROPIC_BASE_URL=http://127.0.0.1:7060 ANTHROPIC_API_KEY=bk_…

Some coding agents need more setup: Codex needs a config file, and the OpenAI Agents SDK needs OPENAI_AGENTS_DISABLE_TRACING=1.`
}

// Validate implements kong's hook.
func (c *gatewayCmd) Validate() error {
	_, _, err := c.allowed()
	err = errors.Join(err, c.callerFlags.check(), validPprofAddr("--gateway-pprof-addr", c.PprofAddr))
	if c.StopDelay < 0 || c.StopDelay > maxStopTimeout {
		err = errors.Join(err, message.New("--stop-delay must be between 0 and %v, not %v.", maxStopTimeout, c.StopDelay))
	}
	return errors.Join(err, c.checkEdge())
}

// networks reads the values of a flag.
func networks(flag string, texts []string) (all outbound.Addresses, err error) {
	for _, text := range texts {
		if text == "unresolved" {
			all = append(all, outbound.Unresolved)
		} else if p, bad := parseNetwork(flag, text); bad != nil {
			err = errors.Join(err, bad)
		} else {
			all = append(all, p)
		}
	}
	return all, err
}

// Run runs the gateway until ctx ends.
func (c *gatewayCmd) Run(ctx context.Context, root *commandTree) error {
	log := node.NewLogger(os.Stderr, node.LogLevel(root.LogLevel, slog.LevelInfo))
	defer node.GatewayGarbage()()
	options, err := c.options(log)
	if err != nil {
		return err
	}
	defer options.Client.Close()
	lock, err := node.LockDataDir(options.Dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if f, ok := options.Providers.(*gateway.File); ok {
		defer f.Close()
	}
	if c.MasterKeyFile != "" {
		master, err := vault.ReadMasterKey(c.MasterKeyFile)
		if err != nil {
			return cli.UsageError{Err: fmt.Errorf("--master-key-file: %w", err)}
		}
		remote := &node.RemoteProviders{Client: options.Client, Master: master, Also: options.Providers, Log: log, KeepWhileAway: c.FailOpenFor > 0}
		options.Providers, options.Sinks = remote, remote
	} else {
		log.Info("the cluster's providers and log exports are not used: they need --master-key-file")
	}
	profiles, err := startPprof("--gateway-pprof-addr", c.PprofAddr, log)
	if err != nil {
		return err
	}
	defer profiles.close()
	edge, metrics, err := c.openEdge(log)
	if err != nil {
		return err
	}
	options.Registerer.MustRegister(metrics...)
	s, err := node.StartGateway("--gateway-addr", c.GatewayAddr, edge, options)
	if err != nil {
		return err
	}
	if err := s.ServeExtProc(c.ExtProcAddr, edge); err != nil {
		return err
	}
	if err := c.serveMetrics(options.Registerer.(*prometheus.Registry), edge, log); err != nil {
		return err
	}
	log.Info("the gateway is up", "addr", s.Addr(), "version", buildVersion(), "endpoints", strings.Join(c.Endpoint, " "))
	select {
	case <-ctx.Done():
	case err := <-s.Failed:
		return err
	}
	log.Info("stopping: responses in progress finish first", "delay", c.StopDelay, "timeout", c.DrainTimeout)
	return s.Stop(c.StopDelay, c.DrainTimeout)
}

// options returns the gateway's options according to the flags.
func (c *gatewayCmd) options(log *slog.Logger) (o gateway.Options, err error) {
	if c.DataDir == "" {
		return o, cli.UsageError{Err: missingDataDir()}
	}
	o.Dir = c.DataDir
	token, err := c.Secret()
	if err != nil {
		return o, cli.UsageError{Err: err}
	}
	o.FailOpen, _ = c.failOpen() // Validate has refused bad bounds
	wait := gateway.ClusterWait(o.FailOpen)
	o.Client, err = client.New(client.Options{Endpoints: cli.WithScheme(c.Endpoint), Token: token, ClusterWait: wait})
	if err != nil {
		return o, cli.UsageError{Err: fmt.Errorf("--endpoint: %w", err)}
	}
	o.Logger, o.Registerer = log, prometheus.NewRegistry()
	if o.Allow, o.AllowShared, err = c.allowed(); err != nil {
		return o, cli.UsageError{Err: err}
	}
	o.Providers, err = c.open(c.GatewayAddr, log)
	o.Origins, o.Objects = c.GatewayOrigins, c.grants()
	o.Sinks, _ = o.Providers.(gateway.Sinks)
	return o, err
}

// missingDataDir asks for --data-dir. It names the journal that a gateway has left in the user's cache directory.
func missingDataDir() error {
	const ask = "The gateway needs a persistent directory for its journal of calls in progress. Give one with --data-dir."
	cache, err := os.UserCacheDir()
	journal := filepath.Join(cache, "bursar", "gateway")
	if files, _ := os.ReadDir(journal); err != nil || len(files) == 0 {
		return message.New(ask)
	}
	return message.New("%s An earlier run of the gateway left its journal in %s. To avoid losing those calls, move that directory to your --data-dir path before you start the gateway.", ask, journal)
}

// usualProviders returns the demo, and the presets of the vendors whose keys are in the environment. own is the gateway's address.
func usualProviders(own string, log *slog.Logger) gateway.Fixed {
	all := gateway.Fixed{{ID: "demo", Kind: gateway.KindDemo, Models: []string{"demo"}, Priority: math.MaxInt}} // nobody has chosen it
	for _, vendor := range []preset.Preset{preset.Find("openai"), preset.Find("anthropic")} {
		name := strings.ToUpper(vendor.ID)
		key, base := os.Getenv(name+"_API_KEY"), os.Getenv(name+"_BASE_URL")
		if strings.HasPrefix(key, "bk_") {
			log.Warn(name + "_API_KEY holds a Bursar key, which is for the gateway's clients. It is ignored")
			continue
		}
		if isAt(base, own) {
			log.Warn(name+"_BASE_URL points at the gateway itself. The provider's default URL is used", "url", vendor.BaseURL)
			base = ""
		}
		if key != "" {
			all = append(all, gateway.Provider{
				ID: vendor.ID, Kind: vendor.Kind, BaseURL: cmp.Or(base, vendor.BaseURL), Credential: key,
				Preset: vendor.ID, StandInPrices: new(true), FromEnvironment: true,
			})
		}
	}
	for _, p := range all {
		log.Info("provider configured", "provider", p.ID, "url", p.BaseURL)
	}
	return all
}

// isAt reports whether a URL leads to an address of this machine.
func isAt(text, addr string) bool {
	u, err := url.Parse(text)
	host, port, bad := net.SplitHostPort(addr)
	if err != nil || bad != nil || u.Port() != port {
		return false
	}
	ip, _ := netip.ParseAddr(host)
	there, _ := netip.ParseAddr(u.Hostname())
	return u.Hostname() == host || (u.Hostname() == "localhost" || there.IsLoopback()) && (host == "" || host == "localhost" || ip.IsLoopback() || ip.IsUnspecified())
}

// serveMetrics serves the metrics on a port of their own, because callers of AI models need not see
// them.
func (c *gatewayCmd) serveMetrics(from *prometheus.Registry, edge node.Edge, log *slog.Logger) error {
	if c.MetricsAddr == "" {
		return nil
	}
	port, err := node.Listen("--metrics-addr", c.MetricsAddr)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(admin.WithoutSpend(from, c.SpendMetrics), promhttp.HandlerOpts{}))
	s := connlimit.Watch(&http.Server{
		Handler: safeheader.Handler(safeheader.Sandboxed, mux), ReadHeaderTimeout: node.GatewayHeaderTimeout, IdleTimeout: connlimit.IdleTimeout, ErrorLog: node.QuietLog(log),
	})
	go func() {
		if err := s.Serve(edge.MetricsListener(port, log)); err != nil && !errors.Is(err, net.ErrClosed) {
			log.Error("metrics are not served any more", "error", err)
		}
	}()
	return nil
}
