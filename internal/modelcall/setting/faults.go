package setting

import (
	"fmt"
	"strings"
)

// Faults is what is wrong with the fields of one setting, which may come from a file or from a form.
type Faults struct {
	// Of says which setting it is, such as "provider openai".
	Of     string
	Fields []Fault
}

// Fault is what is wrong with one field.
type Fault struct {
	Field string
	Text  string
}

// Add notes a message about a field.
func (f *Faults) Add(field, format string, args ...any) {
	f.Fields = append(f.Fields, Fault{Field: field, Text: fmt.Sprintf(format, args...)})
}

// Err returns f, or nil if nothing is wrong.
func (f *Faults) Err() error {
	if len(f.Fields) == 0 {
		return nil
	}
	return f
}

// Error has a line for each fault, which begins with where it is in a file.
func (f *Faults) Error() string {
	lines := make([]string, len(f.Fields))
	for i, fault := range f.Fields {
		lines[i] = f.Of + ": " + fault.Field + ": " + fault.Text
	}
	return strings.Join(lines, "\n")
}
