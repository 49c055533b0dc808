package cluster

import (
	"context"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func FuzzDecodeMeta(f *testing.F) {
	b, _ := encodeMeta(gossipMeta{Addr: "127.0.0.1:7000", Cluster: "clu_x", Fresh: true})
	f.Add(b)
	f.Add([]byte{0x80})
	f.Fuzz(func(t *testing.T, in []byte) {
		if m, err := decodeMeta(in); err == nil && len(m.Addr) > len(in) {
			t.Fatalf("an address of %d bytes out of %d", len(m.Addr), len(in))
		}
	})
}

func TestGossipMetadataFitsOrIsRefused(t *testing.T) {
	if _, err := encodeMeta(gossipMeta{Addr: strings.Repeat("x", 300), Cluster: strings.Repeat("c", 128)}); err != nil {
		t.Errorf("long but possible metadata: %v", err)
	}
	if _, err := encodeMeta(gossipMeta{Addr: strings.Repeat("x", 600)}); err == nil {
		t.Error("metadata beyond memberlist's limit was accepted")
	}
}

func TestASilentAddressHoldsUpNoCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		calls, timeout := map[string]int{}, make(chan struct{})
		exchange := func(addr string) bool {
			mu.Lock()
			calls[addr]++
			mu.Unlock()
			if strings.HasPrefix(addr, "silent") {
				<-timeout
			}
			return strings.HasPrefix(addr, "up")
		}
		lookUp := func(_ context.Context, host string) ([]string, error) { return strings.Split(host, "+"), nil }
		c := newContacts(exchange, lookUp)
		for range 20 {
			c.call(t.Context(), []string{"silent:1", "silent+up:2", "closed:3", "up"})
			synctest.Wait()
		}
		want := map[string]int{"silent:1": maxContactCalls, "silent:2": 1, "up:2": 1, "closed:3": 20, "up": 1}
		if !maps.Equal(calls, want) {
			t.Errorf("calls %v, want %v", calls, want)
		}
		c.wait(time.Second)
		close(timeout)
	})
}
