package schema

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/jsonescape"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// NameRewriter replaces the names in texts and documents. It is the one definition of where they have a name, so that
// concealing, showing and erasing agree, and a new kind of audit entry needs no code of its own. A name is:
//
//   - the value in a field "subject", as in "end_user:Jane Doe", and an item of a list below a field "members";
//   - in any text, the word after a subject and a colon, as in end_user:u-17;
//   - in any text, an email address, or what looks like a pseudonym. Their subject is SubjectText.
type NameRewriter struct {
	Subjects []string // whose values are names
	Replace  func(subject, value string) string
}

// MayHaveName spares most texts the search.
func (r *NameRewriter) MayHaveName(text string) bool {
	return strings.ContainsAny(text, "@~") || slices.ContainsFunc(r.Subjects,
		func(subject string) bool { return strings.Contains(text, subject+":") })
}

func (r *NameRewriter) Text(text string) string {
	if !r.MayHaveName(text) {
		return text
	}
	return nameInText.ReplaceAllStringFunc(text, func(found string) string {
		prefix := leadingPrefix.FindString(found)
		subject, value := strings.TrimSuffix(prefix, ":"), found[len(prefix):]
		switch {
		case prefix == "":
			return r.Replace(SubjectText, found)
		case subject != SubjectMember && slices.Contains(r.Subjects, subject): // member:read is a permission
			return prefix + r.Replace(subject, value)
		}
		return prefix + r.Text(value)
	})
}

// pair rewrites "subject:value", whose value may have any character.
func (r *NameRewriter) pair(pair string) string {
	if subject, value, _ := strings.Cut(pair, ":"); value != "" && slices.Contains(r.Subjects, subject) {
		return subject + ":" + r.Replace(subject, value)
	}
	return r.Text(pair)
}

func (r *NameRewriter) Document(doc []byte) []byte {
	if !r.MayHaveName(StringView(doc)) && !bytes.Contains(doc, []byte(`"members"`)) {
		return doc
	}
	return MapStrings(doc, func(parent, field, text string) string {
		switch {
		case field == "subject":
			return r.pair(text)
		case parent == "members" && slices.Contains(r.Subjects, SubjectMember) && !strings.Contains(text, "*"):
			return r.Replace(SubjectMember, text)
		}
		return r.Text(text)
	})
}

// Alert returns a rewritten copy of an alert.
func (r *NameRewriter) Alert(a *Alert) *Alert {
	next := *a
	next.Details = r.Document(a.Details)
	if a.Budget != nil {
		budget := *a.Budget
		budget.Subject, next.Budget = r.pair(budget.Subject), &budget
	}
	return &next
}

const (
	emailPattern     = `[\pL\pN_][\pL\pN._%+'=&!#$^-]*@(?:[\pL\pN-]+\.)+\pL[\pL\pN-]*`
	PseudonymPattern = `~[0-9]+`
	pairPattern      = `\b[a-z0-9_]+:[^\s"]*[^\s".,;:)]`
)

var (
	nameInText    = regexp.MustCompile(`(` + pairPattern + `)|` + emailPattern + `|` + PseudonymPattern)
	AnyPseudonym  = regexp.MustCompile(PseudonymPattern)
	leadingPrefix = regexp.MustCompile(`^[a-z0-9_]+:`)
)

// NormalValue returns the value by which a name is known.
func NormalValue(subject, value string) string {
	if subject == SubjectMember || subject == SubjectText {
		return modelname.Fold(value)
	}
	return value
}

// MapStrings returns a compact JSON document with other strings. f gets each with the field that has it, and the field
// that has that field's object. Both are empty for the name of a field. Strings that f leaves keep their bytes.
func MapStrings(doc []byte, f func(parent, field, text string) string) (mapped []byte) {
	fields := []string{"", ""} // the latest field of each open object, after two that stand for none
	for i := 0; i < len(doc); i++ {
		switch c := doc[i]; {
		case c == '{':
			fields = append(fields, "")
		case c == '}' && len(fields) > 2:
			fields = fields[:len(fields)-1]
		case c == '"':
			end := endOfString(doc, i)
			literal, last := doc[i:end], len(fields)-1
			var text string
			if json.Unmarshal(literal, &text) != nil {
				return append(mapped, doc[i:]...)
			}
			parent, field := fields[last-1], fields[last]
			if end < len(doc) && doc[end] == ':' {
				parent, field, fields[last] = "", "", text
			}
			if next := f(parent, field, text); next != text {
				literal = jsonescape.AppendString(nil, next)
			}
			mapped, i = append(mapped, literal...), end-1
			continue
		}
		mapped = append(mapped, doc[i])
	}
	return mapped
}

// endOfString returns the place after the JSON string that begins at a place, or the end of the document.
func endOfString(doc []byte, start int) int {
	for i := start + 1; i < len(doc); i++ {
		switch doc[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(doc)
}
