package monitoring

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/doctor"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// backupKey returns a public key.
func backupKey(t *testing.T) string {
	t.Helper()
	p := launch(t, nil, "backups", "keygen", filepath.Join(t.TempDir(), "key"))
	p.Wait(e2e.CommandWithin)
	return regexp.MustCompile(`age1\w+`).FindString(p.Stdout.String())
}

// diagnose runs the doctor. Its error is nil if the warnings and failures are exactly those in want, each
// as "fail quorum", and the exit code agrees. The test machine's own disk space and date do not count.
func diagnose(t *testing.T, env, args []string, want ...string) error {
	t.Helper()
	p := launch(t, env, append([]string{"doctor", "-o", "json"}, args...)...)
	code := p.Wait(2 * e2e.CommandWithin)
	var report doctor.Report
	if err := json.Unmarshal([]byte(p.Stdout.String()), &report); err != nil {
		return fmt.Errorf("%w\n%s", err, p.Tail())
	}
	var got []string
	for _, f := range report.Findings {
		ofTheMachine := f.Check == "disk" || strings.HasSuffix(f.Message, " days old.")
		if f.Status == doctor.Fail || f.Status == doctor.Warn && !ofTheMachine {
			got = append(got, string(f.Status)+" "+f.Check)
			if f.Fix == "" {
				t.Errorf("no fix: %+v", f)
			}
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(slices.Compact(got), want) || code != min(report.Failures, e2e.ExitFailed) {
		var text strings.Builder
		report.Print(&text)
		return fmt.Errorf("exit code %d; want %q:\n%s", code, want, &text)
	}
	return nil
}

func TestDoctorChecksSettings(t *testing.T) {
	t.Parallel()
	in, stranger := newInstall(t, 3), newInstall(t, 1)
	must(t, nil, "certs", "--dir", filepath.Join(in.dir, "certs"), "--force", "--days", "3", "node-3")
	open := filepath.Join(in.dir, "open-key")
	if err := os.WriteFile(open, make([]byte, 32), 0o600); err != nil || os.Chmod(open, 0o644) != nil {
		t.Fatal(err)
	}
	gateway := filepath.Join(in.dir, "gateway.yaml")
	if err := os.WriteFile(gateway, []byte("gateway: {gateway-addr: '10.0.0.1:7060'}"), 0o600); err != nil {
		t.Fatal(err)
	}
	one := []string{in.settings(0)}
	for name, c := range map[string]struct {
		env        string
		args, want []string
	}{
		"as init wrote them":    {"", []string{in.settings(0), in.settings(1)}, nil},
		"one node, by --config": {"", []string{"--config", stranger.settings(0)}, []string{"warn redundancy"}},
		"of two clusters":       {"", []string{in.settings(1), stranger.settings(0)}, []string{"fail nodes", "warn redundancy"}},
		"no such file":          {"", []string{filepath.Join(in.dir, "none.yaml")}, []string{"fail settings"}},
		"a duration in days":    {"BURSAR_ID_WINDOW=2d", one, nil},
		"a bad flag":            {"BURSAR_PUBLIC_URL=bursar", one, []string{"fail settings"}},
		"a short first token":   {"BURSAR_FIRST_BACKUP_TOKEN=short", one, []string{"fail token"}},
		"expiring certificate":  {"", []string{in.settings(2)}, []string{"fail certificates"}},
		"another's certificate": {"BURSAR_NODE_ID=node-9", one, []string{"fail certificates"}},
		"no master key there":   {"BURSAR_MASTER_KEY_FILE=" + open + "-not", one, []string{"fail master-key"}},
		"a readable master key": {"BURSAR_MASTER_KEY_FILE=" + open, one, []string{"warn master-key"}},
		"a file as data-dir":    {"BURSAR_DATA_DIR=" + open, one, []string{"fail disk"}},
		"bad providers":         {"BURSAR_PROVIDERS=" + gateway, one, []string{"fail providers"}},
		"a bare gateway":        {"", []string{gateway}, []string{"fail token", "warn certificates", "warn master-key"}},
	} {
		if err := diagnose(t, strings.Fields(c.env), c.args, c.want...); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if p := launch(t, nil, "doctor", "--strict", stranger.settings(0)); p.Wait(e2e.CommandWithin) != e2e.ExitFailed || !strings.Contains(p.Stdout.String(), "Fix: Run three") {
		t.Errorf("--strict with a warning: %s", p.Stdout)
	}
}

func TestDoctorChecksARunningCluster(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	in, env := newInstall(t, 3), []string{"BURSAR_TOKEN=" + rootToken}
	nodes := []*e2e.Process{in.start(t, 0), in.start(t, 1), in.start(t, 2)}
	all, first := []string{"--admin", in.admin(0) + "," + in.admin(1) + "," + in.admin(2)}, []string{"--admin", in.admin(0)}
	finds := func(env, args []string, want ...string) {
		t.Helper()
		e2e.Eventually(t, e2e.ReadyWithin, func() error { return diagnose(t, env, args, want...) })
	}
	finds(env, all, "warn backups")

	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.Header.Get("Authorization") != "Bearer right" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		io.WriteString(w, `{"object":"list","data":[{"id":"m"}]}`)
	}))
	defer provider.Close()
	admin, err := client.NewAdmin([]string{"http://" + in.admin(0)}, rootToken)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	set := func(credential, backupError string) {
		t.Helper()
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			if _, err := admin.PutProvider(t.Context(), "", client.Provider{ID: "p", Kind: "openai", BaseURL: provider.URL + "/v1", Credential: credential}); err != nil {
				return err
			}
			return admin.ReportBackup(t.Context(), client.BackupReport{Location: "/backups", Error: backupError})
		})
	}
	set("wrong", "disk full")
	finds(env, all, "fail backups", "fail providers")
	set("right", "")
	finds(env, all)
	finds(env, append([]string{"--backup-age", "1ms"}, all...), "fail backups")
	finds(nil, all, "warn token")
	finds([]string{"BURSAR_TOKEN=wrong"}, all, "fail token")
	finds(env, []string{"--admin", e2e.Loopback(in.port)}, "fail readiness")

	nodes[2].Kill()
	finds(env, first, "fail nodes", "warn redundancy")
	nodes[1].Kill()
	e2e.Eventually(t, e2e.ReadyWithin, func() error { // until then the doctor waits for a read to time out
		if c, err := admin.Cluster(t.Context()); err != nil || c.Leader != nil {
			return fmt.Errorf("still a leader: %v", err)
		}
		return nil
	})
	finds(env, all, "fail nodes", "fail quorum", "fail readiness")
}

func TestDoctorFindsWrongURLsAndMissingPrices(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	in, elsewhere := newInstall(t, 1), httptest.NewServer(http.NotFoundHandler())
	defer elsewhere.Close()
	in.start(t, 0, "--public-url", elsewhere.URL, "--gateway-url", "http://"+in.admin(0), "--builtin-prices=false")
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		return diagnose(t, []string{"BURSAR_TOKEN=" + rootToken}, []string{"--admin", in.admin(0)},
			"fail public-url", "fail gateway-url", "warn prices", "warn backups", "warn redundancy")
	})
}
