package ledger

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// takeBackup takes a backup of the cluster through node i.
func takeBackup(c *e2e.Cluster, i int) (file string) {
	c.T.Helper()
	file = filepath.Join(c.T.TempDir(), "bursar.backup")
	c.Must("backup", file, "--admin", "http://"+c.Nodes[i].Admin)
	return file
}

// startRestored starts a cluster of n nodes the first of which has the backup.
func startRestored(t *testing.T, n int, token, file string, more ...string) *e2e.Cluster {
	t.Helper()
	c := e2e.StartCluster(t, n, func(node *e2e.Node) {
		if node.Name == "node-1" {
			args := append([]string{"restore", file, "--node-id", node.Name, "--data-dir", node.Dir}, more...)
			p := e2e.Launch(t, filepath.Join(t.TempDir(), "log"), nil, args...)
			if code := p.Wait(e2e.CommandWithin); code != e2e.ExitDone {
				t.Fatalf("restore: exit code %d\n%s", code, p.Logged())
			}
		}
	})
	c.Token = token
	return c
}

// readBooks reads what two clusters are compared by, as the API tells it, without what each has of its own.
func readBooks(c *e2e.Cluster, i int) map[string]any {
	c.T.Helper()
	all := map[string]any{}
	for _, path := range []string{
		"/v1/entity-types", "/v1/capabilities", "/v1/accounts", "/v1/tokens",
		"/v1/accounts/" + e2e.Account + "/entities", "/v1/accounts/" + e2e.Account + "/assignments",
		"/v1/accounts/" + e2e.Account + "/ledger?limit=1000",
		"/v1/accounts/" + e2e.Account + "/balances", "/v1/accounts/" + e2e.Account + "/tree",
	} {
		var answer map[string]any
		if err := c.Get(i, path, &answer); err != nil {
			c.T.Fatal(err)
		}
		if answer["next"] != nil {
			c.T.Fatalf("%s has another page: the test compares one", path)
		}
		for _, item := range answer["items"].([]any) {
			for _, own := range []string{"leased", "in_doubt", "reserved", "available", "remaining", "utilization"} {
				delete(item.(map[string]any), own)
			}
		}
		all[path] = answer["items"]
	}
	return all
}

