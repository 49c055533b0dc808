package backup

import (
	"fmt"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestNoReportLiesAheadAfterAResetOfTheTime(t *testing.T) {
	const now, ahead = 1_800_000_000_000, 1_900_000_000_000
	m, err := fsm.Open("state", fsm.Options{FS: vfs.NewMem(), Logger: slog.New(slog.DiscardHandler), Modules: map[uint8]fsm.Module{ID: New()}})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	for i, c := range []fsm.Command{
		{At: now, Body: fsm.Init{ClusterID: "test", Shares: 5, MaxStalenessMS: 10_000, Version: schema.LatestVersion}},
		{At: ahead, Body: Report{Location: "/backups/one.age"}.Body()},
		{At: ahead, Body: Report{Error: "disk full"}.Body()},
		{At: now, Body: fsm.ResetTime{}},
	} {
		c.ID = fmt.Sprint("c", i)
		data, err := fsm.Encode(&c)
		if err != nil {
			t.Fatal(err)
		}
		if o, err := m.Apply([]fsm.Entry{{Index: uint64(i + 1), Term: 1, Data: data}}); err != nil || o[0].Err != nil {
			t.Fatal(o, err)
		}
	}
	m.View(func(v *fsm.View) {
		if s := Of(v); s.SucceededAt != now || s.FailedAt != now || s.Failures != 1 {
			t.Errorf("%+v, want both times at %d", s, now)
		}
	})
}
