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

// A context supplies what a command is not told. A token or an address that is given sets it aside, so scripts
// behave the same on a machine where somebody has logged in, and a login's token goes to no other address.
// Only the flag --context wins over the environment.

const (
	envContext   = "BURSAR_CONTEXT"
	defaultAdmin = "http://127.0.0.1:7080"
)

// NamedContext is the context that a command uses.
type NamedContext struct {
	Name string
	*login.Context
}

func NoContext(name string) error {
	return UsageError{message.New("There is no context %q. To see the contexts, run bursar context list.", name)}
}

// Context returns the name of the context that a command line or the environment asks for, or "".
func (l *CommandLine) Context() string { return cmp.Or(l.flags["context"], os.Getenv(envContext)) }

// Chosen returns that context or else the current one. It returns nil if there is none.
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

// applying returns the context that a command of the control plane uses, or nil. admin and token say what else
// than its command line gives it; admin is empty if nothing does.
func (l *CommandLine) applying(admin string, token bool) (*NamedContext, error) {
	if l.Has("context") {
		admin, token = "", false
	}
	admin, token = cmp.Or(l.flags["admin"], admin), token || l.Has("token") || l.Has("token-file")
	c, err := l.Chosen()
	switch {
	case err != nil && token && l.Context() == "":
		return nil, nil // a script with its own token does not depend on the file
	case c == nil || admin != "" && strings.TrimRight(WithScheme([]string{admin})[0], "/") != strings.TrimRight(c.Admin, "/"):
		return nil, err
	case token && !l.Has("context") && (c.Login != nil || c.TokenFile != "" || c.LoggedOut):
		return nil, nil
	}
	return c, nil
}

// ContextFor is applying for a command whose flags have been parsed.
func (l *CommandLine) ContextFor(endpoints []string, t *TokenFlags) (*NamedContext, error) {
	admin := strings.Join(endpoints, ",")
	if admin == defaultAdmin {
		admin = os.Getenv("BURSAR_ADMIN")
	}
	if l.Has("admin") {
		l.flags["admin"] = strings.Join(endpoints, ",") // it is repeatable
	}
	return l.applying(admin, t.Token != "" || t.TokenFile != "")
}

// credentials returns where a command reaches the control plane and with which token. c is the context whose
// login that is, or nil.
func (l *CommandLine) credentials(
	ctx context.Context, endpoints []string, t *TokenFlags,
) (_ []string, token string, c *NamedContext, err error) {
	if c, err = l.ContextFor(endpoints, t); err != nil {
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
	if token, err = t.Secret(); err != nil {
		if t.Token == "" && t.TokenFile == "" {
			err = message.New("%w Or log in with bursar login URL.", err)
			if other, _ := l.Chosen(); c == nil && other != nil && other.Login != nil {
				err = message.New("%w\nYou are logged in to a different address, %s. To use that login, unset BURSAR_ADMIN and leave out --admin.", err, other.Admin)
			}
		}
		return nil, "", nil, UsageError{err}
	}
	return endpoints, token, nil, nil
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

// Explain says what to do if the cluster has refused the token of a login. c may be nil.
func (c *NamedContext) Explain(err error) error {
	if c == nil || c.Login == nil || !errors.Is(err, client.ErrUnauthorized) {
		return err
	}
	return message.New("%w Either the login was revoked, or your membership is suspended.\nTo log in again, run: %s", login.ErrEnded, input.Command("login %s", c.Login.URL))
}

// WithDefaultAccount returns a command line with the context's account in its place, if it lacks one. A login
// reaches one account, so with a login a first argument that is not that account is the next argument.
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

// accountContext returns the context that has the account of a command which is not parsed yet, or nil.
func (l *CommandLine) accountContext() *NamedContext {
	if !l.takesAccount() {
		return nil
	}
	// A file of flags may have a token, which is known only after parsing.
	token := os.Getenv("BURSAR_TOKEN")+os.Getenv("BURSAR_TOKEN_FILE")+os.Getenv("BURSAR_CONFIG") != "" ||
		l.Has("config")
	if c, _ := l.applying(os.Getenv("BURSAR_ADMIN"), token); c != nil && c.Account != "" { // the command reports an error
		return c
	}
	return nil
}

// takesAccount reports whether a command's first argument is an account that a context may supply. Changes of
// an account itself always name it.
func (l *CommandLine) takesAccount() bool {
	n := l.node
	return len(n.Positional) > 0 && n.Positional[0].Name == "account" && n.Positional[0].Required && findFlag(n, "--admin") != nil &&
		(n.Parent.Name != "account" || n.Name == "get")
}

var ErrNoLogin = UsageError{message.New("You are not logged in. Run bursar login URL.")}
