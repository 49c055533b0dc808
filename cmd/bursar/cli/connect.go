package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Conn is one command's connection to the control plane, with the command's output settings and caches.
type Conn struct {
	*client.Admin
	Out    io.Writer
	Format string
	caps   map[string]client.Capability // caps caches metrics by ID for CapabilityByID.
	// FirstEndpoint is the first node's URL, used to turn a path into a link.
	FirstEndpoint string

	Warnings  io.Writer
	Reconnect func(...client.AdminOption) (*client.Admin, error)
	IsDryRun  bool // IsDryRun is true if writes are compared with the stored state and not sent.

	MaxListed int // MaxListed limits the items read from one list. Zero means no limit.
	// Comparison is the transport that records what a dry run would change, or nil outside a dry run.
	Comparison http.RoundTripper

	Lists  *listCache  // Lists caches the lists that bursar apply reads. It is nil until KeepLists is called.
	Listed *StoredList // Listed holds the stored resources of the type that bursar apply is now writing, or nil.

	NamedAccount string                       // NamedAccount is the command's account argument, or "".
	zones        map[string]period.Zone       // zones caches each account's time zone.
	Cadences     map[string]*ExistingCadences // Cadences caches stored budgets' reset schedules, by account.
	// AlignedZones caches, by account, the time zone that new budgets get by default.
	AlignedZones     map[string]string
	MembersByAddress map[string]map[string]client.Member // MembersByAddress caches members by account and email.
	// Changes previews writes. It is nil if the command changes no setting.
	Changes *ChangeTransport
}

// Quiet returns a connection for a preliminary pass over a configuration file. The new connection discards warnings, so
// that none is printed twice, and shares no cache with the original except Lists.
func (s *Conn) Quiet() *Conn {
	return &Conn{Admin: s.Admin, caps: maps.Clone(s.KnownCapabilities()), Warnings: io.Discard, Lists: s.Lists}
}

// Absolute turns an invitation's link into a full URL, because a cluster without --public-url returns only a path.
func (s *Conn) Absolute(invitation *client.Invitation) {
	if invitation != nil && strings.HasPrefix(invitation.Link, "/") {
		invitation.Link = strings.TrimRight(s.FirstEndpoint, "/") + invitation.Link
	}
}

// CapabilityByID returns a capability (a metric) with its decimals. Custom metrics are read from the cluster once.
func (s *Conn) CapabilityByID(ctx context.Context, id string) (client.Capability, error) {
	if c, ok := s.KnownCapabilities()[id]; ok {
		return c, nil
	}
	if s.Admin == nil {
		return client.Capability{}, UsageError{message.New("%s is not a built-in metric. Use a built-in one, such as usd, tokens or requests.", id)}
	}
	all, err := client.Collect(s.Capabilities(ctx))
	if err != nil {
		return client.Capability{}, message.New("The metric %s could not be looked up: %w", id, err)
	}
	for _, c := range all {
		s.caps[c.ID] = c
	}
	if c, ok := s.caps[id]; ok {
		return c, nil
	}
	known := strings.Join(sorting.Keys(s.caps), ", ")
	return client.Capability{}, UsageError{message.New("There is no metric %q. Choose from: %s.", id, known)}
}

// KnownCapabilities returns the built-in and cached capabilities (metrics) by ID, without contacting the cluster.
func (s *Conn) KnownCapabilities() map[string]client.Capability {
	if s.caps == nil {
		s.caps = make(map[string]client.Capability)
		for _, c := range schema.Builtins() {
			if price.UsageOf([]byte(c.ID)).Extended() {
				// Older releases did not have this metric built in, so a cluster may hold a custom metric with the same
				// ID and different decimal places. Skip it, so that it is looked up in the cluster.
				continue
			}
			s.caps[c.ID] = client.Capability{ID: c.ID, Unit: c.Unit, Decimals: int(c.Decimals), Builtin: true}
		}
	}
	return s.caps
}

// Decimals looks up a metric in order to format its amounts. If the lookup fails, the result has no decimal places, so
// amounts appear in the smallest unit.
func (s *Conn) Decimals(ctx context.Context, id string) client.Capability {
	c, err := s.CapabilityByID(ctx, id)
	if err != nil {
		return client.Capability{ID: id}
	}
	return c
}

// TokenFlags are the flags that supply the user's access token.
type TokenFlags struct {
	Token     string `help:"Access token. Other users of this machine can see command-line arguments, so prefer BURSAR_TOKEN or --token-file." env:"BURSAR_TOKEN" placeholder:"bt_…"`
	TokenFile string `help:"File that holds the access token." env:"BURSAR_TOKEN_FILE" placeholder:"FILE"`
}

// ErrNoToken is returned when no flag or environment variable supplies an access token.
var ErrNoToken = message.New("No access token was given. Set BURSAR_TOKEN, or give --token-file or --token.")

// Secret returns the access token. The order of precedence is --token, the token file, and then BURSAR_TOKEN.
func (f *TokenFlags) Secret() (string, error) {
	fromEnvironment := f.Token == os.Getenv("BURSAR_TOKEN")
	if f.Token != "" && (f.TokenFile == "" || !fromEnvironment) {
		return f.Token, nil
	}
	if f.TokenFile == "" {
		return "", ErrNoToken
	}
	return ReadSecret("--token-file", f.TokenFile)
}

