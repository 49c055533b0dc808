package api

import (
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/bursar-dev/bursar/internal/netpoll"
)

// The content types of responses.
const (
	TypeJSON   = "application/json"
	TypeNDJSON = "application/x-ndjson"
	TypeCSV    = "text/csv"
)

// StreamPages answers with a long list, page by page, for as long as the reader takes it. open returns the
// function that writes one page to w and says whether there are more. If the stream breaks after its first byte, it is cut off,
// so that its reader does not take the part for the whole. name is that of the download, without its extension.
func (a *API) StreamPages(name, contentType string, index uint64, open func(w io.Writer) func() (more bool, err error)) (*Stream, error) {
	select {
	case a.streams <- struct{}{}:
	default:
		return nil, NewProblem(http.StatusTooManyRequests, CodeOverloaded, "This node is already sending %d downloads, which is its limit. Retry when one has finished.", maxStreams)
	}
	return NewStream(func(w http.ResponseWriter, r *http.Request) {
		defer func() { <-a.streams }()
		describeDownload(w.Header(), name, contentType)
		w.Header().Set(HeaderIndex, strconv.FormatUint(index, 10))
		rc := http.NewResponseController(w)
		body := NewPacedWriter(w)
		page := open(body)
		for more := true; more; {
			rc.SetWriteDeadline(time.Now().Add(WriteTimeout)) // only recorders in tests do not support it
			var err error
			if more, err = page(); err == nil {
				err = r.Context().Err()
			}
			if err != nil && !body.begun && r.Context().Err() == nil {
				w.Header().Del("Content-Disposition")
				a.Refuse(w, r, err)
				return
			}
			if err != nil {
				a.log.Warn("stream cut off", "request", w.Header().Get(HeaderRequestID), "path", r.URL.Path, "err", err)
				panic(http.ErrAbortHandler)
			}
		}
	}), nil
}

// describeDownload sets the type and the file name of a CSV file, or of JSON lines.
func describeDownload(h http.Header, name, contentType string) {
	extension := ".ndjson"
	if contentType == TypeCSV {
		extension = ".csv"
		contentType += "; charset=utf-8"
	}
	h.Set("Content-Type", contentType)
	h.Set("Content-Disposition", `attachment; filename="`+name+extension+`"`)
}

// StreamPage is how many lines a stream holds in memory at once.
const StreamPage = 500

// maxPiece is the number of bytes that make one piece of a long answer.
const maxPiece = 1 << 20

// blockedWrite is the time from which a write is taken to have waited for its reader.
const blockedWrite = 100 * time.Microsecond

// PacedWriter allows each piece of a long answer as much time as a short answer has in all. A
// caller that stops reading is cut off, and the node releases what it keeps for it.
type PacedWriter struct {
	w     http.ResponseWriter
	rc    *http.ResponseController
	begun bool // something was written
}

// NewPacedWriter returns a paced writer of a response's body.
func NewPacedWriter(w http.ResponseWriter) *PacedWriter {
	return &PacedWriter{w: w, rc: http.NewResponseController(w)}
}

// Begun reports whether anything was written.
func (p *PacedWriter) Begun() bool { return p.begun }

// Write implements io.Writer.
func (p *PacedWriter) Write(b []byte) (n int, err error) {
	p.begun = true
	for piece := range slices.Chunk(b, maxPiece) {
		began := time.Now()
		p.rc.SetWriteDeadline(began.Add(WriteTimeout)) // only recorders in tests do not support it
		sent, err := p.w.Write(piece)
		if n += sent; err != nil {
			return n, err
		}
		if time.Since(began) >= blockedWrite {
			netpoll.Yield() // the network has woken this goroutine, which now makes the next pieces
		}
	}
	return n, nil
}
