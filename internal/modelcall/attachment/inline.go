package attachment

import (
	"bytes"
	"encoding/base64"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// The tokens of one page. Recorded requests with a one-page PDF have had 1,600 to 4,250 at Claude, which bills its text
// and its image, and 340 to 1,400 at Gemini.
const (
	PageTokens       = 3_000
	GeminiPageTokens = 1_300
)

// ImageTokens is what an image is taken for, and the least for any file.
const ImageTokens = 1_000

const (
	maxTokens = 1 << 20 // of one file: the largest usual context window

	textBytesAToken  = 3
	videoBytesAToken = 400   // Gemini's 300 tokens a second, at a megabit a second
	sniffBytes       = 1_026 // a PDF may begin anywhere in its first kilobyte
)

// File is the estimate of a file.
type File struct {
	Tokens  int64
	AsAudio int64 // its tokens if the request says that it is audio
	IsAudio bool  // its content or its data URL says so
	Work    Work  // that reading it has taken

	Surplus int64 // further tokens, if a PDF has more pages than it states
}

// Inline estimates a file in base64, or a data URL. s is the inside of a JSON string, and before the work on the
// request's earlier files.
func Inline(s []byte, pageTokens int64, before Work) File {
	var label []byte
	if bytes.HasPrefix(s, []byte("data:")) {
		label, s, _ = bytes.Cut(s, []byte(","))
	}
	head := make([]byte, sniffBytes)
	n, _ := io.ReadFull(decoded(s), head) // a short file is sniffed as it is
	kind, size := http.DetectContentType(head[:n]), int64(len(s))*3/4
	asAudio, isAudio := audioTokens(head, decoded(s), size)
	isAudio = isAudio || bytes.HasPrefix(label, []byte("data:audio"))
	var tokens, surplus int64
	var work Work
	switch {
	case bytes.Contains(head, []byte("%PDF-")), bytes.Contains(label, []byte("/pdf")):
		pages, most, sure, took := countPages(decoded(s), size, before)
		if !sure {
			pages = max(pages, guessPages(size))
		}
		tokens = pages * pageTokens
		surplus = max(0, bounded(most*pageTokens)-bounded(tokens))
		work = took
	case isAudio:
		tokens = asAudio
	case bytes.HasPrefix(label, []byte("data:image")):
	case kind == "application/zip": // a document, a spreadsheet or slides
		tokens = guessPages(size) * pageTokens
	case strings.HasPrefix(kind, "text/") && bytes.ContainsAny(head, " ,\n"):
		tokens = size / textBytesAToken
	case strings.HasPrefix(kind, "video/"):
		tokens = size / videoBytesAToken
	}
	return File{bounded(tokens), bounded(asAudio), isAudio, work, surplus}
}

func bounded(tokens int64) int64 { return min(max(tokens, ImageTokens), maxTokens) }

// guessPages is cautious about a document that cannot be read: it is taken for compressed text, up to a length
// beyond which scans are likelier.
func guessPages(size int64) int64 {
	const textPageBytes, scanPageBytes, mostTextPages = 4 << 10, 100 << 10, 100
	return max(linkedPages, min(size/textPageBytes, mostTextPages), size/scanPageBytes)
}

func decoded(s []byte) io.Reader { return base64.NewDecoder(base64.RawStdEncoding, &plainBase64{s}) }

// plainBase64 reads base64 of either alphabet as the standard one, without JSON's escapes, white space and padding.
type plainBase64 struct{ rest []byte }

func (p *plainBase64) Read(to []byte) (n int, err error) {
	s, i := p.rest, 0
	for ; i < len(s) && n < len(to); i++ {
		c := s[i]
		if c == '\\' {
			var length int
			c, length = unescape(s[i:])
			i += length - 1
		}
		if standard := standardDigits[c]; standard != 0 {
			to[n] = standard
			n++
		}
	}
	p.rest = s[min(i, len(s)):]
	if len(p.rest) == 0 {
		return n, io.EOF
	}
	return n, nil
}

// unescape returns the length of the escape with which s begins, and its character if base64 may have that.
func unescape(s []byte) (c byte, length int) {
	switch {
	case bytes.HasPrefix(s, []byte(`\/`)):
		return '/', 2
	case bytes.HasPrefix(s, []byte(`\u`)) && len(s) >= 6:
		code, _ := strconv.ParseUint(string(s[2:6]), 16, 8) // too large a one becomes 255, which is no digit
		return byte(code), 6
	}
	return 0, 2
}

var standardDigits = func() (table [256]byte) {
	for _, c := range []byte("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/") {
		table[c] = c
	}
	table['-'], table['_'] = '+', '/'
	return table
}()
