package gateway

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// listen reads a stream for at most so long. It returns the stream, and the longest silence and the time of the last line.
func (r *rig) listen(path, body string, patience time.Duration) (got string, silence, last time.Duration) {
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	began := time.Now()
	q, _ := http.NewRequestWithContext(ctx, http.MethodPost, r.url+path, strings.NewReader(body))
	q.Header.Set("Authorization", "Bearer acme")
	a, err := r.http.Do(q)
	if err != nil {
		return "", 0, 0
	}
	defer a.Body.Close()
	for lines := bufio.NewScanner(a.Body); lines.Scan(); last = time.Since(began) {
		got += lines.Text() + "\n"
		silence = max(silence, time.Since(began)-last)
	}
	return got, silence, last
}

// thinksFor is a Claude that sends nothing for a while between two pieces of text.
func thinksFor(d time.Duration) script {
	return func(w http.ResponseWriter, q *http.Request, _ string) {
		send(w, fmt.Sprintf(messageFrom, 10, 0, 0), `{"type":"content_block_start","index":0,"content_block":{"type":"text","text":""}}`, messageText)
		lasts(q, d)
		send(w, messageText, `{"type":"content_block_stop","index":0}`, fmt.Sprintf(messageTo, 20), messageStop)
	}
}

const silentMessages = `{"model":"m","stream":true,"max_tokens":100,` + hello + `}`

func onlyClaude(p *Provider) {
	if p.Translate = true; p.Kind == KindAnthropic {
		p.Models = []string{"m"}
	} else {
		p.Models = []string{"gpt-*"}
	}
}

func TestAnOpenStreamIsNeverSilentForLong(t *testing.T) {
	t.Parallel()
	const responses = `{"model":"m","stream":true,"max_output_tokens":100,"input":"Hello"}`
	for name, c := range map[string]struct {
		path, body, ping string
		scanned          bool
	}{
		"Messages":             {"/v1/messages", silentMessages, messagesPing, false},
		"scanned Messages":     {"/v1/messages", silentMessages, messagesPing, true},
		"translated chat":      {"/v1/chat/completions", silentMessages, commentPing, false},
		"translated Responses": {"/v1/responses", responses, "event: response.in_progress\n", false},
		"scanned Responses":    {"/v1/responses", responses, commentPing, true},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, on network) {
				r := newScripted(t, on, 1<<40, thinksFor(95*time.Second), onlyClaude)
				if c.scanned {
					r.guard(client.Guardrail{Scan: "both"}, new(scanner))
				}
				got, silence, _ := r.listen(c.path, c.body, time.Hour)
				if silence > 15*time.Second || strings.Count(got, c.ping) < 9 || strings.Count(got, "Done.") < 2 {
					t.Errorf("silent for %v:\n%s", silence, got)
				}
				for event := range strings.SplitSeq(strings.TrimSuffix(got, "\n\n"), "\n\n") {
					if !strings.Contains("\n"+event, "\ndata:") {
						t.Fatalf("an empty line ends an event without data, on which OpenAI's SDKs fail: %q", event)
					}
				}
				for i, number := range regexp.MustCompile(`"sequence_number":(\d+)`).FindAllStringSubmatch(got, -1) {
					if number[1] != fmt.Sprint(i) {
						t.Fatalf("event %d has the number %s", i, number[1])
					}
				}
				if used := r.node.lines(t, 1)[0].Usage; used["output_tokens"] != 20 {
					t.Errorf("it is charged %v", used)
				}
			})
		})
	}
}

func TestPingsKeepNoDeadProvidersCallAlive(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 1<<40, thinksFor(time.Hour), onlyClaude)
		if _, _, last := r.listen("/v1/messages", silentMessages, 17*time.Minute); last < 14*time.Minute || last > 16*time.Minute {
			t.Errorf("the last ping came after %v", last)
		}
		r.follow(func(w http.ResponseWriter, q *http.Request, _ string) {
			send(w)
			lasts(q, time.Hour)
		})
		const tries = 1 + maxOwnRetries
		if _, _, last := r.listen("/v1/messages", silentMessages, time.Hour); last.Round(time.Minute) != tries*defaultFirstByte {
			t.Errorf("without a first event, the last byte came after %v", last)
		}
	})
}
