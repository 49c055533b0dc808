package gateway

import (
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
)

func TestOnlyACodingAgentsCallsHaveAThread(t *testing.T) {
	t.Parallel()
	const claude, digestOfABC = "X-Claude-Code-Session-Id", "ba7816bf8f01cfea"
	var full string
	for i := range maxMetadataPairs {
		full += fmt.Sprintf("k%d=v,", i)
	}
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 0, demo.Options{}, nil)
		for i, c := range []struct {
			headers []string
			off     bool
			want    string
		}{
			{headers: []string{claude, "s"}, want: "main"},
			{headers: []string{claude, "s", headerSubjects, "repo=web"}, want: "main"},
			{headers: []string{claude, "s", "X-Claude-Code-Agent-Id", "abc"}, want: digestOfABC},
			{headers: []string{"Session-Id", "s", "Thread-Id", "s"}, want: "main"},
			{headers: []string{"Session-Id", "s", "Thread-Id", "abc"}, want: digestOfABC},
			{headers: []string{"X-Opencode-Session-Id", "s"}, want: "main"},
			{headers: []string{claude, "s", headerMetadata, "bursar.thread=own"}, want: "own"},
			{headers: []string{claude, "s", headerMetadata, full}},
			{headers: []string{"X-Session-Id", "s"}},
			{headers: []string{claude, "s", headerSubjects, "session=s"}, off: true},
		} {
			r.node.set(func(n *node) { n.settings = &nodeapi.Settings{Subjects: true, DetectSubjects: !c.off} })
			time.Sleep(settingsFresh)
			_, h, _ := r.post("/v1/chat/completions", `{"model":"m",`+ask+`}`, c.headers...)
			if got := r.lineOf(h, i+1).Metadata[metadataAgentThread]; got != c.want {
				t.Errorf("%v: thread %q, want %q", c.headers, got, c.want)
			}
		}
	})
}
