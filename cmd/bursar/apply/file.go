package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A configuration file holds the API's own objects, so a new API field needs no code here. Only the notation differs:
// amounts are decimals, a time may be a date, and a budget, rate limit or period may be a string as on the command
// line, such as usd=50/day. fileReader reads this notation, and fileForm writes it.

// fileKey returns the key of an API field in a configuration file, or "" if files cannot contain the field.
func fileKey(s *change.Setting) string {
	switch key := s.Tag("file"); {
	case key == "-":
		return ""
	case key != "":
		return key
	case s.ReadOnly && s.Name != "id":
		return ""
	}
	return s.Name
}

// place says where in a configuration file a value is being decoded: the prefix for error messages, the metric that
// amounts are in, and whether the enclosing object is an API key.
type place struct {
	where      string // where begins error messages, as in "account acme: policy careful: ".
	capability string
	isInKey    bool
}

func (p place) in(name string) place {
	p.where += name + ": "
	return p
}

// fileReader decodes a configuration file into API types. It continues after a mistake, to report all mistakes at once.
type fileReader struct {
	conn     *cli.Conn
	line     int        // line is the number of the NDJSON line being decoded, or 0 for a YAML or JSON file.
	marks    entryMarks // marks receives flags such as create_only. It is nil for NDJSON, which allows none.
	problems []string
	failure  error // failure is the first error from the cluster, as opposed to a mistake in the file.
}

// readFile decodes a parsed document into the struct that into points to. declared describes that struct's fields.
func (r *fileReader) readFile(ctx context.Context, doc *yaml.Node, declared *change.Setting, into any) error {
	r.problems, r.failure = nil, nil
	r.read(ctx, doc, declared, reflect.ValueOf(into).Elem(), place{})
	if r.failure != nil || len(r.problems) == 0 {
		return r.failure
	}
	if r.line > 0 {
		return errors.New(r.problems[0])
	}
	return nothingApplied(r.problems)
}

// fail records an error in decoding a value, with the value's position in the file. A nil error is ignored.
func (r *fileReader) fail(n *yaml.Node, at place, err error) {
	_, isUsage := errors.AsType[cli.UsageError](err)
	switch {
	case err == nil:
	case !isUsage:
		r.failure = cmp.Or(r.failure, err)
	case r.line > 0:
		r.problems = append(r.problems, at.where+strings.TrimPrefix(err.Error(), "line 1: "))
	case strings.HasPrefix(err.Error(), "line "):
		r.problems = append(r.problems, at.where+err.Error())
	default:
		r.problems = append(r.problems, fmt.Sprintf("%sline %d: %v", at.where, n.Line, err))
	}
}

func usage(err error) error {
	if err == nil {
		return nil
	}
	return cli.UsageError{Err: err}
}

// read decodes a YAML node into v, which is the value of an API field, or one item of a field's list or map.
func (r *fileReader) read(ctx context.Context, n *yaml.Node, s *change.Setting, v reflect.Value, at place) {
	isAmount := s.CapabilityOf("any", "any") != ""
	switch {
	case isAmount && v.Kind() != reflect.Map:
		r.fail(n, at, r.amount(ctx, n, v, at.capability))
	case n.ShortTag() == "!!null":
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		r.read(ctx, n, s, v.Elem(), at)
	case v.Type() == reflect.TypeFor[time.Time]():
		r.fail(n, at, usage(readTime(n, v.Addr().Interface().(*time.Time))))
	case v.Type() == reflect.TypeFor[json.Number]() && n.Kind == yaml.ScalarNode:
		r.fail(n, at, usage((*cli.PriceFlag)(v.Addr().Interface().(*json.Number)).UnmarshalText([]byte(n.Value))))
	case v.Type() == reflect.TypeFor[priceValues]() && n.ShortTag() == "!!map":
		prices, err := readPrices(n)
		r.fail(n, at, usage(err))
		v.Set(reflect.ValueOf(prices))
	case v.Kind() == reflect.Struct && n.Kind == yaml.ScalarNode:
		r.fail(n, at, r.shortForm(ctx, n, v.Addr().Interface()))
	case v.Kind() == reflect.Struct:
		r.object(ctx, n, s, v, at)
	case v.Kind() == reflect.Slice && len(s.Fields) > 0 && n.Kind == yaml.SequenceNode:
		v.Set(reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content)))
		for i, item := range n.Content {
			r.read(ctx, item, s, v.Index(i), at)
		}
	case v.Kind() == reflect.Map && (isAmount || len(s.Fields) > 0):
		members, err := input.Members(n)
		r.fail(n, at, usage(err))
		v.Set(reflect.MakeMap(v.Type()))
		for _, key := range sorting.Keys(members) {
			entry, member := reflect.New(v.Type().Elem()).Elem(), members[key]
			r.read(ctx, &member, s, entry, place{where: at.in(key).where, capability: s.CapabilityOf("", key)})
			v.SetMapIndex(reflect.ValueOf(key), entry)
		}
	// This is a fast path for strings, of which a file may hold millions.
	case v.Kind() == reflect.String && n.ShortTag() == "!!str":
		v.SetString(n.Value)
	default:
		r.fail(n, at, usage(input.Part(n, v.Addr().Interface())))
	}
}

