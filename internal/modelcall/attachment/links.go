package attachment

import (
	"bytes"
	"cmp"
	"encoding/json"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonscan"
)

// linkedPages is what a file of unknown size is taken for.
const linkedPages = 10

// Links are the images and files that a request names by an address or an id. The provider fetches them.
type Links struct {
	Images int64  // which providers scale down
	Files  int64  // documents, audio and video, of any size
	Field  string // that names the first file
}

// Tokens estimates them.
func (l Links) Tokens(pageTokens int64) int64 {
	return l.Images*ImageTokens + l.Files*linkedPages*pageTokens
}

// MayLink reports whether a string, as JSON has it between its quotes, may be a link under that name.
func MayLink(name, s []byte) bool {
	switch string(name) {
	case "url", "uri", "file_id", "file_url", "fileUri", "file_uri", "image_url", "document_url", "video_url", "audio_url":
		return len(s) > 0 && !bytes.HasPrefix(s, []byte("data:"))
	case "file_data": // OpenRouter's
		return bytes.HasPrefix(s, []byte("http"))
	}
	return false
}

// LinksOf finds the links in a request or a message of any API. It does not look into a tool's arguments.
func LinksOf(value []byte) (l Links) {
	l.walk(value, noMedium, 0)
	return l
}

// medium is what a part of a message holds.
type medium int

const (
	noMedium medium = iota
	image
	file
)

// media has the types of parts, and the members in which parts have their sources.
var media = map[string]medium{
	"image": image, "image_url": image, "input_image": image, "computer_screenshot": image,
	"document": file, "document_url": file, "file": file, "input_file": file, "fileData": file, "file_data": file,
	"video": file, "video_url": file, "input_video": file, "audio": file, "audio_url": file, "input_audio": file,
}

func (l *Links) walk(value []byte, within medium, depth int) {
	const deepest = 12 // each level reads its value again
	if depth > deepest {
		return
	}
	// A value is at most one of a list and an object, so the errors say nothing.
	_ = jsonscan.Elements(value, func(one []byte) bool {
		l.walk(one, within, depth+1)
		return true
	})
	within = mediumOf(value, within)
	_ = jsonscan.Members(value, func(raw, member []byte) bool {
		name := textOf(raw)
		switch name {
		case "messages", "contents", "content", "parts", "output", "toolResult", "functionResponse", "function_response":
			l.walk(member, noMedium, depth+1)
		case "input", "result": // as objects within a message, they are a tool's own data
			if depth == 0 || member[0] == '[' {
				l.walk(member, noMedium, depth+1)
			}
		case "source", "s3Location":
			l.walk(member, within, depth+1)
		case "cachedContent", "cached_content":
			if depth == 0 && member[0] == '"' {
				l.add(file, name)
			}
		default:
			if member[0] == '"' && MayLink([]byte(name), member[1:len(member)-1]) {
				l.add(within, name)
			} else if media[name] != noMedium {
				l.walk(member, media[name], depth+1)
			}
		}
		return true
	})
}

// mediumOf returns what an object holds. The source of an image may have the type "file".
func mediumOf(object []byte, within medium) medium {
	_ = jsonscan.Members(object, func(name, value []byte) bool { // what is no object has no members
		switch textOf(name) {
		case "type":
			within = cmp.Or(within, media[textOf(bytes.Trim(value, `"`))])
		case "mimeType", "mime_type":
			if within == file && strings.HasPrefix(string(value), `"image`) {
				within = image
			}
		}
		return true
	})
	return within
}

func (l *Links) add(m medium, field string) {
	switch m {
	case image:
		l.Images++
	case file:
		l.Files++
		l.Field = cmp.Or(l.Field, field)
	}
}

// textOf returns the text of a JSON string that is given without its quotes.
func textOf(s []byte) string {
	if bytes.IndexByte(s, '\\') < 0 {
		return string(s)
	}
	var text string
	_ = json.Unmarshal([]byte(`"`+string(s)+`"`), &text) // a malformed one names nothing
	return text
}
