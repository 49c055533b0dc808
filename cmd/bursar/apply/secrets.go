package apply

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/secreturl"
)

// A file names a secret as $NAME, and one that it leaves out stays as it is stored. A secret is a field with the tag
// writeOnly, or a marked URL. Such a URL cannot be left out, so its mask keeps it.

// withSecrets returns a copy of an entry, with the values of its variables.
func (k *kind) withSecrets(entry any) (_ any, err error) {
	complete := reflect.New(reflect.TypeOf(entry).Elem()).Elem()
	complete.Set(reflect.ValueOf(entry).Elem())
	for _, f := range change.OfType(complete.Type()).Fields {
		if !takesVariable(f) {
			continue
		}
		switch value := complete.FieldByIndex(f.Index).Addr().Interface().(type) {
		case *string:
			*value, err = input.FromEnvironment(*value)
		case *map[string]string:
			*value = maps.Clone(*value)
			err = gateway.HeadersFromEnvironment(*value)
		}
		if err != nil {
			return nil, cli.UsageError{Err: fmt.Errorf("%s: %w", f.Name, err)}
		}
	}
	return complete.Addr().Interface(), nil
}

func takesVariable(f *change.Setting) bool { return f.Secret || f.SecretURL }

// variableInText matches JSON such as "Bearer $TOKEN".
var variableInText = regexp.MustCompile(`[^"]\$\{|[ =/]\$[A-Z]`)

// literalVariables returns the fields of an entry that seem to have a variable inside a text, where none is replaced.
func (k *kind) literalVariables(entry any) (fields []string) {
	given := change.ObjectOf(entry)
	for _, f := range k.Declare().Fields {
		if takesVariable(f) && variableInText.Match(change.Encode(given[f.Name])) {
			fields = append(fields, f.Name)
		}
	}
	return fields
}

// hasUncomparedSecret reports whether an entry has a secret that the stored object, which may be nil, does not show.
func hasUncomparedSecret(s *change.Setting, stored, entry change.Object) bool {
	return slices.ContainsFunc(s.Fields, func(f *change.Setting) bool {
		if f.SecretURL {
			return secreturl.IsMasked(change.Text(stored[f.Name])) && !secreturl.IsMasked(change.Text(entry[f.Name]))
		}
		return f.Secret && f.Says(entry[f.Name])
	})
}

// hasMask reports whether an entry has a mask in the place of a URL, so that it can change an object but not create one.
func hasMask(entry any) bool {
	return slices.ContainsFunc(change.SecretURLs(entry), func(address *string) bool {
		return secreturl.IsMasked(*address) && *address == secreturl.Mask(*address)
	})
}

// maskURLs changes a stored object in place, before an export writes it anywhere.
func maskURLs(stored any) {
	for _, address := range change.SecretURLs(stored) {
		if *address != preset.PublicPriceMap {
			*address = secreturl.Mask(*address)
		}
	}
}

// skipMasked warns of an entry that is new and lacks its secrets, as when an export is applied to an empty cluster.
func (w *fileWriter) skipMasked(k *kind, name string) {
	const format = "warning: %s %s was not created, because its full URL or its secrets are missing from the file. Add the missing values, and apply the file again. For an example, see %s in an account export.\n"
	fmt.Fprintf(w.s.Warnings, format, k.Noun, cli.Visible(name), exportServices)
}

// fileOfSecrets returns the file of an export that has the kind's secrets. Guardrails have their own, because they must
// exist before the policies that name them.
func (k *kind) fileOfSecrets() string {
	if k.key == "guardrails" {
		return exportGuardrails
	}
	return exportServices
}

// addVariables gives an exported object a variable for each secret of the stored one, and reports whether it has any.
func (b *specBuilder) addVariables(k *kind, out fileObject, stored change.Object) (added bool) {
	variable := func(field string) string {
		added = true
		if k.isSingle {
			return b.variable(k.key, field)
		}
		return b.variable(strings.TrimSuffix(k.Noun, " server"), change.Text(stored["id"]), field)
	}
	for _, f := range k.Declare().Fields {
		switch shownBy := f.Tag("shownBy"); {
		case f.SecretURL && secreturl.IsMasked(change.Text(stored[f.Name])):
			out[f.Name] = variable(f.Name)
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
