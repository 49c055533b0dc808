package gateway

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// rig is a state with the account acme.
type rig struct {
	t     testing.TB
	fs    vfs.FS
	m     *fsm.Machine
	index uint64
}

func newRig(t testing.TB) *rig {
	r := &rig{t: t, fs: vfs.NewMem()}
	r.open()
	t.Cleanup(func() { _ = r.m.Close() })
	for _, b := range []fsm.Body{fsm.Init{ClusterID: "c", Shares: schema.DefaultShares, MaxStalenessMS: 10_000, Version: schema.LatestVersion}, fsm.PutAccount{ID: "acme"}} {
		if err := r.apply(b); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func (r *rig) open() {
	m, err := fsm.Open("state", fsm.Options{FS: r.fs, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), Modules: map[uint8]fsm.Module{ID: New(), access.ID: access.New()}})
	if err != nil {
		r.t.Fatal(err)
	}
	r.m = m
}

func (r *rig) apply(b fsm.Body) *schema.Error {
	r.t.Helper()
	r.index++
	data, err := fsm.Encode(&fsm.Command{
		ID: fmt.Sprint("c", r.index), At: int64(1_000 * r.index), Leader: 1, Actor: schema.Actor{Type: "token", ID: "t"}, Body: b,
	})
	if err != nil {
		r.t.Fatal(err)
	}
	out, err := r.m.Apply([]fsm.Entry{{Index: r.index, Term: 1, Data: data}})
	if err != nil {
		r.t.Fatal(err)
	}
	return out[0].Err
}

func (r *rig) providers(account string) (all []Provider) {
	r.m.View(func(v *fsm.View) {
		for _, p := range Of(v).Providers(account) {
			all = append(all, *p)
		}
	})
	return all
}

func TestAProviderKeepsItsCredentialUntilItGetsAnother(t *testing.T) {
	r := newRig(t)
	put := func(account, id, url string, sealed []byte) *schema.Error {
		return r.apply(Body(Command{PutProvider: &Provider{Account: account, ID: id, Kind: "openai", BaseURL: url, Sealed: sealed}}))
	}
	for _, err := range []*schema.Error{put("acme", "own", "https://u/v1", []byte("sealed")), put("acme", "own", "https://U/v2", nil), put("", "all",
		"u", nil)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if got := r.providers("acme"); len(got) != 1 || got[0].BaseURL != "https://U/v2" || !bytes.Equal(got[0].Sealed, []byte("sealed")) || got[0].CreatedAt == got[0].UpdatedAt {
		t.Errorf("%+v", got)
	}
	if err := put("nobody", "own", "u", nil); err == nil || err.Code != schema.CodeNotFound {
		t.Errorf("an account that does not exist: %v", err)
	}
	before := r.providers("")
	if err := r.m.Close(); err != nil {
		t.Fatal(err)
	}
	r.open()
	if d := cmp.Diff(before, r.providers("")); d != "" || len(before) != 1 {
		t.Errorf("after a restart: %s", d)
	}
	if err := r.apply(Body(Command{DeleteProvider: &Name{Account: "acme", ID: "own"}})); err != nil || len(r.providers("acme")) != 0 {
		t.Errorf("deleted: %v, %+v", err, r.providers("acme"))
	}
	if err := r.apply(Body(Command{DeleteProvider: &Name{Account: "acme", ID: "own"}})); err == nil || err.Code != schema.CodeNotFound {
		t.Errorf("deleted twice: %v", err)
	}
	for i := range MaxSinks + 1 {
		err := r.apply(Body(Command{PutSink: &Sink{Account: "acme", ID: fmt.Sprint("s", i)}}))
		if (err != nil) != (i == MaxSinks) {
			t.Errorf("sink %d: %v", i, err)
		}
	}
}

func TestAStoredSecretStaysWithItsServer(t *testing.T) {
	r := newRig(t)
	provider := func(kind, url string, sealed []byte) *schema.Error {
		return r.apply(Body(Command{PutProvider: &Provider{Account: "acme", ID: "p", Kind: kind, BaseURL: url, Sealed: sealed}}))
	}
	sink := func(_, url string, sealed []byte) *schema.Error {
		k := &Sink{Account: "acme", ID: "s", URL: url, Sealed: sealed}
		if sealed != nil {
			k.Headers = []string{"Authorization"}
		}
		return r.apply(Body(Command{PutSink: k}))
	}
	for field, put := range map[string]func(kind, url string, sealed []byte) *schema.Error{"credential": provider, "headers": sink} {
		if err := put("openai", "https://api.example/v1", []byte("sealed")); err != nil {
			t.Fatal(err)
		}
		for _, url := range []string{"https://other.example/v1", "http://api.example/v1", "https://api.example:444/v1", "https://api.example.other"} {
			if err := put("openai", url, nil); err == nil || err.Code != schema.CodeInvalid || err.Fields[0].Field != field {
				t.Errorf("the stored %s goes to %s: %v", field, url, err)
			}
		}
		if err := put("openai", "https://other.example/v1", []byte("another")); err != nil {
			t.Errorf("with %s of its own: %v", field, err)
		}
	}
	if err := provider("anthropic", "https://other.example", nil); err == nil {
		t.Error("the stored credential goes to another kind")
	}
}

func TestAProvidersHeadersStayWithItsServer(t *testing.T) {
	r := newRig(t)
	put := func(url string, sealed []byte, names ...string) *schema.Error {
		return r.apply(Body(Command{PutProvider: &Provider{ID: "p", BaseURL: url, SealedHeaders: sealed, Headers: names}}))
	}
	put("https://a.example", []byte("sealed"), "X-Workspace")
	if err := put("https://a.example/v2", nil); err != nil || string(r.providers("")[0].SealedHeaders) != "sealed" {
		t.Errorf("left out: %v, %+v", err, r.providers(""))
	}
	if err := put("https://b.example", nil); err == nil || err.Fields[0].Field != "headers" {
		t.Errorf("to another server: %v", err)
	}
	if err := put("https://b.example", []byte("none")); err != nil || r.providers("")[0].Headers != nil {
		t.Errorf("removed: %v, %+v", err, r.providers(""))
	}
}

func TestAPlainProviderIsStoredAsVersion1StoredIt(t *testing.T) {
	var row map[string]any
	if err := fsm.DecodeModule(Body(Command{PutProvider: new(Provider)}).(fsm.ModuleCommand).Command, &row); err != nil {
		t.Fatal(err)
	}
	if fields, audited := len(row["pp"].(map[string]any)), len(new(Provider).document().(map[string]any)); fields != 11 || audited != 8 {
		t.Errorf("a plain provider has %d stored and %d audited fields; version 1 writes 11 and 8", fields, audited)
	}
}

// Whatever stands in the log, a replica neither panics nor differs in what it answers.
func FuzzCommand(f *testing.F) {
	r := newRig(f)
	for _, c := range []Command{{PutProvider: &Provider{ID: "p"}}, {PutSink: &Sink{Account: "acme", ID: "s"}}, {DeleteSink: &Name{ID: "s"}}, {}} {
		f.Add(Body(c).(fsm.ModuleCommand).Command)
	}
	f.Add([]byte(strings.Repeat("\x81", 100)))
	f.Fuzz(func(t *testing.T, command []byte) {
		if slices.ContainsFunc(command, func(b byte) bool { return b == 0xdd || b == 0xdf }) {
			return // lengths of four bytes, for which the decoder takes memory at once; the log's checksum lets in only what was written
		}
		r.m.View(func(v *fsm.View) {
			if _, err := Of(v).Plan(v, command); err == nil && len(command) == 0 {
				t.Error("nothing is a command")
			}
		})
	})
}