// A backup of a running cluster becomes a cluster with the same books. What the
// old nodes had for calls under way is room for nobody until it is decided on;
// then the rest of the budget is spendable to exactly the limit.
func TestBackupBecomesAClusterWithTheSameBooks(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	const team = "team"
	limit, spent := suite.Size[int64](150, 600), suite.Size[int64](40, 250)
	old := e2e.StartCluster(t, 3, nil)
	old.MakeTeam(team, limit)
	var token client.Token
	if err := old.Insist(http.MethodPost, "http://"+old.Nodes[1].Admin+"/v1/tokens", client.Token{Name: "gateway", Role: "service"}, &token); err != nil {
		t.Fatal(err)
	}
	l := &e2e.Load{C: old, Team: team, Limit: limit}
	l.Pick = l.AnyNode
	var reservations []string
	for i := range spent {
		reservation, _ := l.Reserve(t.Context(), time.Minute, true)
		l.Ingest(t.Context(), fmt.Sprintf("evt-%d", i), reservation)
		reservations = append(reservations, reservation)
	}
	l.Faults()
	old.Settles(team, spent, 20*time.Second)
	under, ok := l.Reserve(t.Context(), time.Minute, true) // a call under way when the backup is taken
	if !ok {
		t.Fatal("refused")
	}
	file := takeBackup(old, 2)
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for name, secret := range map[string]string{"root": old.Token, "service": token.Token} {
		if bytes.Contains(data, []byte(secret)) {
			t.Errorf("the backup has the %s token in it", name)
		}
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != node.ModePrivate {
		t.Errorf("the backup's mode is %v (%v), want 0600", info.Mode(), err)
	}
	want := readBooks(old, 0)
	for _, node := range old.Nodes {
		node.Kill()
	}

	c := startRestored(t, 3, old.Token, file)
	for i := range c.Nodes {
		if diff := cmp.Diff(want, readBooks(c, i)); diff != "" {
			t.Fatalf("%s (-of the old cluster +of the new):\n%s", c.Nodes[i].Name, diff)
		}
	}
	b, err := c.Balance(1, team)
	if err != nil || b.Used != spent || b.InDoubt == 0 || *b.Available != limit-spent-b.InDoubt {
		t.Fatalf("restored: %+v (%v), want %d used and the old nodes' leases in doubt", b, err, spent)
	}
	t.Logf("in doubt after the restoring: %d of %d", b.InDoubt, limit)
	var verified client.AuditVerification
	if err := c.Get(0, "/v1/audit/verify", &verified); err != nil || !verified.Valid {
		t.Errorf("audit trail: %+v %v", verified, err)
	}

	// The call that was under way is charged, once, and what was recorded before is a duplicate.
	after := &e2e.Load{C: c, Team: team, Limit: limit}
	after.Pick = after.AnyNode
	after.Ingest(t.Context(), "evt-under-way", under)
	for i, reservation := range reservations[:10] {
		after.Ingest(t.Context(), fmt.Sprintf("evt-%d", i), reservation)
	}
	doubt := b.InDoubt - 1 // that call was on an old node's lease
	settlesInDoubt(c, team, spent+1, doubt)
	// Before the doubt is resolved, exactly the rest is spendable: nobody is let into what may be spent.
	spendUntilDoubt(after, t, limit-spent-1-doubt)
	for _, node := range old.Nodes {
		if err := c.Insist(http.MethodPost, "http://"+c.Nodes[0].Admin+"/v1/cluster/nodes/"+node.Name+"/forfeit", client.ForfeitNode{}, nil); err != nil {
			t.Fatal(err)
		}
	}
	spendRoom(after, t, doubt)
	after.Faults()
	c.Settles(team, limit, 20*time.Second)
	c.StopAll()
}

// spendRoom spends until the first proven refusal, which must come after exactly room calls.
func spendRoom(l *e2e.Load, t *testing.T, room int64) {
	t.Helper()
	for n := int64(0); ; n++ {
		reservation, ok := l.Reserve(t.Context(), time.Minute, false)
		if !ok {
			if n != room {
				t.Errorf("%d calls were let in, want exactly %d", n, room)
			}
			return
		}
		l.Ingest(t.Context(), "evt-"+reservation, reservation)
	}
}

// spendUntilDoubt makes exactly room calls. The next one is neither let in nor refused.
func spendUntilDoubt(l *e2e.Load, t *testing.T, room int64) {
	t.Helper()
	ctx, cancel := e2e.Within(t, 2*time.Minute)
	defer cancel()
	for n := range room {
		reservation, ok := l.Reserve(ctx, time.Minute, false)
		if !ok {
			t.Fatalf("%d calls were let in, want exactly %d", n, room)
		}
		l.Ingest(ctx, "evt-"+reservation, reservation)
	}
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		check := client.CheckRequest{Account: e2e.Account, Entities: []string{l.Team}, ReserveTTLMS: 60_000}
		status, body, err := l.C.Do(ctx, http.MethodPost, "http://"+l.C.Nodes[0].HTTP+"/v1/check", check)
		if err == nil && status == http.StatusOK {
			t.Fatalf("a call that only the leases in doubt could cover was decided: %s", body)
		}
		if err == nil && !strings.Contains(string(body), "a node that is down") {
			err = fmt.Errorf("%d %s", status, body)
		}
		return err
	})
}

// settlesInDoubt waits until every node shows so much used, nothing held and so much in doubt.
func settlesInDoubt(c *e2e.Cluster, team string, used, inDoubt int64) {
	c.T.Helper()
	for i := range c.Nodes {
		e2e.Eventually(c.T, 20*time.Second, func() error {
			b, err := c.Balance(i, team)
			if err == nil && (b.Used != used || b.Reserved != 0 || b.InDoubt != inDoubt) {
				err = fmt.Errorf("%s: used %d, reserved %d, in_doubt %d; want %d, 0, %d", c.Nodes[i].Name, b.Used, b.Reserved, b.InDoubt, used, inDoubt)
			}
			return err
		})
	}
}

// A backup under load is of one moment: its ledger and its balances agree, and
// whatever had been acknowledged before it was asked for is in it.
func TestBackupUnderLoadIsOfOneMoment(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	const team, limit = "team", 1_000_000
	old := e2e.StartCluster(t, 3, nil)
	old.MakeTeam(team, limit)
	l := &e2e.Load{C: old, Team: team, Limit: limit}
	l.Pick = l.AnyNode
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			default:
				l.Ingest(t.Context(), fmt.Sprintf("evt-%d", i), "")
			}
		}
	}()
	e2e.Eventually(t, 20*time.Second, func() error {
		if n := l.Settled.Load(); n < 100 {
			return fmt.Errorf("%d events", n)
		}
		return nil
	})
	l.Mu.Lock()
	before := len(l.Acked)
	l.Mu.Unlock()
	file := takeBackup(old, 1)
	close(stop)
	<-stopped
	l.Faults()
	for _, node := range old.Nodes {
		node.Kill()
	}

	c := startRestored(t, 1, old.Token, file, "--in-doubt", "free")
	lines := c.Ledger(0)
	b, err := c.Balance(0, team)
	if err != nil || b.Used != int64(len(lines)) || b.InDoubt != 0 {
		t.Errorf("%d lines, and a balance of %d used, %d in doubt (%v); want as many and no doubt", len(lines), b.Used, b.InDoubt, err)
	}
	t.Logf("%d events before the backup, %d in it, %d in all", before, len(lines), len(l.Acked))
	for _, id := range l.Acked[:before] {
		if len(lines[id]) != 1 {
			t.Errorf("%s was acknowledged before the backup and is %d times in it", id, len(lines[id]))
		}
	}
}

