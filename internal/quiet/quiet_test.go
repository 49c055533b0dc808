package quiet

import (
	"bufio"
	"io"
	"log"
	"log/slog"
	"net/http"
	"strings"
	"testing"
)

func TestNoPartOfAMalformedResponseIsLogged(t *testing.T) {
	const ok, chunked = "HTTP/1.1 200 OK\r\n", "Transfer-Encoding: chunked\r\n"
	for _, response := range []string{
		"SECRET\r\n", "HTTP/1.1 SECRET\r\n", "SECRET 200 OK\r\n", ok + " SECRET\r\n", ok + "SECRET\r\n", ok + "A: SECRET\x00\r\n",
		ok + "Content-Length: SECRET\r\n", ok + "Content-Length: 1\r\nContent-Length: SECRET\r\n", ok + "Transfer-Encoding: SECRET\r\n",
		ok + chunked + "Transfer-Encoding: SECRET\r\n", ok + chunked + "\r\n0\r\nSECRET\r\n",
	} {
		resp, err := http.ReadResponse(bufio.NewReader(strings.NewReader(response+"\r\n")), nil)
		if err == nil {
			_, err = io.ReadAll(resp.Body)
		}
		if err == nil || !strings.Contains(err.Error(), "SECRET") {
			t.Fatalf("%q: the error quotes nothing: %v", response, err)
		}
		var log strings.Builder
		slog.New(Handler(slog.NewTextHandler(&log, nil))).With("node", 1).Warn(err.Error(), "error", err, "cause", err.Error(), "provider", "p")
		if got := log.String(); strings.Contains(got, "SECRET") || !strings.Contains(got, "provider=p") {
			t.Errorf("%q: %s", response, got)
		}
	}
}

func TestWhatComesOnAnIdleConnectionIsNotLogged(t *testing.T) {
	var out strings.Builder
	l := log.New(Writer(&out), "", 0)
	l.Printf("Unsolicited response received on idle HTTP channel starting with %q; err=%v", "SECRET", nil)
	l.Print("another line")
	if want := "Unsolicited response received on idle HTTP channel […]\nanother line\n"; out.String() != want {
		t.Errorf("%q, want %q", out.String(), want)
	}
}
