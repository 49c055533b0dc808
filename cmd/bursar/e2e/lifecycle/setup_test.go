package lifecycle

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

var (
	printedCommand = regexp.MustCompile(`(?m)^  bursar serve --config '?([^'\n]+)`)
	printedLink    = regexp.MustCompile(`/console/#/setup/(bs_\S+)\n`)
)

// setupSecret waits for a node's setup link, and returns its secret.
func setupSecret(t *testing.T, p *e2e.Process) (secret string) {
	t.Helper()
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		found := printedLink.FindStringSubmatch(p.Stdout.String())
		if found == nil {
			return fmt.Errorf("no link yet\n%s", p.Tail())
		}
		secret = found[1]
		return nil
	})
	if strings.Contains(p.Logged(), secret) {
		t.Error("the log has the link's secret")
	}
	return secret
}

func TestThreeNodesFromInitAreSetUpByOneLink(t *testing.T) {
	t.Parallel()
	dir, port, ctx := e2e.DataDir(t), e2e.FreeDevPorts(t), t.Context()
	launch := func(env []string, args ...string) *e2e.Process {
		return e2e.Launch(t, filepath.Join(t.TempDir(), "log"), env, args...)
	}
	control := func(i int) []string { return []string{"http://" + e2e.Loopback(port+e2e.DevAdminOffset+i)} }
	written := launch(nil, "init", "--dir", dir, "--nodes", "3", "--base-port", strconv.Itoa(port))
	if code := written.Wait(e2e.CommandWithin); code != e2e.ExitDone {
		t.Fatalf("init: code %d\n%s", code, written.Tail())
	}
	commands := printedCommand.FindAllStringSubmatch(written.Stdout.String(), -1)
	var nodes []*e2e.Process
	for _, c := range commands {
		nodes = append(nodes, launch(nil, "serve", "--config", c[1]))
	}
	before, other := setupSecret(t, nodes[0]), setupSecret(t, nodes[1])
	nodes[0].Kill()
	fresh := setupSecret(t, launch(nil, "serve", "--config", commands[0][1]))

	setUp := func(secret string, via int) (*client.Admin, error) {
		owner, _, err := client.Setup{Token: secret, Account: "initech", AccountName: "Initech", Email: "ada@initech.test", Password: "correct horse battery staple"}.Complete(ctx, control(via))
		return owner, err
	}
	if _, err := setUp(before, 1); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("the link from before a restart: %v", err)
	}
	owner, err := setUp(fresh, 2)
	if err != nil {
		t.Fatal(err)
	}
	defer owner.Close()
	for _, secret := range []string{fresh, other} {
		if _, err := setUp(secret, 1); !errors.Is(err, client.ErrNotFound) {
			t.Errorf("a link after the setup: %v", err)
		}
	}
	if me, err := owner.Me(ctx); err != nil || !me.Operator || me.GatewayURL != "http://"+e2e.Loopback(port+e2e.DevGatewayOffset+2) {
		t.Errorf("the owner: %+v, %v", me, err)
	}

	// The same server on loopback is reached as the cluster's provider, and not as an account's own.
	local := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"object":"list","id":"c-1","choices":[{"message":{"content":"from next door"}}],"usage":{"prompt_tokens":3,"completion_tokens":2}}`)
	}))
	defer local.Close()
	key, err := owner.CreateKey(ctx, "initech", client.Key{Name: "first", Entity: "general"})
	if err != nil {
		t.Fatal(err)
	}
	tokens, _ := filepath.Glob(filepath.Join(dir, "data", "*", "root-token"))
	root, err := os.ReadFile(tokens[0])
	if err != nil {
		t.Fatal(err)
	}
	for _, account := range []string{"", "initech"} {
		if _, err := owner.PutProvider(ctx, account, client.Provider{ID: "local", Kind: "openai", BaseURL: local.URL + "/v1", Models: []string{"m" + account}}); err != nil {
			t.Fatal(err)
		}
		shared := account == ""
		if call, err := owner.TestGateway(ctx, "initech", client.GatewayTrial{Key: key.Secret, Model: "m" + account}); err != nil || call.OK != shared || (call.Text == "from next door") != shared {
			t.Errorf("a call to the provider of %q: %+v, %v", account, call, err)
		}
		test := launch([]string{"BURSAR_TOKEN=" + strings.TrimSpace(string(root))}, "provider", "test", "local", "--admin", control(1)[0], "--account="+account)
		if code := test.Wait(e2e.CommandWithin); (code == e2e.ExitDone) != shared || strings.Contains(test.Stdout.String(), "--outbound-allow") == shared {
			t.Errorf("provider test of %q: code %d\n%s%s", account, code, test.Stdout, test.Tail())
		}
	}
}
