package message

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Text is a message. It is an error too, and wraps what its format has with %w.
type Text struct {
	Parts []Part `msgpack:"p"`

	format  string
	args    []any
	wrapped error
}

// Part is a piece of a Text: words, or one typed argument.
type Part struct {
	// Words is the piece for a reader who may see no names.
	Words string `msgpack:"w"`
	Kind  Kind   `msgpack:"k,omitempty"`
	// ID is that of an object, or of an amount's metric.
	ID string `msgpack:"i,omitempty"`
	// Time is in Unix milliseconds.
	Time int64 `msgpack:"t,omitempty"`
}

// New formats a message as fmt.Errorf does. Typed arguments and other Texts take %s.
func New(format string, args ...any) *Text {
	t := &Text{format: format, args: args, wrapped: fmt.Errorf(format, args...)}
	t.Parts = split(format, args, t.wrapped.Error())
	return t
}

// separator stands for a typed argument while a message is split. It is not UTF-8, so no valid text has it.
const separator = "\xff\x00\xfe"

// slot prints a separator, and notes the parts that belong there.
type slot struct {
	parts   []Part
	printed *[][]Part
}

func (s slot) Format(f fmt.State, _ rune) {
	*s.printed = append(*s.printed, s.parts)
	fmt.Fprint(f, separator)
}

func split(format string, args []any, plain string) []Part {
	var printed [][]Part
	slots := make([]any, len(args))
	for i, arg := range args {
		switch arg := arg.(type) {
		case typed:
			slots[i] = slot{[]Part{arg.part()}, &printed}
		case *Text:
			slots[i] = slot{arg.Parts, &printed}
		default:
			slots[i] = arg
		}
	}
	words := strings.Split(sprintf(format, slots), separator)
	if len(words) != len(printed)+1 { // an argument has the separator
		return []Part{{Words: plain}}
	}
	parts := []Part{{Words: words[0]}}
	for i, argument := range printed {
		parts = append(parts, argument...)
		parts = append(parts, Part{Words: words[i+1]})
	}
	return parts
}

// sprintf is fmt.Sprintf for arguments that stand in for errors, so %w prints like %v.
func sprintf(format string, args []any) string {
	return fmt.Sprintf(strings.ReplaceAll(format, "%w", "%v"), args...)
}

// Error returns the message with ids, and with times in UTC.
func (t *Text) Error() string { return t.Render(func(p Part) string { return p.Words }) }

// Unwrap returns what has the errors that the format has with %w.
func (t *Text) Unwrap() error { return t.wrapped }

// Render returns the message with each typed argument as words writes it.
func (t *Text) Render(words func(Part) string) string {
	var b strings.Builder
	for _, p := range t.Parts {
		beginsSentence := b.Len() == 0 || strings.HasSuffix(b.String(), ". ")
		switch {
		case p.Kind == KindWords:
			b.WriteString(p.Words)
		case beginsSentence:
			b.WriteString(capitalized(words(p)))
		default:
			b.WriteString(words(p))
		}
	}
	return b.String()
}

// capitalized leaves an email address as it is.
func capitalized(words string) string {
	firstWord, _, _ := strings.Cut(words, " ")
	if words == "" || strings.Contains(firstWord, "@") {
		return words
	}
	first, size := utf8.DecodeRuneInString(words)
	return string(unicode.ToUpper(first)) + words[size:]
}

// Reworded returns the message in other words: each format in it is replaced by what formats returns for it. The other
// format gets ids and times as plain strings and numbers, and need not use the last arguments. The Text must be from New.
func (t *Text) Reworded(formats func(string) string) string {
	args := make([]any, len(t.args))
	for i, arg := range t.args {
		switch arg := arg.(type) {
		case typed:
			args[i] = arg.value()
		case *Text:
			args[i] = arg.Reworded(formats)
		default:
			args[i] = arg
		}
	}
	format := formats(t.format)
	if !strings.Contains(format, "%[") {
		verbs := strings.Count(strings.ReplaceAll(format, "%%", ""), "%")
		args = args[:min(verbs, len(args))]
	}
	return sprintf(format, args)
}

// WithFormats returns the message with each format in it replaced by what formats returns for it. Unlike Reworded, it
// keeps the typed arguments, so the other format must use them all. The Text must be from New.
func (t *Text) WithFormats(formats func(string) string) *Text {
	args := slices.Clone(t.args)
	for i, arg := range args {
		if inner, isText := arg.(*Text); isText {
			args[i] = inner.WithFormats(formats)
		}
	}
	return New(formats(t.format), args...)
}
