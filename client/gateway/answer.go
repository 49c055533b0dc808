package gateway

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	copyBuffer = 4<<10 - 8        // with the frame of a chunk, it fits net/http's buffer and goes out in one write
	writeWait  = 30 * time.Second // until a client that takes nothing of a piece counts as one that has left
)

var copyBuffers = sync.Pool{New: func() any { return new([copyBuffer]byte) }}

// kept are the headers of a provider's answer that stay here: those of the connection.
var kept = []string{"Alt-Svc", "Connection", "Content-Length", "Keep-Alive", "Set-Cookie", "Strict-Transport-Security", "Trailer", "Transfer-Encoding", "Upgrade"}

// ofPayer are parts of the names of headers about the account that pays, which tenants may share.
var ofPayer = []string{"Organization", "Openai-Project", "Workspace", "Ratelimit", "Anthropic-Priority-", "Anthropic-Fast-"}

func copyHeader(to, from http.Header) {
	for name, values := range from {
		if strings.HasPrefix(name, "Access-Control-") || name == "Vary" { // the gateway says who may read it
			continue
		}
		if !slices.Contains(kept, name) && !slices.ContainsFunc(ofPayer, func(part string) bool { return strings.Contains(name, part) }) {
			to[name] = values
		}
	}
}

// relay passes an answer on. When the client has left it goes on reading if finish is set, because the
// provider bills all of it in any case. heard: sinks want to know what passes. Without finish it
// stops, and closing the body ends the call at the provider.
func relay(w http.ResponseWriter, resp *http.Response, finish bool, heard *told) (left bool) {
	defer resp.Body.Close()
	copyHeader(w.Header(), resp.Header)
	if resp.ContentLength < 0 {
		w.Header().Set("X-Accel-Buffering", "no") // nginx would hold events back
	}
	w.WriteHeader(resp.StatusCode)
	conn := http.NewResponseController(w)
	buf := copyBuffers.Get().(*[copyBuffer]byte)
	defer copyBuffers.Put(buf)
	for {
		n, err := resp.Body.Read(buf[:])
		heard.keep(buf[:n])
		if n > 0 && !left {
			_ = conn.SetWriteDeadline(time.Now().Add(writeWait)) // a server always can
			_, failed := w.Write(buf[:n])
			if failed == nil && resp.ContentLength < 0 {
				failed = conn.Flush()
			}
			_ = conn.SetWriteDeadline(time.Time{}) // the next piece may take its time
			left = failed != nil
		}
		if err == io.EOF {
			return left
		}
		if err != nil {
			if !left {
				panic(http.ErrAbortHandler) // the client sees a broken answer as one
			}
			return left
		}
		if left && !finish {
			return left
		}
	}
}
