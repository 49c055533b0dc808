package provider

import (
	"bytes"
	"mime"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Calls that upload a picture or a recording are forms (multipart/form-data). Parsers of forms differ in
// what they forgive, so the provider might find another model in one than we do. Only the plain form that
// clients write is taken: lines end with CRLF, the boundary stands nowhere but between parts, and a part
// has one name and no encoding. mime/multipart forgives more, and does not tell where a part stands.

const (
	typeForm = "multipart/form-data"
	typeJSON = "application/json"
)

var (
	plainBoundary    = regexp.MustCompile(`^[\w'+./=:-]{1,70}$`)
	plainDisposition = regexp.MustCompile(`^form-data; ?name=(?:"([\w\[\].-]+)"|([\w.-]+))((?:; ?filename\*?=(?:"[^"\\]*"|[^";\\ ]+))*)$`)
)

// ReadAs is Read for a body with a Content-Type. If e takes uploads, the body may be a form.
func ReadAs(e *Endpoint, contentType string, body []byte) (*Request, error) {
	if !e.uploads {
		return Read(e, body)
	}
	media, params, _ := mime.ParseMediaType(contentType) // one that is malformed is no form
	if media != typeForm && e.kind == images {
		return Read(e, body)
	}
	if media != typeForm || !plainBoundary.MatchString(params["boundary"]) {
		return nil, refuse("", "Send the body as %s, with a boundary of letters, digits and dashes.", typeForm)
	}
	r := &Request{Endpoint: e, Choices: 1, body: body, boundary: params["boundary"]}
	if err := r.readForm(); err != nil {
		return nil, err
	}
	return r.complete()
}

// ContentType returns the type that the body has been read as. The provider must read it as the same.
func (r *Request) ContentType() string {
	if r.boundary == "" {
		return typeJSON
	}
	return mime.FormatMediaType(typeForm, map[string]string{"boundary": r.boundary})
}

func (r *Request) readForm() error {
	mark, seen := []byte("--"+r.boundary), map[string]bool{}
	rest, opened := bytes.CutPrefix(r.body, mark)
	for range maxNames {
		if opened && string(bytes.TrimRight(rest, "\r\n")) == "--" {
			return nil
		}
		part, after, closed := bytes.Cut(rest, mark)
		name, file, value, ok := readPart(part)
		if !opened || !closed || !ok {
			return refuse("", "The multipart form is incomplete, or one of its parts has unsupported headers. Give each part only a name, a file name and a content type.")
		}
		stem, _, list := strings.Cut(strings.ToLower(name), "[")
		if slices.Contains(decisive, stem) && (name != stem || file) || stem == "file" && name != stem || seen[stem] && !list && stem != "image" {
			return refuse(name, "The form has %q twice or in another spelling, which is ambiguous. Send it once.", stem)
		}
		seen[stem], rest = true, after
		if err := r.readFormField(name, file, value); err != nil {
			return err
		}
	}
	return refuse("", "The form has %d parts or more. Send fewer.", maxNames)
}

// readPart reads what stands between two boundaries. The value is a part of b's memory.
func readPart(b []byte) (name string, file bool, value []byte, ok bool) {
	b, begins := bytes.CutPrefix(b, []byte("\r\n"))
	b, ends := bytes.CutSuffix(b, []byte("\r\n"))
	head, value, split := bytes.Cut(b, []byte("\r\n\r\n"))
	if !begins || !ends || !split || len(head) > maxPartHead {
		return "", false, nil, false
	}
	for line := range strings.SplitSeq(string(head), "\r\n") {
		header, text, _ := strings.Cut(line, ":")
		header, text = strings.ToLower(header), strings.Trim(text, " ")
		named := plainDisposition.FindStringSubmatch(text)
		switch {
		case strings.ContainsAny(line, "\r\n"):
			return "", false, nil, false
		case header == "content-disposition" && named != nil && name == "":
			name, file = named[1]+named[2], named[3] != ""
		case header == "content-type", header == "content-length":
		case header == "content-transfer-encoding" && (text == "binary" || text == "8bit"):
		default:
			return "", false, nil, false
		}
	}
	return name, file, value, name != ""
}

const maxPartHead = 4 << 10 // bytes

func (r *Request) readFormField(name string, file bool, value []byte) error {
	switch {
	case strings.Contains(strings.ToLower(name), "file_id"):
		return refuse(name, "The form names a stored file in %q. Upload the file itself, or send the body as JSON.", name)
	case name == "file":
		r.media.millis = playTime(value)
	case file:
		r.media.pictures++
	case name == "model":
		r.Model, r.modelValue = string(value), r.where(value)
	case name == "user":
		r.user = string(value)
	case name == "stream":
		r.Stream, _ = strconv.ParseBool(string(value))
	case name == "n":
		r.Choices = max(r.Choices, integer(bytes.Trim(value, "+ \t\r\n")))
	case name == "prompt":
		r.Input += Estimate(value)
	case name == "quality":
		r.Quality = chosen(string(value))
	case name == "output_format", name == "response_format":
		r.media.noteFormat(string(value))
	case name == "size":
		r.Size = chosen(string(value))
	case name == "svg[model]":
		return r.addOther(OtherModel{Model: string(value), Param: "svg", Extra: true})
	case name == "svg":
		return r.readExtraModel(name, value)
	}
	return nil
}