func TestBadBackupsAndRestoresAreRefused(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	c := e2e.StartCluster(t, 1, nil)
	c.MakeTeam("team", 10)
	file := takeBackup(c, 0)
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	write := func(name string, data []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, data, node.ModePrivate); err != nil {
			t.Fatal(err)
		}
		return path
	}
	flipped := bytes.Clone(whole)
	flipped[len(flipped)/2] ^= 1
	newer, err := zstd.DecodeTo(nil, whole)
	if err != nil {
		t.Fatal(err)
	}
	newer[11] = 99 // the format's last byte
	target := func(name string) []string {
		return []string{"--node-id", "node-1", "--data-dir", filepath.Join(dir, name)}
	}
	var auditor client.Token
	if err := c.Insist(http.MethodPost, "http://"+c.Nodes[0].Admin+"/v1/tokens", client.Token{Name: "a", Role: "admin"}, &auditor); err != nil {
		t.Fatal(err)
	}
	restore := func(path string, to ...string) []string { return append([]string{"restore", path}, to...) }
	for _, tt := range []struct {
		name string
		args []string
		code int
		want []string
	}{
		{"cut short", restore(write("cut", whole[:len(whole)-9]), target("a")...), e2e.ExitFailed, []string{"not a complete backup", "ends early"}},
		{"damaged", restore(write("flipped", flipped), target("b")...), e2e.ExitFailed, []string{"not a complete backup"}},
		{"something else", restore(write("foreign", []byte(strings.Repeat("hello, world\n", 100))), target("c")...), e2e.ExitFailed, []string{"not a complete backup", "begin like one"}},
		{"empty", restore(write("nothing", nil), target("d")...), e2e.ExitFailed, []string{"not a complete backup"}},
		{"of another format", restore(write("newer", newer), target("e")...), e2e.ExitFailed, []string{"format"}},
		{"more than a backup", restore(write("longer", append(bytes.Clone(whole), 0)), target("f")...), e2e.ExitFailed, []string{"goes on after its end"}},
		{"no such file", restore(filepath.Join(dir, "none"), target("g")...), e2e.ExitFailed, []string{"no such file"}},
		{"directory of a running node", restore(file, "--node-id", "node-1", "--data-dir", c.Nodes[0].Dir), e2e.ExitFailed, []string{"in use by another bursar process"}},
		{"directory with something in it", restore(file, "--node-id", "node-1", "--data-dir", dir), e2e.ExitFailed, []string{"empty directory"}},
		{"no node id", restore(file, "--data-dir", filepath.Join(dir, "h")), cli.ExitUsage, []string{"--node-id"}},
		{"unknown fate", append(restore(file, target("i")...), "--in-doubt", "maybe"), cli.ExitUsage, []string{"--in-doubt"}},
		{"checked", restore(file, "--check"), e2e.ExitDone, []string{"a complete backup as of index"}},
		{"checked and damaged", restore(filepath.Join(dir, "flipped"), "--check"), e2e.ExitFailed, []string{"not a complete backup"}},
		{"backup over a file", []string{"backup", file, "--admin", c.Nodes[0].Admin}, cli.ExitUsage, []string{"--force"}},
		{"backup with an admin's token", []string{"backup", filepath.Join(dir, "j"), "--admin", c.Nodes[0].Admin, "--token", auditor.Token}, e2e.ExitFailed, []string{"an access token with the role backup or root"}},
		{"backup of nobody", []string{"backup", filepath.Join(dir, "k"), "--admin", e2e.Loopback(1)}, e2e.ExitFailed, []string{e2e.Loopback(1)}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			code, output := c.In(t).Command(tt.args...)
			if code != tt.code {
				t.Errorf("exit code %d, want %d", code, tt.code)
			}
			for _, part := range tt.want {
				if !strings.Contains(output, part) {
					t.Errorf("lacks %q:\n%s", part, output)
				}
			}
		})
	}
	for name := range strings.SplitSeq("abcdefghi", "") {
		if entries, err := os.ReadDir(filepath.Join(dir, name)); err == nil && len(entries) > 1 {
			t.Errorf("a restoring that failed left %v", entries)
		}
	}
	for _, name := range []string{"j", "k"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			t.Errorf("a backup that failed left a file")
		}
	}
	if left, _ := filepath.Glob(filepath.Join(dir, ".*")); len(left) > 0 {
		t.Errorf("failed backups left %v", left)
	}
	if again := c.Must("backup", file, "--admin", c.Nodes[0].Admin, "--force", "--output", "json"); !json.Valid([]byte(again)) {
		t.Errorf("--output json: %s", again)
	}
}
