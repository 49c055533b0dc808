package duty

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/backup"
	"github.com/bursar-dev/bursar/fsm/modules"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestABackupJobThatHasStoppedIsAnnouncedDaily(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		quiet := slog.New(slog.DiscardHandler)
		m, err := fsm.Open("state", fsm.Options{FS: vfs.NewMem(), Logger: quiet, Modules: modules.All()})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		var index uint64
		apply := func(body fsm.Body) {
			t.Helper()
			index++
			data, err := fsm.Encode(&fsm.Command{ID: fmt.Sprint("c", index), At: time.Now().UnixMilli(), Body: body})
			if err != nil {
				t.Fatal(err)
			}
			if out, err := m.Apply([]fsm.Entry{{Index: index, Term: 1, Data: data}}); err != nil || out[0].Err != nil {
				t.Fatal(out, err)
			}
		}
		apply(fsm.Init{ClusterID: "test", Shares: 5, MaxStalenessMS: 10_000, Version: schema.LatestVersion})
		apply(fsm.PutAccount{ID: "acme"})
		apply(fsm.PutToken{Token: schema.Token{ID: "tok_root", Role: schema.RoleRoot, Digest: [32]byte{1}}})
		apply(people.Body(people.FirstOwner{
			Token: "tok_root", Account: "acme", Member: "mem_ada", Person: people.Person{ID: "per_ada", Email: "ada@acme.test", Password: "hash"},
			SignIn: people.SignIn{Session: people.Session{ID: "ses_1", Digest: [32]byte{2}, ExpiresAt: time.Now().Add(time.Hour).UnixMilli()}},
		}))
		want := func(hours time.Duration, want int) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), hours*time.Hour+time.Minute)
			defer cancel()
			alerts := 0
			Backups{Machine: m, Log: quiet}.Run(ctx, func(_ context.Context, body fsm.Body) error {
				apply(body)
				alerts++
				return nil
			})
			if alerts != want {
				t.Fatalf("%d alerts in %d hours, want %d", alerts, hours, want)
			}
		}
		want(48, 0) // there has never been a job
		apply(backup.Report{Location: "/backups/one.age"}.Body())
		want(24, 0)
		want(30, 2)
		apply(backup.Report{Location: "/backups/two.age"}.Body())
		want(24, 0)
	})
}
