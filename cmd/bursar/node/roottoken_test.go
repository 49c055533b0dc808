package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestFirstTokensAreLongAndDistinct(t *testing.T) {
	const root, other = "secret-of-the-root-token", "secret-of-another-token"
	for _, c := range []struct{ service, backup, want string }{
		{"secret", "", "BURSAR_FIRST_SERVICE_TOKEN is shorter"},
		{"", root, "BURSAR_ROOT_TOKEN and BURSAR_FIRST_BACKUP_TOKEN are the same"},
		{other, other + "\n", "BURSAR_FIRST_SERVICE_TOKEN and BURSAR_FIRST_BACKUP_TOKEN are the same"},
	} {
		t.Setenv("BURSAR_FIRST_SERVICE_TOKEN", c.service)
		t.Setenv("BURSAR_FIRST_BACKUP_TOKEN", c.backup)
		if _, err := FirstTokensFromEnv(root); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%v, want %q and no secret", err, c.want)
		}
	}
}

func (r *oneReplica) Status() cluster.Status {
	return cluster.Status{ClusterID: "c", Name: "node-1", State: "leader"}
}

func (r *oneReplica) Barrier(context.Context) (uint64, error) { return 0, nil }

func (r *oneReplica) ProposeQuick(ctx context.Context, _ schema.Actor, body fsm.Body) (uint64, error) {
	return 0, r.propose(ctx, body)
}

func TestADeposedLeaderMakesNoSecondRootToken(t *testing.T) {
	replica := newReplica(t, schema.LatestVersion)
	leader := func(meanwhile func(context.Context) error) *rootToken {
		return &rootToken{dir: t.TempDir(), machine: replica.Machine, cluster: replica, log: slog.New(slog.DiscardHandler), first: meanwhile}
	}
	successor := leader(func(context.Context) error { return nil })
	deposed := leader(successor.create)
	if err := deposed.create(t.Context()); err != nil {
		t.Fatal(err)
	}

	tokens, _, err := replica.ListTokens("", "", rootTokenPage)
	if err != nil || len(tokens) != 1 {
		t.Fatalf("%d root tokens, want 1: %v", len(tokens), err)
	}
	secret, err := os.ReadFile(successor.path())
	if err != nil || tokens[0].Digest != admin.TokenDigest(strings.TrimSpace(string(secret))) {
		t.Errorf("the successor's file does not have the token: %v", err)
	}
	if _, err := os.Stat(deposed.path()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the deposed leader keeps a token that does not work: %v", err)
	}
}

func TestAFileInTheDataDirectoryAddsOneRootToken(t *testing.T) {
	replica := newReplica(t, schema.LatestVersion)
	r := &rootToken{dir: t.TempDir(), machine: replica.Machine, cluster: replica, log: slog.New(slog.DiscardHandler), first: func(context.Context) error { return nil }}
	start := func(want int) {
		t.Helper()
		if err := errors.Join(r.ensure(t.Context()), r.addIfRequested(t.Context())); err != nil {
			t.Fatal(err)
		}
		if tokens, _, err := replica.ListTokens("", "", rootTokenPage); len(tokens) != want {
			t.Fatalf("%d tokens, want %d: %v", len(tokens), want, err)
		}
	}
	start(1)
	request := filepath.Join(r.dir, newRootTokenFile)
	if err := errors.Join(os.Remove(r.path()), os.WriteFile(request, nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	start(2)
	start(2)
	if err := os.Rename(r.path(), request); err != nil { // as after a crash before the rename
		t.Fatal(err)
	}
	start(2)

	secret, _ := os.ReadFile(r.path())
	digest := admin.TokenDigest(strings.TrimSpace(string(secret)))
	if works, err := r.has(func(k schema.Token) bool { return k.Digest == digest && k.Role == schema.RoleRoot }); !works {
		t.Errorf("the file does not have a root token: %v", err)
	}
	if info, err := os.Stat(r.path()); err != nil || info.Mode().Perm() != ModePrivate {
		t.Errorf("others can read the token: %v, %v", info, err)
	}
}