// object decodes a YAML mapping into a struct. Fields are decoded in the order of their declaration, so that a metric
// is known before the amounts that are given in that metric.
func (r *fileReader) object(ctx context.Context, n *yaml.Node, s *change.Setting, v reflect.Value, at place) {
	members, err := input.Members(n)
	if err != nil {
		r.fail(n, at, cli.UsageError{Err: err})
		return
	}
	if name := nameInFile(s, members); name != "" {
		at = at.in(name)
	}
	r.takeMark(members, v.Addr().Interface(), at)
	_, at.isInKey = v.Addr().Interface().(*client.Key)
	given := map[string]bool{}
	for _, f := range s.Fields {
		member, found := r.take(members, f)
		given[f.Name] = found && member.ShortTag() != "!!null"
		if !given[f.Name] && !isRequiredAmount(f) {
			continue
		}
		inner := at
		if len(f.Fields) == 0 {
			inner = at.in(f.Name)
		}
		if !given[f.Name] {
			r.fail(n, inner, cli.UsageError{Err: message.New("The amount is missing.")})
			continue
		}
		r.read(ctx, new(member), f, v.FieldByIndex(f.Index), inner)
		if f.Name == "capability" && f.Shape == change.Value {
			at.capability = v.FieldByIndex(f.Index).String()
		}
	}
	for _, key := range sorting.Keys(members) {
		r.fail(new(members[key]), at, cli.UsageError{Err: message.New("There is no field %q here. Check its spelling and indentation.", key)})
	}
	switch x := v.Addr().Interface().(type) {
	// Later amounts in the file are parsed with the decimal places that this entry gives the metric.
	case *client.Capability:
		r.conn.KnownCapabilities()[x.ID] = *x
	case *client.Assignment:
		x.NoBackfill = given["backfill"] && !x.Backfill
	}
}

// isRequiredAmount reports whether a field is an amount that a file must give, because an omitted amount would silently
// mean 0 or unlimited.
func isRequiredAmount(f *change.Setting) bool {
	return f.Tag("unit") == "capability" && !strings.Contains(f.Tag("json"), "omitempty")
}

// take removes a field's value from a YAML mapping, and returns the value. If the mapping gives the field under two
// names, the second name stays in the mapping and is later reported as unknown.
func (r *fileReader) take(members map[string]yaml.Node, f *change.Setting) (member yaml.Node, found bool) {
	if len(members) == 0 || fileKey(f) == "" {
		return member, false
	}
	keys := []string{fileKey(f), f.Name, cmp.Or(f.Tag("alias"), f.Name)}
	for key := range members {
		if r.line > 0 && strings.EqualFold(key, f.Name) { // NDJSON keys ignore case, as in encoding/json.
			keys = append(keys, key)
		}
	}
	for _, key := range keys {
		if member, found = members[key]; found {
			delete(members, key)
			break
		}
	}
	return member, found
}

// nameInFile names an object in an error message, as in "policy careful" or "usd budget of web". The name may be empty.
func nameInFile(s *change.Setting, members map[string]yaml.Node) string {
	if id := members["id"].Value; id != "" {
		return change.Singular(change.Noun(s.Name)) + " " + id
	}
	if s.IsBudget() && members["entity"].Value != "" {
		return cmp.Or(members["capability"].Value, members["metric"].Value) + " budget of " + members["entity"].Value
	}
	return ""
}

// amount parses a decimal amount without going through a float. A pointer field stays nil for the value "unlimited".
func (r *fileReader) amount(ctx context.Context, n *yaml.Node, v reflect.Value, metric string) error {
	if n.Kind != yaml.ScalarNode {
		return cli.UsageError{Err: message.New("This must be an amount, such as 250.00.")}
	}
	capability, err := r.conn.CapabilityByID(ctx, metric)
	isUnlimited := v.Kind() == reflect.Pointer && n.Value == cli.Unlimited
	if err != nil || isUnlimited {
		return err
	}
	value, err := cli.ParseAmount(cli.PlainAmount(n.Value, capability.Decimals), capability.Decimals)
	r.conn.WarnOfThousands(r.lineOf(n), n.Value, capability.Decimals)
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.ValueOf(&value))
	} else {
		v.SetInt(value)
	}
	return usage(err)
}

func (r *fileReader) lineOf(n *yaml.Node) string { return fmt.Sprint("line ", cmp.Or(r.line, n.Line)) }

