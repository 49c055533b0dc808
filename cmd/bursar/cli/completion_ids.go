package cli

import (
	"cmp"
	"context"
	"iter"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/login"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// These constants limit the time and size of an ID lookup for tab completion, because the user's shell waits for it.
const (
	completionWait = 2 * time.Second
	maxCompletions = 1_000
)

// idLister fetches the IDs of one kind of resource in an account, as completion candidates.
type idLister func(ctx context.Context, a *client.Admin, account string) []candidate

// idListers maps the name of a flag or argument to the function that fetches the IDs to offer in tab completion. An
// argument named "id" is looked up under the name of its parent command, such as "policy".
var idListers = map[string]idLister{
	"account": func(ctx context.Context, a *client.Admin, _ string) []candidate {
		return listed(a.Accounts(ctx), func(x client.Account) candidate { return candidate{x.ID, x.Name} })
	},
	"entity": listEntities, "parent": listEntities, "under": listEntities,
	"type": func(ctx context.Context, a *client.Admin, _ string) []candidate {
		return listed(a.EntityTypes(ctx), func(x client.EntityType) candidate { return candidate{x.ID, x.Name} })
	},
	"capability": func(ctx context.Context, a *client.Admin, _ string) []candidate {
		return listed(a.Capabilities(ctx), func(x client.Capability) candidate { return candidate{x.ID, x.Unit} })
	},
	"key": func(ctx context.Context, a *client.Admin, account string) []candidate {
		return listed(a.Keys(ctx, account, ""), func(x client.Key) candidate { return candidate{x.ID, x.Name + " of " + x.Entity + ", " + x.Status} })
	},
	"assignment": func(ctx context.Context, a *client.Admin, account string) []candidate {
		return listed(a.Assignments(ctx, account, client.AssignmentFilter{}), func(x client.Assignment) candidate {
			return candidate{x.ID, x.Capability + " of " + x.Entity + ", " + x.Cadence.Period()}
		})
	},
	"policy": func(ctx context.Context, a *client.Admin, account string) []candidate {
		return listed(a.Policies(ctx, account), func(x client.Policy) candidate { return candidate{x.ID, x.Name} })
	},
	"member": func(ctx context.Context, a *client.Admin, account string) []candidate {
		return listed(a.Members(ctx, account), func(x client.Member) candidate { return candidate{x.Email, x.Name} })
	},
	"role": func(ctx context.Context, a *client.Admin, account string) []candidate {
		return listed(a.Roles(ctx, account), func(x client.Role) candidate { return candidate{x.ID, x.Name} })
	},
	"default": func(ctx context.Context, a *client.Admin, account string) []candidate {
		return listed(a.Defaults(ctx, account), func(x client.Default) candidate { return candidate{x.ID, cmp.Or(x.Subject, x.Type)} })
	},
	"trust": func(ctx context.Context, a *client.Admin, account string) []candidate {
		return listed(a.Trusts(ctx, account), func(x client.Trust) candidate { return candidate{x.ID, x.Issuer} })
	},
	"channel": func(ctx context.Context, a *client.Admin, account string) []candidate {
		return listed(a.Channels(ctx, account), func(x client.Channel) candidate { return candidate{word: x.ID} })
	},
	"request": func(ctx context.Context, a *client.Admin, account string) []candidate {
		return listed(a.Requests(ctx, account, "pending"), func(x client.Request) candidate { return candidate{x.ID, x.Reason} })
	},
	"sink": func(ctx context.Context, a *client.Admin, account string) []candidate {
		return listed(a.Sinks(ctx, account), func(x client.Sink) candidate { return candidate{x.ID, x.Type} })
	},
	"provider": func(ctx context.Context, a *client.Admin, account string) []candidate {
		return listed(a.Providers(ctx, account), func(x client.Provider) candidate { return candidate{x.ID, x.Kind} })
	},
	"mcp-server": func(ctx context.Context, a *client.Admin, account string) []candidate {
		return listed(a.MCPServers(ctx, account), func(x client.MCPServer) candidate { return candidate{x.ID, x.URL} })
	},
	"guardrail": func(ctx context.Context, a *client.Admin, account string) []candidate {
		return listed(a.Guardrails(ctx, account), func(x client.Guardrail) candidate { return candidate{x.ID, x.Type} })
	},
	"login": func(ctx context.Context, a *client.Admin, _ string) []candidate {
		return listed(a.Logins(ctx), func(x client.Login) candidate { return candidate{x.ID, x.Client} })
	},
}

func listEntities(ctx context.Context, a *client.Admin, account string) []candidate {
	return listed(a.Entities(ctx, account), func(x client.Entity) candidate { return candidate{x.ID, cmp.Or(x.Name, x.Type)} })
}

func listed[T any](items iter.Seq2[T, error], describe func(T) candidate) []candidate {
	all, _ := First(items, maxCompletions)
	return Mapped(all, describe)
}

// idsOfFlag returns the IDs that can complete a flag's value, given the preceding words of the command line.
func idsOfFlag(ctx context.Context, k *kong.Context, before []string, f *kong.Flag) []candidate {
	if f.Enum != "" {
		return nil
	}
	return ids(ctx, k, withAccount(k.Model.Node, before[:len(before)-1]), f.Name)
}

// idsOfArgument returns the IDs that can complete the next argument. A logged-in user need not type the account first.
func idsOfArgument(ctx context.Context, k *kong.Context, before []string) []candidate {
	words := withAccount(k.Model.Node, before)
	line := scan(k.Model.Node, words)
	positional := line.node.Positional
	at := len(line.arguments)
	if n := len(positional); at >= n && n > 0 && positional[n-1].IsCumulative() {
		at = n - 1
	}
	if at >= len(positional) {
		return nil
	}
	kind := positional[at].Name
	if kind == "id" {
		kind = line.node.Parent.Name
	}
	return ids(ctx, k, words, kind)
}

// withAccount inserts the logged-in user's account into a partly typed command line that omits it. If the command takes
// no argument but the account, the line is left unchanged, so that the account itself can be completed.
func withAccount(root *kong.Node, words []string) []string {
	line := scan(root, words)
	c := line.accountContext()
	if c == nil || c.Login == nil || len(line.node.Positional) == 1 || len(line.arguments) > 0 && words[line.arguments[0]] == c.Account {
		return words
	}
	return slices.Insert(slices.Clone(words), line.afterCommand, c.Account)
}

// ids fetches the IDs of one kind of resource from the cluster and account that a partial command line selects.
func ids(ctx context.Context, k *kong.Context, words []string, kind string) []candidate {
	if kind == "context" {
		all, err := login.DefaultStore().Read()
		if err != nil {
			return nil
		}
		return Mapped(sorting.Keys(all.Contexts),
			func(name string) candidate { return candidate{name, all.Contexts[name].Admin} })
	}
	line, list := scan(k.Model.Node, words), idListers[kind]
	if list == nil || findFlag(line.node, "--admin") == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, completionWait)
	defer cancel()
	token := TokenFlags{cmp.Or(line.flags["token"], os.Getenv("BURSAR_TOKEN")), cmp.Or(line.flags["token-file"], os.Getenv("BURSAR_TOKEN_FILE"))}
	if token.TokenFile == ToStdio {
		return nil
	}
	endpoints, secret, _, err := line.credentials(ctx, strings.Split(cmp.Or(line.flags["admin"], os.Getenv("BURSAR_ADMIN"), defaultAdmin), ","), &token)
	if err != nil {
		return nil
	}
	a, err := client.NewAdmin(WithScheme(endpoints), secret)
	if err != nil {
		return nil
	}
	defer a.Close()
	account := line.flags["account"]
	if p := line.node.Positional; len(line.arguments) > 0 && len(p) > 0 && p[0].Name == "account" {
		account = words[line.arguments[0]]
	} else if c := line.accountContext(); c != nil {
		account = c.Account
	}
	found := list(ctx, a.Stale(), account)
	for i := range found { // Escape control characters, because other users wrote the candidates' help texts.
		found[i].help = strings.TrimPrefix(Visible(found[i].help), "-")
	}
	return slices.DeleteFunc(found, func(c candidate) bool { return strings.Trim(c.word, safeInShell) != "" })
}

// safeInShell lists the characters that a shell can insert into a command line without quoting.
const safeInShell = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-.:@/+=,"
