package quiet

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"strings"
)

// quoting matches the errors and log messages of net/http, net/textproto and HTTP/2 that go on with the peer's bytes.
var quoting = regexp.MustCompile(`(?s)(` + strings.Join([]string{
	`malformed HTTP (?:response|status code|version)`, `malformed MIME header`,
	`(?:bad|invalid empty|multiple) Content-Length`, `unsupported transfer encoding`, `too many transfer encodings`, `bad trailer key`,
	`invalid header field`, `(?:invalid|duplicate) pseudo-header`, `failed to parse Location header`, `, debug=`,
	`Unsolicited response received on idle HTTP channel`,
}, "|") + `).+`)

func cut(text string) string { return quoting.ReplaceAllString(text, "$1 […]") }

// Handler returns a handler that cuts the message of each record, and its errors and strings, before next gets them.
func Handler(next slog.Handler) slog.Handler {
	if h, ok := next.(handler); ok {
		return h
	}
	return handler{next}
}

type handler struct{ slog.Handler }

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attrs)}
}
func (h handler) WithGroup(name string) slog.Handler { return handler{h.Handler.WithGroup(name)} }

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	out := slog.NewRecord(r.Time, r.Level, cut(r.Message), r.PC)
	for a := range r.Attrs {
		var text string
		switch v := a.Value.Any().(type) {
		case error:
			text = fmt.Sprint(v) // which survives a nil pointer
		case string:
			text = v
		}
		if quoting.MatchString(text) {
			a.Value = slog.StringValue(cut(text))
		}
		out.AddAttrs(a)
	}
	return h.Handler.Handle(ctx, out)
}

// Writer returns an output for package log, to which net/http reports what a service sends on an idle connection.
func Writer(w io.Writer) io.Writer { return writer{w} }

type writer struct{ to io.Writer }

func (w writer) Write(line []byte) (int, error) {
	_, err := io.WriteString(w.to, cut(strings.TrimSuffix(string(line), "\n"))+"\n")
	return len(line), err
}
