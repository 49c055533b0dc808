package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// An export writes the account's configuration in the format that apply reads; see fileForm. The export then compares
// the result with the account, as apply --dry-run would, and reports each difference.

// maxTreeInYAML is the most entities and budgets that account.yaml holds. A larger tree goes into tree.ndjson.
const maxTreeInYAML = 50_000

// fileObject is a YAML mapping in an exported configuration file.
type fileObject map[string]any

// set sets a field, or removes the field if the value is zero or empty.
func (o fileObject) set(name string, value any) {
	v := reflect.ValueOf(value)
	isList := v.Kind() == reflect.Slice || v.Kind() == reflect.Map
	if o[name] = value; value == nil || v.IsZero() || isList && v.Len() == 0 {
		delete(o, name)
	}
}

func (o fileObject) list(name string) []fileObject {
	all, _ := o[name].([]fileObject)
	return all
}

// MarshalYAML implements yaml.Marshaler. Identifying fields come first, and the rest follow alphabetically.
func (o fileObject) MarshalYAML() (any, error) {
	first := []string{partOfExport, "entity_types", "capabilities", "id", "name", "type", "parent", "entity", "capability", "timezone", "entities", "assignments"}
	rank := func(name string) uint { return uint(slices.Index(first, name)) } // As a uint, the index -1 sorts last.
	out := &yaml.Node{Kind: yaml.MappingNode}
	for _, name := range sorting.CollectBy(maps.Keys(o), func(a, b string) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a, b)) }) {
		value, err := nodeOf(o[name])
		if err != nil {
			return nil, err
		}
		out.Content = append(out.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: name}, value)
	}
	return out, nil
}

// nodeOf converts a value to a YAML node. Lists of objects bypass Node.Encode, which writes and reparses text.
func nodeOf(value any) (*yaml.Node, error) {
	objects, isList := value.([]fileObject)
	if !isList {
		n := new(yaml.Node)
		return n, n.Encode(value)
	}
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for _, o := range objects {
		item, err := o.MarshalYAML()
		if err != nil {
			return nil, err
		}
		list.Content = append(list.Content, item.(*yaml.Node))
	}
	return list, nil
}

func writeYAML(w io.Writer, file fileObject) error {
	out := yaml.NewEncoder(w)
	out.SetIndent(2)
	return errors.Join(out.Encode(file), out.Close())
}

// specBuilder turns an account into configuration files for apply. Once err is set, all results are meaningless.
type specBuilder struct {
	*accountExport
	form fileForm
	err  error

	allCapabilities map[string]client.Capability
	capabilities    map[string]bool     // capabilities holds the IDs of the metrics that the export refers to.
	types           map[string]bool     // types holds the IDs of the entity types that the export refers to.
	parentTypes     map[string][]string // parentTypes maps an entity type to the types of its entities' parents.
	depth           map[string]int      // depth maps each exported entity's ID to its depth in the tree.
	keyNames        map[string]string   // keyNames maps each exported API key's ID to ENTITY/NAME.
	variables       map[string]bool     // variables holds the $NAME placeholders already given to secrets.
	ofCustomers     map[string]bool     // ofCustomers is true for the name of each customer-managed budget.
	tree            *entityTree
	leftMembers     int
	isOfCluster     bool // isOfCluster is true while cluster.yaml is being built.
}

func (b *specBuilder) fail(err error) { b.err = cmp.Or(b.err, err) }

