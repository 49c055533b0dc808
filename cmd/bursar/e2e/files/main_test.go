// Package files tests `bursar apply`, its pruning and exports against real clusters.
package files

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/cmdline"
	"github.com/bursar-dev/bursar/cmd/bursar/ctl"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// site is a cluster of one node, and the account that a test works in.
type site struct {
	*e2e.Cluster
	account string
	proxy   string // of the commands that run in this process; may be empty
}

func start(t *testing.T, changes ...func(*e2e.Node)) site {
	e2e.NotShort(t)
	key := saved(t, strings.Repeat("k", 32))
	return site{account: "acme", Cluster: e2e.StartCluster(t, 1, func(n *e2e.Node) {
		n.ExtraArgs = append(n.ExtraArgs, "--master-key-file", key, "--outbound-allow", "127.0.0.0/8")
		for _, apply := range changes {
			apply(n)
		}
	})}
}

func saved(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// try sends "METHOD PATH [BODY]". A path without /v1 is in the account.
func (s site) try(request string) (response map[string]any, err error) {
	method, rest, _ := strings.Cut(request, " ")
	path, text, _ := strings.Cut(rest, " ")
	if !strings.HasPrefix(path, "/v1/") {
		path = strings.TrimSuffix("/v1/accounts/"+s.account+path, "/")
	}
	var body any
	if text != "" {
		body = json.RawMessage(text)
	}
	status, data, err := s.Ask(method, "http://"+s.Nodes[0].Admin+path, body)
	if err != nil || status >= http.StatusBadRequest {
		return nil, fmt.Errorf("%s: %d %s %v", request, status, data, err)
	}
	return change.Decode(data), nil
}

func (s site) must(requests ...string) (last map[string]any) {
	s.T.Helper()
	for _, request := range requests {
		var err error
		if last, err = s.try(request); err != nil {
			s.T.Fatal(err)
		}
	}
	return last
}

// parserOf returns a parser of one top-level command, such as the program builds.
func parserOf(t *testing.T, command string, options ...kong.Option) *kong.Kong {
	commands := new(ctl.Commands)
	options = append(options, ctl.Vars(), cli.Durations(), cmdline.OnlyCommand(commands, command))
	options = append(options, kong.BindTo(t.Context(), (*context.Context)(nil)), kong.Bind(ctl.LogLevel("")))
	parser := kong.Must(commands, options...)
	if len(parser.Model.Children) == 0 {
		t.Fatalf("%s is not the name of a command", command)
	}
	return parser
}

// allCommands returns the root of all commands.
var allCommands = sync.OnceValue(func() *kong.Application {
	return kong.Must(new(ctl.Commands), ctl.Vars(), cli.Durations()).Model
})

// run runs a command in this process, where planted bugs reach it.
func (s site) run(args ...string) (stdout, stderr string, status int) {
	var out, bad strings.Builder
	parser := parserOf(s.T, args[0], kong.Writers(&out, &bad))
	k, err := parser.Parse(append(args, "--admin", cmp.Or(s.proxy, "http://"+s.Nodes[0].Admin), "--token", s.Token))
	if err != nil {
		return "", err.Error(), cli.ExitUsage
	}
	if err = k.Run(); err != nil {
		status = 1
		fmt.Fprintln(&bad, err)
	}
	if own, ok := errors.AsType[cli.ExitStatus](err); ok {
		status = int(own)
	} else if _, ok := errors.AsType[cli.UsageError](err); ok {
		status = cli.ExitUsage
	}
	return out.String(), bad.String(), status
}

// apply returns all that the command prints, which must exit with a status.
func (s site) apply(status int, file string, flags ...string) string {
	s.T.Helper()
	stdout, stderr, got := s.run(append([]string{"apply", "-f", saved(s.T, file)}, flags...)...)
	if got != status {
		s.T.Fatalf("apply %s exits with %d, want %d:\n%s%s", flags, got, status, stderr, stdout)
	}
	return stderr + stdout
}

// hasNoDrift also asks as an auditor, who gets no previews.
func (s site) hasNoDrift(file string) {
	s.T.Helper()
	s.apply(0, file, "--dry-run", "--exit-code")
	defer func(root string) { s.Token = root }(s.Token)
	s.Token = change.Text(s.must(`POST /v1/tokens {"name":"nightly","role":"auditor"}`)["token"])
	s.apply(0, file, "--dry-run", "--exit-code")
}

// export returns the files for apply, by name.
func (s site) export() map[string]string {
	s.T.Helper()
	dir, files := s.T.TempDir(), map[string]string{}
	s.MustBursar(0, "account", "export", s.account, dir, "--cluster")
	paths, _ := filepath.Glob(filepath.Join(dir, "*.yaml"))
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			s.T.Fatal(err)
		}
		files[filepath.Base(path)] = string(text)
	}
	return files
}

func contains(t *testing.T, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in:\n%s", want, text)
		}
	}
}
