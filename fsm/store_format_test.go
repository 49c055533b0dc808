package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

func TestAnEntryOfAnUnknownFormatStopsTheMachineAndIsNotSkipped(t *testing.T) {
	for name, edit := range map[string]func(data []byte){
		"a later version":    func(data []byte) { data[1] = 200 },
		"an unused version":  func(data []byte) { data[1] = 2 },
		"an unknown command": func(data []byte) { data[2] = 250 },
		"an unknown field":   func(data []byte) { copy(data[bytes.Index(data, []byte("name")):], "next") },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			before, _ := r.m.Applied()
			e := r.entry("later", PutAccount{ID: "later"})
			edit(e.Data)
			e.Data = seal(e.Data)
			next := r.entry("next", PutAccount{ID: "next"})
			for _, entries := range [][]Entry{{e, next}, {next}} {
				if _, err := r.m.Apply(entries); !errors.Is(err, schema.ErrFormat) || !strings.Contains(err.Error(), "start that version") {
					t.Fatalf("Apply: %v, want ErrFormat with what to do", err)
				}
			}
			if index, _ := r.m.Applied(); index != before {
				t.Errorf("applied up to %d, want %d", index, before)
			}
		})
	}
}

// storedFormat returns the format of the machine's store.
func storedFormat(t *testing.T, m *Machine) uint32 {
	t.Helper()
	format, err := m.store.Format()
	if err != nil {
		t.Fatal(err)
	}
	return format
}

func setFormat(t *testing.T, m *Machine, format uint32) {
	t.Helper()
	if err := m.store.DB.Set(schema.KeyFormat, binary.BigEndian.AppendUint32(nil, format), pebble.Sync); err != nil {
		t.Fatal(err)
	}
}

func TestOpeningAStoreLocksOlderProgramsOut(t *testing.T) {
	r := newRig(t)
	setFormat(t, r.m, schema.Version1.StoreFormat())
	if err := r.m.Close(); err != nil {
		t.Fatal(err)
	}
	m, err := Open("state", Options{FS: r.fs, Logger: quiet(), KeepFormat: true})
	if err != nil {
		t.Fatal(err)
	}
	if r.m = m; storedFormat(t, m) != schema.Version1.StoreFormat() {
		t.Errorf("KeepFormat left format %d", storedFormat(t, m))
	}
	if r.reopen(); storedFormat(t, r.m) != schema.LatestVersion.StoreFormat() {
		t.Errorf("Open left format %d", storedFormat(t, r.m))
	}
}

func TestAStoreOfALaterFormatIsRefused(t *testing.T) {
	r := newRig(t)
	setFormat(t, r.m, schema.LatestVersion.StoreFormat()+1)
	if err := r.m.Close(); err != nil {
		t.Fatal(err)
	}
	o := Options{FS: r.fs, Logger: quiet()}
	if _, err := CheckDir("state", o); !errors.Is(err, schema.ErrFormat) {
		t.Errorf("CheckDir: %v", err)
	}
	if _, err := Open("state", o); !errors.Is(err, schema.ErrFormat) {
		t.Errorf("Open: %v", err)
	}
}

func TestASnapshotHasTheFormatOfItsClusterVersion(t *testing.T) {
	r := emptyRig(t, vfs.NewMem())
	r.must(Init{ClusterID: "c", Shares: schema.DefaultShares, MaxStalenessMS: 10_000})
	for v := schema.Version1; v <= schema.LatestVersion; v++ {
		r.must(Upgrade{To: v})
		var b bytes.Buffer
		if _, err := r.m.WriteSnapshot(&b); err != nil {
			t.Fatal(err)
		}
		var inside []byte
		h, err := store.ReadSnapshot(bytes.NewReader(b.Bytes()), func(key, value []byte) error {
			if bytes.Equal(key, schema.KeyFormat) {
				inside = bytes.Clone(value)
			}
			return nil
		})
		if err != nil || h.Format != v.StoreFormat() || !bytes.Equal(inside, store.FormatValue(v)) {
			t.Errorf("version %d: format %d, inside %x, %v", v, h.Format, inside, err)
		}
		to := emptyRig(t, vfs.NewMem())
		if err := to.m.InstallSnapshot(&b); err != nil || to.m.Version() != v || storedFormat(t, to.m) != schema.LatestVersion.StoreFormat() {
			t.Errorf("version %d was installed as %d, in a store of format %d: %v", v, to.m.Version(), storedFormat(t, to.m), err)
		}
	}
}

func TestNoFormatNumberIsUsedTwice(t *testing.T) {
	logs := map[byte]bool{2: true, logLegacy: true, logLegacyStart: true}
	for v := schema.Version1; v <= schema.LatestVersion; v++ {
		log, state := v.LogFormat(), v.StoreFormat()
		if log == 0 || logs[log] || state <= (v-1).StoreFormat() {
			t.Errorf("version %d has the log format %d and the store format %d", v, log, state)
		}
		logs[log] = true
	}
}

func TestNewEntryFormsWaitForTheUpgradeAndTheVersionNeverFalls(t *testing.T) {
	r := emptyRig(t, vfs.NewMem())
	r.must(Init{ClusterID: "c", Shares: schema.DefaultShares, MaxStalenessMS: 10_000})
	apply := func(id string) *schema.Error {
		data, err := Encode(&Command{ID: id, At: r.now, Body: PutAccount{ID: id}, Version: schema.Version2})
		if err != nil {
			t.Fatal(err)
		}
		r.index++
		out, err := r.m.Apply([]Entry{{Index: r.index, Term: 1, Data: data}})
		if err != nil {
			t.Fatal(err)
		}
		return out[0].Err
	}
	if err := apply("early"); err == nil || err.Code != schema.CodeConflict || !strings.Contains(err.Message, "Finish upgrading every node") {
		t.Errorf("before the upgrade: %v", err)
	}
	r.must(Upgrade{To: schema.Version2})
	r.must(Upgrade{To: schema.Version1})
	if r.reopen(); r.m.Version() != schema.Version2 {
		t.Errorf("version %d, want 2", r.m.Version())
	}
	if err := apply("late"); err != nil {
		t.Errorf("after the upgrade: %v", err)
	}
}

func TestAStoreThatIsUnclaimedHasTheFormatOfItsClusterVersion(t *testing.T) {
	r := newRigAt(t, schema.Version11)
	if err := r.m.Unclaim(); err != nil || storedFormat(t, r.m) != schema.Version11.StoreFormat() {
		t.Errorf("the store has format %d: %v", storedFormat(t, r.m), err)
	}
}