func (e *accountExport) writeConfiguration(ctx context.Context, account client.Account) error {
	b := &specBuilder{
		accountExport: e, allCapabilities: map[string]client.Capability{}, capabilities: map[string]bool{}, types: map[string]bool{},
		parentTypes: map[string][]string{}, depth: map[string]int{}, keyNames: map[string]string{},
		variables: map[string]bool{}, ofCustomers: map[string]bool{}, tree: NewEntityTree(e.s, account.ID),
	}
	for c, err := range e.s.Capabilities(ctx) {
		b.fail(err)
		b.allCapabilities[c.ID] = c
	}
	noteAlignment(e.s, account)
	// Export an empty pseudonymize list as []. If the field were omitted, a restored account would use pseudonyms.
	account.Pseudonymize = cmp.Or(account.Pseudonymize, &[]string{})
	b.form = fileForm{decimals: b.decimals, omittedZone: account.Timezone}
	parts := b.section(ctx, sectionOf(&accountEntry{Account: account}))
	own, services := parts[exportConfiguration], parts[exportServices]
	maps.Copy(own, objectIn(b.form, account))
	own["pseudonymize"] = *account.Pseudonymize
	b.creditGrants(ctx)
	file := b.section(ctx, sectionOf(new(configuration)))[exportConfiguration]
	file["accounts"] = []fileObject{own}
	if b.err != nil {
		return b.err
	}

	if entities, budgets := own.list("entities"), own.list("assignments"); len(entities)+len(budgets) > maxTreeInYAML {
		delete(own, "entities")
		// Budgets with create_only stay in account.yaml, because NDJSON cannot express that flag.
		isMarked := func(o fileObject) bool { return o[createOnly] != nil }
		own.set("assignments", slices.DeleteFunc(slices.Clone(budgets), func(o fileObject) bool { return !isMarked(o) }))
		budgets = slices.DeleteFunc(budgets, isMarked)
		types, capabilities := file.list("entity_types"), file.list("capabilities")
		head := []fileObject{{"id": account.ID, "name": account.Name, "timezone": account.Timezone, "pseudonymize": own["pseudonymize"]}}
		b.fail(e.write(exportTree, func(w io.Writer) error {
			return errors.Join(writeJSONLines(w, "entity_type", types), writeJSONLines(w, "capability", capabilities), writeJSONLines(w, "account", head),
				writeJSONLines(w, "entity", entities), writeJSONLines(w, "assignment", budgets))
		}))
		e.notApplied("entities and budgets, because there are too many for one YAML file; apply %s first", exportTree)
	}
	if guardrails := parts[exportGuardrails]; len(guardrails) > 0 {
		// guardrails.yaml is applied before account.yaml, so it needs the settings that create the account.
		guardrails["name"], guardrails["timezone"] = account.Name, account.Timezone
		guardrails["pseudonymize"] = own["pseudonymize"]
		b.writePart(exportGuardrails, guardrails, "guardrails that have secrets; to restore them, set the environment variables used in %s, then apply that file before account.yaml")
	}
	apart := strings.Join(sorting.Keys(services), ", ")
	b.writePart(exportServices, services, "the settings in %s ("+apart+"); to restore them, set the environment variables used in that file, then apply the file")
	b.writePart(exportMembers, parts[exportMembers], "members and their roles: apply %s to invite them")
	if b.leftMembers > 0 {
		e.notApplied("members (%d) who are suspended, or who have roles only through groups or in archived teams", b.leftMembers)
	}
	if e.withCluster {
		b.isOfCluster = true
		shared := b.section(ctx, sectionOf(new(configuration)))[exportConfiguration]
		b.writeForApply(exportCluster, shared)
	}
	e.s.KeepLists()
	for _, text := range b.writeForApply(exportConfiguration, file) {
		b.fail(e.noteDifferences(ctx, text))
	}
	return b.err
}

// writePart writes a companion file of account.yaml, unless the part is empty. advice tells the user how to apply the
// file, and has a %s for the file's name.
func (b *specBuilder) writePart(name string, part fileObject, advice string) {
	if len(part) > 0 {
		part["id"] = b.Account
		b.writeForApply(name, fileObject{"accounts": []fileObject{part}})
		b.notApplied(advice, name)
	}
}

// section returns the exported entries of the account or of the cluster, grouped by the name of their file.
func (b *specBuilder) section(ctx context.Context, part section) map[string]fileObject {
	files := map[string]fileObject{exportConfiguration: {}, exportGuardrails: {}, exportServices: {}, exportMembers: {}}
	for _, k := range Kinds() {
		// Without --cluster, the only cluster-wide settings exported are the entity types and metrics in use.
		isOperators := part.entry == nil && k.arrange == nil
		isWanted := b.isOfCluster || !isOperators
		if !part.allows(k) || !isWanted || b.err != nil {
			continue
		}
		stored := b.read(ctx, k, part.account)
		if k.arrange != nil {
			files[exportConfiguration].set(k.key, k.arrange(b, ctx, stored))
			continue
		}
		for _, x := range slices.DeleteFunc(stored, k.isOmitted) {
			for name, o := range b.entries(ctx, k, x) {
				if k.isSingle {
					files[name][k.key] = o
				} else {
					files[name][k.key] = append(files[name].list(k.key), o)
				}
			}
		}
	}
	return files
}

