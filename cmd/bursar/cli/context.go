package cli

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/login"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

// A context is a saved cluster address, account and login, which a command uses when no flag gives them. An explicit
// token or a different address disables the context. So scripts behave the same on a machine where a user has logged
// in, and a login's token goes to no other address. With the flag --context, the context takes precedence over an
// address or token in the environment.

const (
	envContext   = "BURSAR_CONTEXT"
	defaultAdmin = "http://127.0.0.1:7080"
)

// ErrNoLogin is returned when a command needs a login and the user is not logged in.
var ErrNoLogin = UsageError{message.New("You are not logged in. Run bursar login URL.")}

// NoContext returns the usage error for a context name that is not in the contexts file.
func NoContext(name string) error {
	return UsageError{message.New("There is no context %q. To see the contexts, run bursar context list.", name)}
}

// NamedContext is an entry of the contexts file (a saved cluster address, account and login) with the entry's name.
type NamedContext struct {
	Name string
	*login.Context
}

func (c *NamedContext) tokens(ctx context.Context) (*login.Login, error) {
	if c == nil || c.Login == nil {
		return nil, ErrNoLogin
	}
	return login.DefaultStore().Tokens(ctx, c.Name, c.Login)
}

// GatewayToken returns the login's token for AI calls.
func (c *NamedContext) GatewayToken(ctx context.Context) (string, error) {
	l, err := c.tokens(ctx)
	if err != nil {
		return "", err
	}
	if l.Entity == "" {
		return "", message.New("You cannot make AI calls in %s, because you did not have that permission when you logged in. Ask an admin for a role that allows personal keys, then log in again.", c.Account)
	}
	return l.AccessToken, nil
}

// ControlToken returns the login's token for the control plane.
func (c *NamedContext) ControlToken(ctx context.Context) (string, error) {
	l, err := c.tokens(ctx)
	if err != nil {
		return "", err
	}
	if l.ControlToken == "" {
		return "", UsageError{message.New("Your login is for AI calls only. Log in again without --gateway-only.")}
	}
	return l.ControlToken, nil
}

// Explain replaces the cluster's rejection of a login's token with advice to log in again. The receiver may be nil.
func (c *NamedContext) Explain(err error) error {
	if c == nil || c.Login == nil || !errors.Is(err, client.ErrUnauthorized) {
		return err
	}
	return message.New("%w Either the login was revoked, or your membership is suspended.\nTo log in again, run: %s", login.ErrEnded, input.Command("login %s", c.Login.URL))
}

// Context returns the context name given by --context or BURSAR_CONTEXT, or "" if neither is set.
func (l *CommandLine) Context() string { return cmp.Or(l.flags["context"], os.Getenv(envContext)) }

// Chosen returns the saved context named by --context or BURSAR_CONTEXT, or else the current context, or else nil.
func (l *CommandLine) Chosen() (*NamedContext, error) {
	all, err := login.DefaultStore().Read()
	if err != nil {
		return nil, UsageError{err}
	}
	name := cmp.Or(l.Context(), all.Current)
	switch {
	case all.Contexts[name] != nil:
		return &NamedContext{name, all.Contexts[name]}, nil
	case l.Context() != "":
		return nil, NoContext(name)
	}
	return nil, nil
}

// applying returns the saved context (address, account and login) that a control plane command uses, or nil if none
// applies. admin is the address given outside the command line, such as in the environment, or "". hasToken reports
// whether a token was given there.
func (l *CommandLine) applying(admin string, hasToken bool) (*NamedContext, error) {
	if l.Has("context") {
		admin, hasToken = "", false
	}
	admin, hasToken = cmp.Or(l.flags["admin"], admin), hasToken || l.Has("token") || l.Has("token-file")
	c, err := l.Chosen()
	switch {
	case err != nil && hasToken && l.Context() == "":
		return nil, nil // A script with its own token must work even if the contexts file is unreadable.
	case c == nil || admin != "" && strings.TrimRight(WithScheme([]string{admin})[0], "/") != strings.TrimRight(c.Admin, "/"):
		return nil, err
	case hasToken && !l.Has("context") && (c.Login != nil || c.TokenFile != "" || c.LoggedOut):
		return nil, nil
	}
	return c, nil
}

// ContextFor returns the saved context that a command uses, given its parsed flags, or nil if no context applies.
func (l *CommandLine) ContextFor(endpoints []string, tokenFlags *TokenFlags) (*NamedContext, error) {
	admin := strings.Join(endpoints, ",")
	if admin == defaultAdmin {
		admin = os.Getenv("BURSAR_ADMIN")
	}
	if l.Has("admin") {
		// Record every --admin value, because scanning the command line kept only the last.
		l.flags["admin"] = strings.Join(endpoints, ",")
	}
	return l.applying(admin, tokenFlags.Token != "" || tokenFlags.TokenFile != "")
}

