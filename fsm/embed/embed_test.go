package embed

import (
	"fmt"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestOneAccountsTokensLeaveRoomForAnothers(t *testing.T) {
	m, err := fsm.Open("state", fsm.Options{FS: vfs.NewMem(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	const now = 1_795_341_600_000
	for i, b := range []fsm.Body{fsm.Init{ClusterID: "c", Shares: schema.DefaultShares, MaxStalenessMS: 10_000, Version: schema.LatestVersion}, fsm.PutAccount{ID: "acme"}, fsm.PutAccount{ID: "greedy"}} {
		data, err := fsm.Encode(&fsm.Command{ID: fmt.Sprint("c", i), At: now, Body: b})
		if err == nil {
			_, err = m.Apply([]fsm.Entry{{Index: uint64(i + 1), Term: 1, Data: data}})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	s := New()
	for i := range MaxTokens {
		s.add(&Token{Digest: [32]byte{byte(i >> 16), byte(i >> 8), byte(i)}, Account: "greedy", ExpiresAt: now + MaxTTL})
	}
	m.View(func(v *fsm.View) {
		for account, room := range map[string]bool{"acme": true, "greedy": false} {
			if _, err := s.make(v, &Token{Account: account, Entity: account, Only: []people.Permission{"key:read"}, ExpiresAt: MinTTL}, ""); (err == nil) != room {
				t.Errorf("another token of %s: %v", account, err)
			}
		}
	})
}
