package cli

import (
	"encoding/json"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/internal/message"
)

// Subject is a flag that names whom or what a call is made for, such as end_user:u-17. NAME=VALUE is converted to the
// API's NAME:VALUE.
type Subject string

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Subject) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*s = ""
		return nil
	}
	name, value, err := cutSubject(string(text))
	*s = Subject(name + ":" + value)
	return err
}

// Subjects is a repeatable flag that says whom or what a call is made for. It maps a name such as end_user to a value.
type Subjects map[string]string

// Decode implements kong.MapperValue.
func (s *Subjects) Decode(ctx *kong.DecodeContext) error {
	token, err := ctx.Scan.PopValue("subject")
	if err != nil {
		return err
	}
	if *s == nil {
		*s = Subjects{}
	}
	if text, ok := token.Value.(string); ok {
		name, value, err := cutSubject(text)
		(*s)[name] = value
		return err
	}
	object, err := json.Marshal(token.Value) // From a --config file, the flag's value is a map of names to values.
	if err != nil || json.Unmarshal(object, s) != nil {
		return message.New("%v is not a valid set of subjects. Give each subject a name and a text value, such as {end_user: u-17}.", token.Value)
	}
	return nil
}

// cutSubject splits NAME:VALUE or NAME=VALUE at the first colon or equals sign. The value may contain either sign.
func cutSubject(text string) (name, value string, err error) {
	i := strings.IndexAny(text, ":=")
	if i < 0 {
		return "", "", message.New("%q has no value. Write it as NAME:VALUE, such as end_user:u-17.", text)
	}
	return text[:i], text[i+1:], nil
}
