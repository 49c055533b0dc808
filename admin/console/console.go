package console

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"strings"
	"sync"
)

//go:embed dist
var built embed.FS

// policy allows what the console's own files do, and nothing inline but styles that carry this page's
// nonce. No text becomes markup. Nobody may show the console in a frame; the pages that an account
// names may show the governance view.
const policy = "default-src 'none'; script-src 'self'; connect-src 'self'; img-src 'self' data:; font-src 'self'; " +
	"style-src 'self' 'nonce-{{nonce}}'; base-uri 'none'; form-action 'none'; frame-ancestors {{frames}}; " +
	"require-trusted-types-for 'script'; trusted-types default"

// The files that carry a nonce, and the script by which other pages show the second.
const (
	page       = "index.html"
	governance = "governance.html"
	element    = "embed.js"
)

type file struct {
	plain, zipped []byte
	kind, tag     string
}

// files are those of dist by name. They are compressed at the first request, for most processes never serve them.
var files = sync.OnceValue(func() map[string]file {
	all := map[string]file{}
	err := fs.WalkDir(built, "dist", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		plain, err := built.ReadFile(name)
		if err != nil {
			return err
		}
		sum := sha256.Sum256(plain)
		all[strings.TrimPrefix(name, "dist/")] = file{plain, zip(plain), kindOf(name), `"` + hex.EncodeToString(sum[:8]) + `"`}
		return nil
	})
	if err != nil {
		panic("console: " + err.Error()) // embedded files are always there
	}
	return all
})

func zip(plain []byte) []byte {
	var zipped bytes.Buffer
	w, _ := gzip.NewWriterLevel(&zipped, gzip.DefaultCompression) // a valid level
	w.Write(plain)                                                // a buffer takes all
	w.Close()
	return zipped.Bytes()
}

// kindOf is the content type of a file, whatever the machine's own table of types says of scripts.
func kindOf(name string) string {
	switch ext := path.Ext(name); ext {
	case ".js":
		return "text/javascript; charset=utf-8"
	case ".css":
		return "text/css; charset=utf-8"
	case ".svg":
		return "image/svg+xml"
	case ".md", "":
		return "text/plain; charset=utf-8"
	default:
		return mime.TypeByExtension(ext)
	}
}

// Handler serves the console; the prefix that it is mounted below has been taken off. frames returns the origins
// whose pages may show an account's governance view.
func Handler(frames func(account string) []string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := r.URL.Path
		h := w.Header()
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		switch name {
		case "", page:
			servePage(w, page, nil)
			return
		case governance:
			servePage(w, governance, frames(r.URL.Query().Get("account")))
			return
		case element:
			h.Set("Access-Control-Allow-Origin", "*") // a module of other sites' pages; it holds nothing secret
		}
		f, ok := files()[name]
		if !ok {
			http.Error(w, "The console has no such file. Its start page is ./", http.StatusNotFound)
			return
		}
		h.Set("Content-Type", f.kind)
		h.Set("ETag", f.tag)
		h.Set("Cache-Control", "no-cache") // may be kept, but is asked about each time: names outlive their content
		h.Set("Vary", "Accept-Encoding")
		if strings.Contains(r.Header.Get("If-None-Match"), f.tag) {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			h.Set("Content-Encoding", "gzip")
			w.Write(f.zipped)
			return
		}
		w.Write(f.plain)
	})
}

// servePage sends a page with a nonce of its own, which its policy names.
func servePage(w http.ResponseWriter, name string, frames []string) {
	nonce, within := rand.Text(), "'none'"
	if len(frames) > 0 {
		within = strings.Join(frames, " ")
	}
	h := w.Header()
	h.Set("Content-Security-Policy", strings.NewReplacer("{{nonce}}", nonce, "{{frames}}", within).Replace(policy))
	h.Set("Content-Type", "text/html; charset=utf-8")
	w.Write(bytes.Replace(files()[name].plain, []byte("{{nonce}}"), []byte(nonce), 1))
}