// shortForm parses an object that the file gives as a string, such as the budget usd=50/day.
func (r *fileReader) shortForm(ctx context.Context, n *yaml.Node, into any) (err error) {
	switch x := into.(type) {
	case *client.Cadence:
		*x = client.ParseCadence(n.Value)
	case *client.Budget:
		*x, err = r.conn.ParseBudget(ctx, n.Value, r.lineOf(n))
	case *client.PlanAllowance:
		var read *client.PlanAllowance
		if read, err = r.conn.ParseAllowance(ctx, n.Value, r.lineOf(n)); err == nil {
			*x = *read
		}
	case *client.RateLimit:
		*x, err = r.conn.ParseRate(ctx, n.Value)
	default:
		err = cli.UsageError{Err: message.New("This must be an object with fields, not a single value.")}
	}
	return err
}

// readTime parses a date or a time, written as on the command line or in any of YAML's timestamp formats.
func readTime(n *yaml.Node, into *time.Time) (err error) {
	if *into, err = cli.ParseTime(n.Value); err != nil && n.Decode(into) != nil {
		return message.New("%q is not a date or a time. Write it as 2026-01-31 or 2026-01-31T12:00:00Z.", n.Value)
	}
	return nil
}

// fileForm converts API objects to the notation of a configuration file, for exports.
type fileForm struct {
	decimals    func(capability string) int
	omittedZone string // omittedZone is the time zone that a budget gets if the file gives none.
}

// objectIn converts an API object to a file entry. It omits unset fields, and fields that a file cannot contain.
func objectIn[T any](form fileForm, wire T) fileObject {
	return form.object(change.Of[T](), change.ObjectOf(wire), "")
}

func (form fileForm) object(s *change.Setting, o change.Object, capability string) fileObject {
	out := fileObject{}
	capability = cmp.Or(change.Text(o["capability"]), capability)
	for _, f := range s.Fields {
		switch key := fileKey(f); {
		case key == "", f.ReadOnly && f.Name != "id":
		case f.IsUnlimited(o):
			out[key] = cli.Unlimited
		case !f.Says(o[f.Name]):
		case f.Shape == change.Value:
			out[key] = form.value(f, o[f.Name], f.CapabilityOf(capability, ""))
		default:
			out.set(key, form.value(f, o[f.Name], capability))
		}
	}
	return out
}

// value converts a field's value, or one item of a field's list or map, to the notation of a configuration file.
func (form fileForm) value(s *change.Setting, value any, capability string) any {
	switch value := value.(type) {
	case []any:
		return cli.Mapped(value, func(item any) any { return form.value(s, item, s.CapabilityOf(capability, "")) })
	case change.Object:
		if len(s.Fields) > 0 {
			return form.shortest(s, value, capability)
		}
		entries := map[string]any{}
		for key, entry := range value {
			entries[key] = form.value(s, entry, s.CapabilityOf("", key))
		}
		return entries
	case json.Number: // Convert the number, because the YAML encoder would write a json.Number as a string.
		if s.Type == reflect.TypeFor[priceValues]() {
			return &yaml.Node{Kind: yaml.ScalarNode, Value: string(value)}
		}
		n, err := value.Int64()
		// A price stays a string, because a float could round it.
		if err != nil && s.Type == reflect.TypeFor[json.Number]() {
			return string(value)
		}
		if err != nil {
			x, _ := value.Float64() // A float is safe here: amounts are integers, and prices were handled above.
			return x
		}
		if capability != "" {
			return cli.FormatAmount(n, form.decimals(capability))
		}
		return n
	}
	return value
}

// shortest returns a budget or rate limit as a string such as usd=50/day, or as an object if a string would lose data.
func (form fileForm) shortest(s *change.Setting, o change.Object, capability string) any {
	whole := form.object(s, o, capability)
	hasOnly := func(names ...string) bool {
		return !slices.ContainsFunc(slices.Collect(maps.Keys(whole)), func(name string) bool { return !slices.Contains(names, name) })
	}
	switch s.Type {
	case reflect.TypeFor[[]client.Budget]():
		b := change.BudgetOf(o)
		hasUsualZone := cmp.Or(b.Cadence.Timezone, form.omittedZone) == form.omittedZone
		isPlain := hasUsualZone && b.Cadence.Anchor == nil && o["enforcement"] != "soft"
		if isPlain && hasOnly("capability", "limit", "cadence", "models", "enforcement") {
			return WithModels(fmt.Sprint(b.Capability, "=", whole["limit"], "/", b.Cadence.Period()), b.Models)
		}
	case reflect.TypeFor[[]client.RateLimit]():
		if whole["burst"] != nil && hasOnly("capability", "limit", "every", "burst") {
			return fmt.Sprint(whole["capability"], "=", whole["limit"], "/", whole["every"], ",", whole["burst"])
		}
	}
	return whole
}
