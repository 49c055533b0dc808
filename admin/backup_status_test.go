package admin

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

func TestABackupTokenCanDoNothingElse(t *testing.T) {
	p := newPlane(t)
	token := p.must("POST", "/v1/tokens", `{"name":"nightly","role":"backup"}`).json["token"].(string)
	opens := map[string]int{"POST /v1/cluster/backup": 200, "POST /v1/cluster/backup/report": 204,
		"POST /v1/cluster/backup/state": 200, "GET /v1/cluster/backup/segment?ledger=acme&through=1": 404}
	fill := strings.NewReplacer("{account}", "acme", "{", "", "}", "")
	for _, c := range append(roleMatrix[:len(roleMatrix):len(roleMatrix)], roleCase{method: "POST", path: "/console/session"}, roleCase{method: "GET", path: "/v1/nothing"}) {
		want, open := opens[c.method+" "+c.path]
		if !open {
			want = 403
		}
		wantStatus(t, c.method+" "+c.path, p.call(token, c.method, fill.Replace(c.path), c.body), want)
	}
	if r := p.call(p.root, "POST", "/v1/tokens", `{"name":"x","role":"backup","account":"acme"}`); r.field() != "account" {
		t.Errorf("a backup token of one account: %d %s", r.status, r.body)
	}
	if fsm.Version2.Admits(fsm.PutToken{Token: fsm.Token{Role: fsm.RoleBackup}}) == nil {
		t.Error("a cluster of version 2 takes a backup token")
	}
}

func TestFailedBackupsAreCountedAndAlertTheOperatorsOnce(t *testing.T) {
	f := newFront(t)
	f.must("POST", "/v1/setup", setupOf("", "ada@initech.test"))
	sdk, err := client.NewAdmin([]string{f.server.URL}, f.root)
	if err != nil {
		t.Fatal(err)
	}
	defer sdk.Close()
	reg := prometheus.NewRegistry()
	backupMetrics(reg, f.machine)
	good, bad := client.BackupReport{Location: "/backups/one.age", Bytes: 7}, client.BackupReport{Location: "/backups", Error: "disk full"}
	for i, step := range []struct {
		report           client.BackupReport
		failures, alerts int
	}{{good, 0, 0}, {bad, 1, 1}, {bad, 2, 1}, {good, 2, 1}, {bad, 3, 2}} {
		if err := sdk.ReportBackup(t.Context(), step.report); err != nil {
			t.Fatal(err)
		}
		s, err := sdk.BackupStatus(t.Context())
		if err != nil || s.Location != good.Location || s.Bytes != 7 || s.Error != step.report.Error || s.Failures != int64(step.failures) {
			t.Fatalf("after report %d: %+v, %v", i, s, err)
		}
		m, err := reg.Gather() // by name: failures, size, time
		if err != nil || m[0].Metric[0].Counter.GetValue() != float64(step.failures) || m[2].Metric[0].Gauge.GetValue() != float64(s.LastSuccessAt.UnixMilli())/1000 {
			t.Errorf("after report %d: %v, %v", i, m, err)
		}
		for account, want := range map[string]int{"initech": step.alerts, "acme": 0} {
			if got := f.must("GET", "/v1/accounts/"+account+"/alerts?event=backup.failed", "").items("event"); len(got) != want {
				t.Errorf("after report %d %s has %d alerts, want %d", i, account, len(got), want)
			}
		}
	}
}
