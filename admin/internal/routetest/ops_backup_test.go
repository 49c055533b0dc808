package routetest

import (
	"bytes"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

func TestBackupIsACopyAsOfItsOwnRecord(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	sdk, err := client.NewAdmin([]string{p.Server.URL}, p.Root)
	if err != nil {
		t.Fatal(err)
	}
	defer sdk.Close()
	var out bytes.Buffer
	index, err := sdk.Backup(t.Context(), &out)
	if err != nil {
		t.Fatal(err)
	}
	info, err := store.CheckBackup(bytes.NewReader(out.Bytes()))
	if applied, _ := p.Machine.Applied(); err != nil || info.Index != applied || info.Index != index {
		t.Fatalf("%+v, %v; want index %d, which the header says is %d", info, err, applied, index)
	}
	if strings.Contains(out.String(), p.Root) {
		t.Error("the root token is in the backup")
	}
	copied := admintest.OpenMachine(t)
	if err := copied.InstallBackup(&out); err != nil {
		t.Fatal(err)
	}
	list, _, err := copied.ListAudit(fsm.AuditFilter{Action: "cluster.backup"}, 0, 10)
	if err != nil || len(list) != 1 || list[0].Index != info.Index || list[0].Actor.Type != "token" {
		t.Errorf("the backup's own record is %+v (%v), want one at %d by a token", list, err, info.Index)
	}
}

func TestBackupsAreSentOneAtATime(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	for range 3000 { // more than the kernel buffers for a caller who does not read
		p.Apply(fsm.PutAccount{ID: "a" + strconv.Itoa(int(p.Cluster.Index)), Name: strings.Repeat("x", schema.MaxNameBytes)})
	}
	start := func() *http.Response {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, p.Server.URL+"/v1/cluster/backup", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+p.Root)
		resp, err := admintest.HTTP.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { resp.Body.Close() })
		return resp
	}
	first := start()
	if first.StatusCode != 200 {
		t.Fatalf("the first is answered %d", first.StatusCode)
	}
	second := start()
	if second.StatusCode != http.StatusTooManyRequests || second.Header.Get("Retry-After") == "" {
		t.Errorf("while it is sent, another is answered %d, want 429", second.StatusCode)
	}
	if _, err := store.CheckBackup(first.Body); err != nil {
		t.Errorf("the first: %v", err)
	}
}