// read lists the stored objects of one resource type, masks their secret URLs, and writes their records file.
func (b *specBuilder) read(ctx context.Context, k *kind, account string) []any {
	if k.List == nil {
		return nil
	}
	stored, err := k.List(b.s, ctx, account)
	if err != nil {
		b.fail(fmt.Errorf("%s: %w", change.Noun(k.plural()), err))
		return nil
	}
	for _, x := range stored {
		maskURLs(x)
	}
	if k.record != "" && account != "" {
		b.fail(writeRecords(b.accountExport, k.record, stored))
	}
	return stored
}

// entries converts a stored object to file entries, keyed by file name. An object with secrets may be in two files.
func (b *specBuilder) entries(ctx context.Context, k *kind, stored any) map[string]fileObject {
	setting, o := k.Declare(), change.ObjectOf(stored)
	if !b.dropReferences(ctx, setting, o) {
		b.notApplied("%s %s, because the entity that it belongs to is not exported", k.Noun,
			k.NameOf(b.Account, stored))
		return nil
	}
	var out fileObject
	if k.export == nil {
		out = b.form.object(setting, o, "")
	} else {
		remaining := reflect.New(setting.Type).Interface()
		b.fail(json.Unmarshal(change.Encode(o), remaining))
		out = k.export(b, ctx, remaining)
	}
	if out == nil {
		return nil
	}
	complete := maps.Clone(out)
	hasSecrets := b.addVariables(k, complete, o)
	switch {
	case b.isOfCluster:
		return map[string]fileObject{exportConfiguration: complete}
	// account.yaml gets the entry with its URL masked, which keeps the stored secrets when applied. The file for
	// secrets gets the entry with $NAME variables in their place, which can create the object.
	case hasMask(stored) && k.file == "":
		return map[string]fileObject{exportConfiguration: out, k.fileOfSecrets(): complete}
	case hasSecrets && slices.Contains(marksFor(stored), updateOnly):
		out[updateOnly] = true
		return map[string]fileObject{exportConfiguration: out, k.fileOfSecrets(): complete}
	case hasSecrets:
		return map[string]fileObject{k.fileOfSecrets(): complete}
	}
	return map[string]fileObject{cmp.Or(k.file, exportConfiguration): out}
}

// dropReferences removes an object's references to entities that are not exported or have moved. It reports whether the
// object is still meaningful without those references.
func (b *specBuilder) dropReferences(ctx context.Context, s *change.Setting, o change.Object) (stays bool) {
	return s.DropReferences(o, func(r change.Reference) bool { return !b.has(r.ID) || b.tree.Fault(ctx, r) != "" })
}

// decimals returns a metric's number of decimal places, and records that the export must define the metric.
func (b *specBuilder) decimals(capability string) int {
	b.capabilities[capability] = true
	return b.allCapabilities[capability].Decimals
}

// noteDifferences compares an exported file with the account, and lists the differences in the manifest.
func (e *accountExport) noteDifferences(ctx context.Context, text []byte) error {
	quiet := *e.s
	quiet.Warnings = io.Discard
	var file *configuration
	doc, err := input.Tree(text)
	if err == nil {
		file, err = DecodeConfiguration(ctx, &quiet, doc)
	}
	if err != nil {
		return message.New("The exported %s cannot be applied as it is. Correct the file before you use it. Cause: %w", exportConfiguration, err)
	}
	result, err := compareWrites(ctx, &quiet,
		func(s *cli.Conn, done *applied) error { return file.apply(ctx, s, done) })
	if err != nil {
		return message.New("The exported %s could not be compared with the account: %w", exportConfiguration, err)
	}
	for _, c := range result.changes {
		for _, f := range c.Fields {
			e.notApplied("the current settings of %s %s: %s is %s in the account, but %s in the file", c.Kind, c.Name, f.Field, cmp.Or(f.From, "the default"), cmp.Or(f.To, "the default"))
		}
	}
	return nil
}
