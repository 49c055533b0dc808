package fleet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/internal/pause"
)

const (
	inputPrice, outputPrice = 3_000, 15_000 // billionths of a dollar for a token
	promptTokens            = 500
	chunkTokens             = 20
	chunkEvery              = 500 * time.Millisecond
)

// provide streams as many chunks as the prompt's first word says, and bills what it has sent.
func (f *fleet) provide(w http.ResponseWriter, r *http.Request) {
	var request struct{ Messages []struct{ Content string } }
	if json.NewDecoder(r.Body).Decode(&request) != nil || len(request.Messages) == 0 {
		fmt.Fprint(w, `{"data":[{"id":"mid"}]}`)
		return
	}
	var chunks int
	fmt.Sscan(request.Messages[0].Content, &chunks)
	f.billed.Add(promptTokens * inputPrice)
	w.Header().Set("Content-Type", "text/event-stream")
	send := func(fields string) {
		fmt.Fprintf(w, "data: {\"id\":\"c\",\"object\":\"chat.completion.chunk\",\"model\":\"mid\",%s}\n\n", fields)
		http.NewResponseController(w).Flush()
	}
	for range chunks {
		f.billed.Add(chunkTokens * outputPrice)
		send(`"choices":[{"index":0,"delta":{"content":"` + strings.Repeat(" the", chunkTokens) + `"}}]`)
		if !pause.For(r.Context(), chunkEvery) {
			return
		}
	}
	send(`"choices":[{"index":0,"delta":{},"finish_reason":"stop"}]`)
	send(fmt.Sprintf(`"choices":[],"usage":{"prompt_tokens":%d,"completion_tokens":%d,"total_tokens":%d}`, promptTokens, chunks*chunkTokens, promptTokens+chunks*chunkTokens))
	fmt.Fprint(w, "data: [DONE]\n\n")
}

// tally is what callers have seen.
type tally struct {
	mu                       sync.Mutex
	calls, failed, lost, cut int // failed: at the first try; lost: at all three
	lastBegun                time.Time
	longestGap               time.Duration // in which no stream began
	reasons                  map[string]int
}

func (t *tally) note(change func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change()
}

// call makes one streamed call as an SDK does: with two retries, unless the response has begun.
func (f *fleet) call(url, key, user string, lasts time.Duration, t *tally) {
	prompt := fmt.Sprint(int(lasts/chunkEvery), strings.Repeat(" the", promptTokens))
	body, _ := json.Marshal(object{"model": "mid", "stream": true, "user": user, "messages": []object{{"role": "user", "content": prompt}}})
	t.note(func() { t.calls++ })
	for try := range 3 {
		request, _ := http.NewRequestWithContext(f.T.Context(), http.MethodPost, url+"/v1/chat/completions", bytes.NewReader(body))
		request.Header = http.Header{"Authorization": {"Bearer " + key}, "Content-Type": {"application/json"}}
		request.Close = true
		why := t.read(http.DefaultClient.Do(request))
		if why == "" {
			return
		}
		t.note(func() {
			if t.reasons[why]++; try == 0 {
				t.failed++
			}
		})
		time.Sleep(500 * time.Millisecond << try)
	}
	t.note(func() { t.lost++ })
}

// read reads a response to its end, and returns why no stream began.
func (t *tally) read(response *http.Response, err error) (why string) {
	if err != nil {
		return "no response"
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(response.Body, 160))
		return fmt.Sprint(response.StatusCode, " ", string(text))
	}
	t.note(func() {
		if !t.lastBegun.IsZero() {
			t.longestGap = max(t.longestGap, time.Since(t.lastBegun))
		}
		t.lastBegun = time.Now()
	})
	text, _ := io.ReadAll(response.Body)
	if !bytes.Contains(text, []byte(`"finish_reason":"stop"`)) {
		t.note(func() { t.cut++ })
	}
	return ""
}

// during begins ten streams a second, of one second to longest, for as long as event takes. It waits for their ends.
func (f *fleet) during(url string, longest time.Duration, event func()) *tally {
	t, over := &tally{reasons: map[string]int{}}, make(chan struct{})
	var calls sync.WaitGroup
	defer calls.Wait()
	defer close(over)
	calls.Go(func() {
		lengths := rand.New(rand.NewPCG(1, 1))
		for n := 0; ; n++ {
			lasts := time.Second + time.Duration(lengths.Int64N(int64(longest-time.Second)))
			calls.Go(func() { f.call(url, f.keys[n%len(f.keys)], fmt.Sprint("user-", n), lasts, t) })
			select {
			case <-over:
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	})
	event()
	return t
}