// credentials returns the control plane's URLs and the access token for a command. If the token comes from a login,
// credentials also returns the login's context; otherwise the returned context is nil.
func (l *CommandLine) credentials(
	ctx context.Context, endpoints []string, tokenFlags *TokenFlags,
) (_ []string, token string, c *NamedContext, err error) {
	if c, err = l.ContextFor(endpoints, tokenFlags); err != nil {
		return nil, "", nil, err
	}
	if c != nil {
		endpoints = []string{c.Admin}
	}
	switch {
	case c == nil || l.Has("token") || l.Has("token-file"):
	case c.Login != nil || c.LoggedOut:
		token, err = c.ControlToken(ctx)
		return endpoints, token, c, err
	case c.TokenFile != "":
		token, err = ReadSecret("the token file of context "+c.Name, c.TokenFile)
		return endpoints, token, nil, err
	}
	if token, err = tokenFlags.Secret(); err != nil {
		if tokenFlags.Token == "" && tokenFlags.TokenFile == "" {
			err = message.New("%w Or log in with bursar login URL.", err)
			if other, _ := l.Chosen(); c == nil && other != nil && other.Login != nil {
				err = message.New("%w\nYou are logged in to a different address, %s. To use that login, unset BURSAR_ADMIN and leave out --admin.", err, other.Admin)
			}
		}
		return nil, "", nil, UsageError{err}
	}
	return endpoints, token, nil, nil
}

// TokenVariable returns the name of the environment variable that supplies the access token, or "" if none does.
func TokenVariable() string {
	for _, name := range []string{"BURSAR_TOKEN_FILE", "BURSAR_TOKEN"} {
		if os.Getenv(name) != "" {
			return name
		}
	}
	return ""
}

// noteUnusedLogin adds a hint to a refusal if a token from the environment was used in place of the user's login.
func (l *CommandLine) noteUnusedLogin(err error) error {
	isRefusal := errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrNotFound)
	isChosenByFlag := l.Has("context") || l.Has("token") || l.Has("token-file")
	variable := TokenVariable()
	if !isRefusal || isChosenByFlag || variable == "" {
		return err
	}
	c, _ := l.Chosen() // an unreadable file has no login to suggest
	if c == nil || c.Login == nil || c.GatewayOnly {
		return err
	}
	return message.New("%w\nThis command used the token in %s. To use your login, add --context %s.", err, variable, Visible(c.Name))
}

// accountContext returns the saved context from which to take a command's omitted account argument, or nil.
func (l *CommandLine) accountContext() *NamedContext {
	if !l.takesAccount() {
		return nil
	}
	// An explicit token disables a saved login. Assume that a --config file, which is not read yet, holds a token.
	token := os.Getenv("BURSAR_TOKEN")+os.Getenv("BURSAR_TOKEN_FILE")+os.Getenv("BURSAR_CONFIG") != "" ||
		l.Has("config")
	// Ignore a failure to load the saved context, because the command reports it when it connects.
	if c, _ := l.applying(os.Getenv("BURSAR_ADMIN"), token); c != nil && c.Account != "" {
		return c
	}
	return nil
}

// takesAccount reports whether a command's first argument is an account that a saved context may supply. Commands that
// change an account itself must always name the account.
func (l *CommandLine) takesAccount() bool {
	n := l.node
	return len(n.Positional) > 0 && n.Positional[0].Name == "account" && n.Positional[0].Required && findFlag(n, "--admin") != nil &&
		(n.Parent.Name != "account" || n.Name == "get")
}

// WithDefaultAccount inserts the saved context's account into a command line that omits the account argument. The
// account counts as omitted if the first argument is not that account and exactly one required argument is missing. A
// login is valid for only one account, so for a logged-in user it is enough that the command accepts one more argument.
func WithDefaultAccount(root *kong.Node, args []string) []string {
	line := scan(root, args)
	c := line.accountContext()
	if c == nil || len(line.arguments) > 0 && args[line.arguments[0]] == c.Account {
		return args
	}
	required, last := 0, line.node.Positional[len(line.node.Positional)-1]
	for _, p := range line.node.Positional {
		if p.Required {
			required++
		}
	}
	given := len(line.arguments)
	if given == required-1 || given >= required && c.Login != nil && (given < len(line.node.Positional) || last.IsCumulative()) {
		return slices.Insert(slices.Clone(args), line.afterCommand, c.Account)
	}
	return args
}
