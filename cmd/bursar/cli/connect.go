package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// Quiet returns a connection for a first pass over a file: it repeats no warning, and keeps what it learns to itself.
func (s *Conn) Quiet() *Conn {
	return &Conn{Admin: s.Admin, caps: maps.Clone(s.KnownCapabilities()), Warnings: io.Discard, Lists: s.Lists}
}

// TokenFlags give the caller's token.
type TokenFlags struct {
	Token     string `help:"Access token. Other users of this machine can see command-line arguments, so prefer BURSAR_TOKEN or --token-file." env:"BURSAR_TOKEN" placeholder:"bt_…"`
	TokenFile string `help:"File that holds the access token." env:"BURSAR_TOKEN_FILE" placeholder:"FILE"`
}

// ErrNoToken says that no flag or variable gives a token.
var ErrNoToken = message.New("No access token was given. Set BURSAR_TOKEN, or give --token-file or --token.")

// Secret returns the token. A token on the command line comes first, then one in a file, then one
// in the environment.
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

// AdminFlags reach the control plane. Commands embed it.
type AdminFlags struct {
	Admin  []string `help:"Control plane URL of a node; repeatable." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	Output string   `short:"o" help:"Output format: table or json." env:"BURSAR_OUTPUT" enum:"table,json" default:"table"`
	TokenFlags
}

// Conn is one command's connection to the control plane.
type Conn struct {
	*client.Admin
	Out           io.Writer
	Format        string
	caps          map[string]client.Capability // see capability
	FirstEndpoint string                       // the first endpoint; see absolute

	Warnings  io.Writer
	Reconnect func(...client.AdminOption) (*client.Admin, error)
	IsDryRun  bool // writes are not sent; see compareWrites

	MaxListed  int               // see collect; 0: no bound
	Comparison http.RoundTripper // of a dry run, which takes the changes that it finds; otherwise nil

	Lists  *listCache  // of apply; may be nil
	Listed *StoredList // of the kind that apply is writing; may be nil

	NamedAccount     string                              // that the command names; may be empty
	zones            map[string]period.Zone              // by account; see ZoneOf
	Cadences         map[string]*ExistingCadences        // by account; see PutBudgets
	AlignedZones     map[string]string                   // by account; see alignedZone
	MembersByAddress map[string]map[string]client.Member // by account; see useFirstAddresses
	Changes          *ChangeTransport                    // nil: the command changes no setting
}

// With connects, calls do, and explains its error.
func (f *AdminFlags) With(k *kong.Context, do func(s *Conn) error) error {
	return WithAdmin(f.Admin, &f.TokenFlags, f.Output, k, do)
}

// WithConfirmation is With after a question, which at a terminal follows the warnings of the command's write.
func (f *AdminFlags) WithConfirmation(k *kong.Context, given bool, question string, do func(s *Conn) error) error {
	ask := func() error { return Confirm(k, given, question) }
	if given || !node.IsTerminal(os.Stdin) {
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

// Credentials returns the addresses and the token that the flags give, or else the context.
func (f *AdminFlags) Credentials(ctx context.Context, k *kong.Context) (endpoints []string, token string, err error) {
	endpoints, token, _, err = LineOf(k).credentials(ctx, f.Admin, &f.TokenFlags)
	return endpoints, token, err
}

func WithAdmin(endpoints []string, t *TokenFlags, format string, k *kong.Context, do func(s *Conn) error) error {
	endpoints, token, login, err := LineOf(k).credentials(context.Background(), endpoints, t)
	if err != nil {
		return err
	}
	connect := func(options ...client.AdminOption) (*client.Admin, error) {
		admin, err := client.NewAdmin(WithScheme(endpoints), token, options...)
		if err != nil {
			return nil, err
		}
		return admin.ClearOmitted(), nil // a file, or a command that replaces, states the whole object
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

// Absolute completes the link of an invitation. A cluster without --public-url does not know its own
// address, and returns only a path.
func (s *Conn) Absolute(i *client.Invitation) {
	if i != nil && strings.HasPrefix(i.Link, "/") {
		i.Link = strings.TrimRight(s.FirstEndpoint, "/") + i.Link
	}
}

// DataFlags reach the data plane. The control plane is needed for the decimals of capabilities that
// are not built in.
type DataFlags struct {
	Endpoint []string `help:"Data plane URL of a node; repeatable." env:"BURSAR_ENDPOINT" default:"http://127.0.0.1:7070" placeholder:"URL"`
	Admin    []string `help:"Control plane URL of a node. It is used only to look up how many decimal places a custom metric has." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	Output   string   `short:"o" help:"Output format: table or json." env:"BURSAR_OUTPUT" enum:"table,json" default:"table"`
	TokenFlags
}

// With connects to both planes, calls do, and explains its error.
func (f *DataFlags) With(k *kong.Context, do func(s *Conn, c *client.Client) error) error {
	token, err := f.Secret() // a service token, which no login has
	if errors.Is(err, ErrNoToken) {
		err = message.New("%w\nThis command needs a service token, and cannot use a login. An owner can create one with: bursar token create NAME --role service --account ACCOUNT", err)
	}
	if err != nil {
		return UsageError{err}
	}
	return WithAdmin(f.Admin, &f.TokenFlags, f.Output, k, func(s *Conn) error {
		silent := slog.New(slog.DiscardHandler) // the commands print warnings and rejections themselves
		c, err := client.New(client.Options{Endpoints: WithScheme(f.Endpoint), Token: token, UsageLog: silent})
		if err != nil {
			return UsageError{fmt.Errorf("--endpoint: %w", err)}
		}
		defer c.Close()
		return do(s, c)
	})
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

// CapabilityByID returns a capability, which says how to write amounts. It knows the built-in ones, and
// reads the others from the cluster once.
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
	known := strings.Join(slices.Sorted(maps.Keys(s.caps)), ", ")
	return client.Capability{}, UsageError{message.New("There is no metric %q. Choose from: %s.", id, known)}
}

// KnownCapabilities returns the capabilities that need not be read from the cluster.
func (s *Conn) KnownCapabilities() map[string]client.Capability {
	if s.caps == nil {
		s.caps = make(map[string]client.Capability)
		for _, c := range schema.Builtins() {
			if price.UsageOf([]byte(c.ID)).Extended() {
				continue // a user may have defined it otherwise before it was built in
			}
			s.caps[c.ID] = client.Capability{ID: c.ID, Unit: c.Unit, Decimals: int(c.Decimals), Builtin: true}
		}
	}
	return s.caps
}

// Decimals is capability for output. If the capability cannot be found, amounts are shown in its
// smallest unit.
func (s *Conn) Decimals(ctx context.Context, id string) client.Capability {
	c, err := s.CapabilityByID(ctx, id)
	if err != nil {
		return client.Capability{ID: id}
	}
	return c
}

// First returns up to limit items, or all if limit is 0.
func First[T any](seq iter.Seq2[T, error], limit int) ([]T, error) {
	var items []T
	for item, err := range seq {
		if err != nil {
			return nil, err
		}
		if items = append(items, item); len(items) == limit {
			break
		}
	}
	return items, nil
}

// Confirm asks before something that cannot be undone. Without a terminal it needs --yes.
func Confirm(k *kong.Context, given bool, question string) error {
	if given {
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

func NonEmpty(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
