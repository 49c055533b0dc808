package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/durable"
)

// Bounds of the first token.
const (
	RootTokenEnv      = "BURSAR_ROOT_TOKEN"
	firstServiceEnv   = "BURSAR_FIRST_SERVICE_TOKEN"
	firstBackupEnv    = "BURSAR_FIRST_BACKUP_TOKEN"
	RootTokenFile     = "root-token"
	newRootTokenFile  = "new-root-token"
	MinRootTokenBytes = 16
	maxRootTokenBytes = 512
	rootTokenPoll     = 200 * time.Millisecond
	rootTokenRetry    = 5 * time.Second
	rootTokenPage     = 100
)

// RootTokenFromEnv returns BURSAR_ROOT_TOKEN. There is no flag for it, because every user of a
// machine can read command lines.
func RootTokenFromEnv() (string, error) { return checkToken(RootTokenEnv, os.Getenv(RootTokenEnv)) }

// FirstToken is a token for all accounts that a new cluster gets along with its root token. An installer can
// so give gateways and backup jobs their own before the cluster exists.
type FirstToken struct {
	Name   string
	Role   schema.Role
	Secret string
}

// FirstTokensFromEnv returns the tokens in BURSAR_FIRST_SERVICE_TOKEN and BURSAR_FIRST_BACKUP_TOKEN.
func FirstTokensFromEnv(root string) (all []FirstToken, err error) {
	taken := map[string]string{root: RootTokenEnv}
	for _, t := range []FirstToken{
		{firstServiceEnv, schema.RoleService, os.Getenv(firstServiceEnv)},
		{firstBackupEnv, schema.RoleBackup, os.Getenv(firstBackupEnv)},
	} {
		if t.Secret, err = checkToken(t.Name, t.Secret); err != nil {
			return nil, err
		}
		if t.Secret == "" {
			continue
		}
		if other := taken[t.Secret]; other != "" {
			return nil, fmt.Errorf("%s and %s are the same; give each a token of its own", other, t.Name)
		}
		taken[t.Secret], all = t.Name, append(all, t)
	}
	return all, nil
}

// checkToken returns the token in the value of a variable, if it has one.
func checkToken(name, value string) (string, error) {
	token := strings.TrimSpace(value)
	switch {
	case token == "":
		return "", nil
	case len(token) < MinRootTokenBytes:
		return "", fmt.Errorf("%s is shorter than %d bytes and could be guessed; make one with: openssl rand -base64 32", name, MinRootTokenBytes)
	case len(token) > maxRootTokenBytes:
		return "", fmt.Errorf("%s is longer than %d bytes", name, maxRootTokenBytes)
	}
	return token, nil
}

// rootToken gives a cluster its first token. The node that leads does it, with the token that it
// was given or with a new one, and only while the cluster has no root token. So a revoked token
// does not come back because an old environment still has it. A new token is in the file before it
// is in the log. Otherwise a crash in between could lock everybody out.
type rootToken struct {
	given   string       // empty: make one
	others  []FirstToken // made before the root token, and so never after it
	dir     string
	machine *fsm.Machine
	cluster tokenCluster
	log     *slog.Logger
	first   func(context.Context) error // what must be in the log before the token
}

// tokenCluster is what rootToken needs of a cluster.Node.
type tokenCluster interface {
	Status() cluster.Status
	Barrier(ctx context.Context) (index uint64, err error)
	ProposeQuick(ctx context.Context, actor schema.Actor, body fsm.Body) (index uint64, err error)
}