// AdminFlags are the connection and output flags that a command embeds to call the control plane.
type AdminFlags struct {
	Admin  []string `help:"Control plane URL of a node; repeatable." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	Output string   `short:"o" help:"Output format: table or json." env:"BURSAR_OUTPUT" enum:"table,json" default:"table"`
	TokenFlags
}

// With connects to the control plane and calls do. An error from do is reworded for the user by Explain.
func (f *AdminFlags) With(k *kong.Context, do func(s *Conn) error) error {
	return LineOf(k).noteUnusedLogin(WithAdmin(f.Admin, &f.TokenFlags, f.Output, k, do))
}

// WithConfirmation is like With, but first asks the user to confirm, after any warnings, unless --yes was given.
func (f *AdminFlags) WithConfirmation(k *kong.Context, yes bool, question string, do func(s *Conn) error) error {
	ask := func() error { return Confirm(k, yes, question) }
	if yes || !node.IsTerminal(os.Stdin) {
		if err := ask(); err != nil {
			return err
		}
		return f.With(k, do)
	}
	return f.With(k, func(s *Conn) error {
		if s.Changes.Asking == nil {
			s.Changes.Confirm = ask
		}
		return do(s)
	})
}

// Credentials returns the control plane's URLs and the access token, from the flags or else from a saved context.
func (f *AdminFlags) Credentials(ctx context.Context, k *kong.Context) (endpoints []string, token string, err error) {
	endpoints, token, _, err = LineOf(k).credentials(ctx, f.Admin, &f.TokenFlags)
	return endpoints, token, err
}

// DataFlags are the flags of a command that calls the data plane. The control plane's address is needed only to look up
// the decimal places of custom metrics.
type DataFlags struct {
	Endpoint []string `help:"Data plane URL of a node; repeatable." env:"BURSAR_ENDPOINT" default:"http://127.0.0.1:7070" placeholder:"URL"`
	Admin    []string `help:"Control plane URL of a node. It is used only to look up how many decimal places a custom metric has." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	Output   string   `short:"o" help:"Output format: table or json." env:"BURSAR_OUTPUT" enum:"table,json" default:"table"`
	TokenFlags
}

// With connects to the control plane and the data plane, and calls do. An error from do is reworded by Explain.
func (f *DataFlags) With(k *kong.Context, do func(s *Conn, c *client.Client) error) error {
	token, err := f.Secret() // Data plane calls need a service token, so a saved user login is not used.
	if errors.Is(err, ErrNoToken) {
		err = message.New("%w\nThis command needs a service token, and cannot use a login. An owner can create one with: bursar token create NAME --role service --account ACCOUNT", err)
	}
	if err != nil {
		return UsageError{err}
	}
	return WithAdmin(f.Admin, &f.TokenFlags, f.Output, k, func(s *Conn) error {
		// The client's log is discarded, because the commands print warnings and rejections themselves.
		silent := slog.New(slog.DiscardHandler)
		c, err := client.New(client.Options{Endpoints: WithScheme(f.Endpoint), Token: token, UsageLog: silent})
		if err != nil {
			return UsageError{fmt.Errorf("--endpoint: %w", err)}
		}
		defer c.Close()
		return do(s, c)
	})
}

// WithAdmin connects to the control plane, resolves date flags, and calls do. Explain rewords any error for the user.
func WithAdmin(endpoints []string, tokenFlags *TokenFlags, format string, k *kong.Context, do func(s *Conn) error) error {
	endpoints, token, login, err := LineOf(k).credentials(context.Background(), endpoints, tokenFlags)
	if err != nil {
		return err
	}
	connect := func(options ...client.AdminOption) (*client.Admin, error) {
		admin, err := client.NewAdmin(WithScheme(endpoints), token, options...)
		if err != nil {
			return nil, err
		}
		// Send empty fields as null to clear them, because a configuration file or --replace gives the whole resource.
		return admin.ClearOmitted(), nil
	}
	s := &Conn{
		Out: k.Stdout, Format: format, FirstEndpoint: WithScheme(endpoints)[0], Warnings: k.Stderr, Reconnect: connect,
		NamedAccount: accountOf(k), Changes: newChangeTransport(k),
	}
	a, err := connect(s.Changes.options()...)
	if err != nil {
		return UsageError{fmt.Errorf("--admin: %w", err)}
	}
	defer a.Close()
	s.Admin = a
	warnOfZeros(k)
	if err = s.readDates(context.Background(), k); err == nil {
		err = s.Changes.run(func() error { return do(s) })
	}
	return Explain(login.Explain(err))
}

// WithScheme adds http:// to endpoints without a scheme.
func WithScheme(endpoints []string) []string {
	urls := make([]string, len(endpoints))
	for i, e := range endpoints {
		if !strings.Contains(e, "://") {
			e = "http://" + e
		}
		urls[i] = e
	}
	return urls
}

// Confirm asks the user to confirm an irreversible action, unless --yes was given. Without a terminal, --yes is needed.
func Confirm(k *kong.Context, yes bool, question string) error {
	if yes {
		return nil
	}
	if !node.IsTerminal(os.Stdin) {
		return UsageError{message.New("%s This cannot be undone. To confirm, add --yes.", question)}
	}
	fmt.Fprintf(k.Stderr, "%s This cannot be undone. Type yes: ", question)
	line, err := bufio.NewReader(os.Stdin).ReadString('\n')
	if err != nil || strings.TrimSpace(line) != "yes" {
		return message.New("Canceled.")
	}
	return nil
}
