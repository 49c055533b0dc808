package ctl

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/internal/input"
)

// A file names a secret as $NAME, and one that it leaves out stays as it is stored. A secret is a field with the tag
// writeOnly, or an address with a token in it.

// secretMask ends what the API shows of a secret address.
const secretMask = "…"

// withSecrets returns a copy of an entry, with the values of its variables.
func (k *kind) withSecrets(entry any) (_ any, err error) {
	complete := reflect.New(reflect.TypeOf(entry).Elem()).Elem()
	complete.Set(reflect.ValueOf(entry).Elem())
	for _, f := range change.OfType(complete.Type()).Fields {
		if !k.takesVariable(f) {
			continue
		}
		switch value := complete.FieldByIndex(f.Index).Addr().Interface().(type) {
		case *string:
			*value, err = input.FromEnvironment(*value)
		case *map[string]string:
			*value, err = headersFromEnvironment(maps.Clone(*value))
		}
		if err != nil {
			return nil, UsageError{fmt.Errorf("%s: %w", f.Name, err)}
		}
	}
	return complete.Addr().Interface(), nil
}

func (k *kind) takesVariable(f *change.Setting) bool {
	isAddress := k.secretURL && f.Name == "url"
	return f.Secret || isAddress
}

// variableInText matches JSON such as "Bearer $TOKEN".
var variableInText = regexp.MustCompile(`[^"]\$\{|[ =/]\$[A-Z]`)

// literalVariables returns the fields of an entry that seem to have a variable inside a text, where none is replaced.
func (k *kind) literalVariables(entry any) (fields []string) {
	given := change.ObjectOf(entry)
	for _, f := range k.declare().Fields {
		if k.takesVariable(f) && variableInText.Match(change.Encode(given[f.Name])) {
			fields = append(fields, f.Name)
		}
	}
	return fields
}

// headersFromEnvironment replaces the values of headers in place.
func headersFromEnvironment(headers map[string]string) (_ map[string]string, err error) {
	for name, value := range headers {
		if headers[name], err = input.FromEnvironment(value); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return headers, nil
}

func hasSecret(s *change.Setting, o change.Object) bool {
	return slices.ContainsFunc(s.Fields, func(f *change.Setting) bool { return f.Secret && f.Says(o[f.Name]) })
}

// tokenInURL matches a variable, a query, a user, and a segment of a path that is too long to be a word or has a long number.
var tokenInURL = regexp.MustCompile(`^\$|[?@]|[^/]/([^/]{20}|[^/]*\d{5})`)

// hasSecretURL reports whether anybody who knows an object's address may be able to write there.
func (k *kind) hasSecretURL(o change.Object) bool {
	if !k.secretURL {
		return false
	}
	return o["type"] == "slack" || tokenInURL.MatchString(change.Text(o["url"]))
}

// addVariables gives an exported object a variable for each secret of the stored one, and reports whether it has any.
func (b *specBuilder) addVariables(k *kind, out fileObject, stored change.Object) (added bool) {
	variable := func(field string) string {
		added = true
		return b.variable(strings.TrimSuffix(k.noun, " server"), change.Text(stored["id"]), field)
	}
	if k.hasSecretURL(stored) {
		out["url"] = variable("url")
	}
	for _, f := range k.declare().Fields {
		switch shownBy := f.Tag("shownBy"); {
		case !f.Secret || fileKey(f) == "":
		case f.Shape == change.Map:
			headers := map[string]string{}
			for _, name := range change.Texts(stored[shownBy]) {
				headers[name] = variable(name)
			}
			out.set(f.Name, headers)
		case shownBy == "" || stored[shownBy] == true: // what nothing shows is required
			out[f.Name] = variable(f.Name)
		}
	}
	return added
}

var notInVariable = regexp.MustCompile(`[^A-Z0-9]`)

// variable returns a new reference to the environment, such as $PROVIDER_OPENAI_CREDENTIAL. No two secrets share one,
// or the provider a-b would be sent the credential of a_b.
func (b *specBuilder) variable(parts ...string) string {
	first := "$" + notInVariable.ReplaceAllString(strings.ToUpper(strings.Join(parts, "_")), "_")
	name := first
	for n := 2; b.variables[name]; n++ {
		name = fmt.Sprint(first, "_", n)
	}
	b.variables[name] = true
	return name
}
