package schema

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/jsonescape"
)

// These regular expressions match the three forms of a person's name in free text: an email address, a pseudonym, and a
// tag written as "name:value".
const (
	emailPattern     = `[\pL\pN_][\pL\pN._%+'=&!#$^-]*@(?:[\pL\pN-]+\.)+\pL[\pL\pN-]*`
	PseudonymPattern = `~[0-9]+`
	pairPattern      = `\b[a-z0-9_]+:[^\s"]*[^\s".,;:)]`
)

var (
	nameInText = regexp.MustCompile(`(` + pairPattern + `)|` + emailPattern + `|` + PseudonymPattern)
	// AnyPseudonym matches a pseudonym anywhere in a text.
	AnyPseudonym  = regexp.MustCompile(PseudonymPattern)
	leadingPrefix = regexp.MustCompile(`^[a-z0-9_]+:`)
)

// NameRewriter replaces people's names in texts and JSON documents. NameRewriter alone defines where a name can occur,
// so that concealing, showing and erasing names agree, and a new kind of audit entry needs no extra code.
//
// A name is:
//
//   - the value in a JSON field "subject", as in "end_user:Jane Doe", or an item of a list below a field "members";
//   - in any text, the word after a tag's name and a colon, as in end_user:u-17;
//   - in any text, an email address or a string that looks like a pseudonym. The tag of such a name is SubjectText.
type NameRewriter struct {
	// Subjects lists the tags whose values are treated as people's names.
	Subjects []string
	Replace  func(subject, value string) string
}

// MayHaveName is a cheap test that returns false if a text cannot contain a name, so that most texts skip the search by
// regular expression.
func (r *NameRewriter) MayHaveName(text string) bool {
	return strings.ContainsAny(text, "@~") || slices.ContainsFunc(r.Subjects,
		func(subject string) bool { return strings.Contains(text, subject+":") })
}

// Text returns text with each person's name in it replaced by the result of r.Replace.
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
		// The prefix "member:" is skipped, because a text such as member:read is a permission and not a name.
		case subject != SubjectMember && slices.Contains(r.Subjects, subject):
			return prefix + r.Replace(subject, value)
		}
		return prefix + r.Text(value)
	})
}

// pair replaces the person's name in a string that is a single "tag:value", whose value may contain any character. If
// the tag is not in r.Subjects, the string is treated as free text.
func (r *NameRewriter) pair(pair string) string {
	if subject, value, _ := strings.Cut(pair, ":"); value != "" && slices.Contains(r.Subjects, subject) {
		return subject + ":" + r.Replace(subject, value)
	}
	return r.Text(pair)
}

// Document returns a compact JSON document with each person's name replaced.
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

// Alert returns a copy of an alert with each person's name replaced.
func (r *NameRewriter) Alert(a *Alert) *Alert {
	next := *a
	next.Details = r.Document(a.Details)
	if a.Budget != nil {
		budget := *a.Budget
		budget.Subject, next.Budget = r.pair(budget.Subject), &budget
	}
	return &next
}

// MapStrings returns a copy of a compact JSON document in which each string is replaced by the result of replace.
// Besides the string, replace receives the name of the field that holds the string, and the name of the parent field
// that holds the enclosing object. Both names are empty if the string is itself a field name. Unchanged strings keep
// their exact bytes.
func MapStrings(doc []byte, replace func(parent, field, text string) string) (mapped []byte) {
	// fields is a stack with the latest field name of each open JSON object. It starts with two empty names, so that
	// the top two elements always exist.
	fields := []string{"", ""}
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
			if next := replace(parent, field, text); next != text {
				literal = jsonescape.AppendString(nil, next)
			}
			mapped, i = append(mapped, literal...), end-1
			continue
		}
		mapped = append(mapped, doc[i])
	}
	return mapped
}

// endOfString returns the offset just past the JSON string that begins at start. If the string is not terminated,
// endOfString returns the length of the document.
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
