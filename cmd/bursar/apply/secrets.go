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

// A file refers to a secret as $NAME, an environment variable. If the file omits a secret, the stored secret is kept. A
// secret is a field with the tag writeOnly, or a URL that may contain a token. Such a URL cannot be omitted, so a file
// keeps the stored URL by giving the masked form of the URL.

func takesVariable(f *change.Setting) bool { return f.Secret || f.SecretURL }

// withSecrets returns a copy of an entry in which each secret's $NAME is replaced by that environment variable's value.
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

// variableInText matches an environment variable inside a longer JSON string, such as "Bearer $TOKEN".
var variableInText = regexp.MustCompile(`[^"]\$\{|[ =/]\$[A-Z]`)

// literalVariables returns an entry's secret fields that seem to have a $NAME inside a longer string. Such a variable
// is sent literally, because only a whole value is replaced.
func (k *kind) literalVariables(entry any) (fields []string) {
	given := change.ObjectOf(entry)
	for _, f := range k.Declare().Fields {
		if takesVariable(f) && variableInText.Match(change.Encode(given[f.Name])) {
			fields = append(fields, f.Name)
		}
	}
	return fields
}

// hasUncomparedSecret reports whether an entry sets a secret that cannot be compared, because the API hides the stored
// value. stored is nil if the stored object is absent or unknown.
func hasUncomparedSecret(s *change.Setting, stored, entry change.Object) bool {
	return slices.ContainsFunc(s.Fields, func(f *change.Setting) bool {
		if f.SecretURL {
			return secreturl.IsMasked(change.Text(stored[f.Name])) && !secreturl.IsMasked(change.Text(entry[f.Name]))
		}
		return f.Secret && f.Says(entry[f.Name])
	})
}

// hasMask reports whether an entry has a masked URL. Such an entry can update an object, but cannot create the object.
func hasMask(entry any) bool {
	return slices.ContainsFunc(change.SecretURLs(entry), func(address *string) bool {
		return secreturl.IsMasked(*address) && *address == secreturl.Mask(*address)
	})
}

// maskURLs masks, in place, a stored object's URLs that may contain tokens, before an export writes the object.
func maskURLs(stored any) {
	for _, address := range change.SecretURLs(stored) {
		if *address != preset.PublicPriceMap {
			*address = secreturl.Mask(*address)
		}
	}
}

// skipMasked warns that an object was not created because its entry lacks the secrets. This happens when an export is
// applied to an empty cluster.
func (w *fileWriter) skipMasked(k *kind, name string) {
	const format = "warning: %s %s was not created, because its full URL or its secrets are missing from the file. Add the missing values, and apply the file again. For an example, see %s in an account export.\n"
	fmt.Fprintf(w.s.Warnings, format, k.Noun, cli.Visible(name), exportServices)
}

// fileOfSecrets names the export's file for entries of this resource type that need secrets. Guardrails have a separate
// file, because guardrails must exist before the policies that refer to them.
func (k *kind) fileOfSecrets() string {
	if k.key == "guardrails" {
		return exportGuardrails
	}
	return exportServices
}

// addVariables puts a $NAME placeholder into an exported entry for each secret of the stored object. It reports whether
// it added any placeholder.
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
		// The API hides a secret, but the secret's shownBy tag names a field that says whether the secret is set. A
		// secret without that tag is assumed to be set.
		case shownBy == "" || stored[shownBy] == true:
			out[f.Name] = variable(f.Name)
		}
	}
	return added
}

var notInVariable = regexp.MustCompile(`[^A-Z0-9]`)

// variable returns an unused environment variable name, such as $PROVIDER_OPENAI_CREDENTIAL. Two secrets must never
// share a name, or the provider a-b would be sent the credential of the provider a_b.
func (b *specBuilder) variable(parts ...string) string {
	first := "$" + notInVariable.ReplaceAllString(strings.ToUpper(strings.Join(parts, "_")), "_")
	name := first
	for n := 2; b.variables[name]; n++ {
		name = fmt.Sprint(first, "_", n)
	}
	b.variables[name] = true
	return name
}
