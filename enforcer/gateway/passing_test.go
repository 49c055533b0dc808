package gateway

import (
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestStreamThatWaitsKeepsNoPrompt(t *testing.T) {
	const streams, prompt = 12, 2 << 20
	r := newRig(t, 0, demo.Options{}, nil)
	end := make(chan struct{})
	defer close(end)
	url := r.on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		io.Copy(io.Discard, q.Body)
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, `data: {"choices":[{"delta":{"content":"a"}}]}`+"\n\n")
		http.NewResponseController(w).Flush()
		<-end
	}))
	r.open(t.TempDir(), Fixed{{ID: "p", Kind: KindOpenAI, BaseURL: url}})
	body := `{"model":"m","stream":true,"messages":[{"role":"user","content":"` + strings.Repeat("word", prompt/4) + `"}]}`
	before := liveHeap()
	for range streams {
		q, _ := http.NewRequest(http.MethodPost, r.url+"/v1/chat/completions", strings.NewReader(body))
		q.Header.Set("Authorization", "Bearer acme")
		resp, err := r.http.Do(q)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatal(resp, err)
		}
		defer resp.Body.Close()
	}
	if grown, room := liveHeap()-before, r.gateway.bodies.Used(); grown > streams*prompt/3 || room != 0 {
		t.Errorf("%d streams keep %d bytes, and %d of the room for bodies", streams, grown, room)
	}
}