// ensure returns once the local replica has a root token, or with ctx's error.
func (r *rootToken) ensure(ctx context.Context) error {
	ticker := time.NewTicker(rootTokenPoll)
	defer ticker.Stop()
	for {
		done, err := r.present()
		if done || err != nil {
			return err
		}
		if r.cluster.Status().State == "leader" {
			if err := r.create(ctx); err != nil && ctx.Err() == nil {
				r.log.Warn("the root token is not in place yet", "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
	}
}

// present reports whether the local replica has a root token.
func (r *rootToken) present() (bool, error) {
	return r.has(func(t schema.Token) bool { return t.Role == schema.RoleRoot })
}

// has reports whether the local replica has a token for which match is true.
func (r *rootToken) has(match func(schema.Token) bool) (bool, error) {
	for after := ""; ; {
		items, next, err := r.machine.ListTokens("", after, rootTokenPage)
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(items, match) {
			return true, nil
		}
		if next == "" {
			return false, nil
		}
		after = next
	}
}

// create proposes the token. It looks again behind a barrier first, because another leader's token
// may be on its way.
func (r *rootToken) create(ctx context.Context) error {
	if _, err := r.cluster.Barrier(ctx); err != nil {
		return err
	}
	if done, err := r.present(); done || err != nil {
		return err
	}
	if err := r.first(ctx); err != nil {
		return err
	}
	for _, t := range r.others {
		if err := r.putOnce(ctx, t); err != nil {
			return fmt.Errorf("%s: %w", t.Name, err)
		}
	}
	return r.putRoot(ctx)
}

// putRoot proposes the root token under the cluster's own ID. A leader that was deposed since its
// barrier and its successor may both get here, and the log takes only one token with that ID.
func (r *rootToken) putRoot(ctx context.Context) error {
	id := strings.TrimPrefix(r.cluster.Status().ClusterID, "clu_")
	if r.given != "" {
		return r.put(ctx, id, FirstToken{Name: RootTokenEnv, Role: schema.RoleRoot, Secret: r.given})
	}
	secret, err := secretInFile(r.path())
	if err != nil {
		return err
	}
	err = r.put(ctx, id, FirstToken{Name: "first start", Role: schema.RoleRoot, Secret: secret})
	if refusal, refused := errors.AsType[*schema.Error](err); refused && refusal.Code == schema.CodeConflict {
		return os.Remove(r.path()) // another node has the token that works
	}
	if err == nil {
		r.log.Info("a root token was created; it is in the data directory", "file", r.path())
	}
	return err
}

func (r *rootToken) put(ctx context.Context, id string, t FirstToken) error {
	_, err := r.cluster.ProposeQuick(ctx, nodeActor(r.cluster.Status().Name), fsm.PutToken{Token: schema.Token{
		ID:     "tok_" + id,
		Name:   t.Name,
		Role:   t.Role,
		Digest: admin.TokenDigest(t.Secret),
	}})
	return err
}

// addIfRequested adds a root token if the data directory has newRootTokenFile, for an operator who has lost theirs. Anyone
// who can create that file can already change the replica. The file becomes RootTokenFile, so it is used once.
func (r *rootToken) addIfRequested(ctx context.Context) error {
	request := filepath.Join(r.dir, newRootTokenFile)
	if _, err := os.Stat(request); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	secret, err := secretInFile(request)
	if err != nil {
		return err
	}
	if _, err := r.cluster.Barrier(ctx); err != nil {
		return err
	}
	if err := r.putOnce(ctx, FirstToken{Name: newRootTokenFile, Role: schema.RoleRoot, Secret: secret}); err != nil {
		return err
	}
	if err := os.Rename(request, r.path()); err != nil {
		return err
	}
	r.log.Warn("a root token was added, because the data directory had "+newRootTokenFile, "file", r.path())
	return durable.SyncDir(vfs.Default, r.dir)
}

// putOnce proposes a token, unless an earlier attempt has stored it.
func (r *rootToken) putOnce(ctx context.Context, t FirstToken) error {
	isStored, err := r.has(func(stored schema.Token) bool { return stored.Digest == admin.TokenDigest(t.Secret) })
	if isStored || err != nil {
		return err
	}
	return r.put(ctx, ulid.Make().String(), t)
}

// secretInFile returns the token in a file, which an earlier attempt may have left. If there is
// none, it makes one.
func secretInFile(path string) (string, error) {
	data, err := os.ReadFile(path)
	if secret := strings.TrimSpace(string(data)); err == nil && len(secret) >= MinRootTokenBytes {
		return secret, nil
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	secret, _ := admin.NewToken()
	return secret, durable.WritePrivate(path, []byte(secret+"\n"))
}

func (r *rootToken) path() string { return filepath.Join(r.dir, RootTokenFile) }

// nodeActor is the actor of a node's own changes in the audit trail.
func nodeActor(name string) schema.Actor { return schema.Actor{Type: "node", ID: name} }
