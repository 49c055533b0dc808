package apply

import (
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A dry run creates nothing, so the preview of a write cannot see the objects that earlier entries of the file would
// create. Each preview request therefore asks the cluster to treat the relevant earlier writes as done. Those writes
// create the objects that the previewed write refers to, and the budgets and other rules that apply at its entity.

// These constants limit the number and the total size of the earlier writes that are sent with one preview request.
const (
	maxAssumed      = 100 // The API accepts at most this many earlier writes with one preview.
	maxAssumedBytes = 256 << 10
)

// plannedWrite is a write that a dry run has intercepted, with the resource type, account and ID from its URL path.
type plannedWrite struct {
	client.Write
	kind        *kind
	account, id string
	isBulk      bool
	items       []change.Object // items lists the objects in the request body.
	isStored    bool            // isStored is true if the object to be written is known to exist.
}

// isRule reports whether an object, such as a budget, can affect the preview of a write that does not refer to it.
func (w *plannedWrite) isRule(item change.Object) bool {
	if w.kind.key == "policies" {
		return item["default"] == true
	}
	return slices.Contains([]string{"assignments", "defaults", "bindings", "providers", "discounts", "identity_providers"}, w.kind.key)
}

// placesOf returns the IDs of the entities at which an object takes effect.
func (w *plannedWrite) placesOf(item change.Object) []string {
	switch place := change.Text(item[w.kind.Place]); {
	case w.kind.key == "bindings":
		return change.Texts(item["entities"])
	case place != "":
		return []string{place}
	// A changed policy may already be bound to any entity, so treat it as taking effect in the whole account.
	case w.isRule(item), w.kind.key == "policies" && w.isStored:
		return []string{w.account}
	}
	return nil
}

// namesIn returns every string in the write's path and in item, since each may be the ID of an object that item needs.
func (w *plannedWrite) namesIn(item change.Object) []string {
	names := []string{w.id}
	for segment := range strings.SplitSeq(w.Path, "/") {
		name, _ := url.PathUnescape(segment) // The client escaped the path, so unescaping cannot fail.
		names = append(names, name)
	}
	return appendTexts(names, item)
}

// appendTexts appends every string in a JSON value. Object keys are included, because a key may be a metric's ID.
func appendTexts(all []string, value any) []string {
	switch value := value.(type) {
	case string:
		all = append(all, value)
	case []any:
		for _, item := range value {
			all = appendTexts(all, item)
		}
	case change.Object:
		for _, key := range sorting.Keys(value) {
			all = appendTexts(append(all, key), value[key])
		}
	}
	return all
}

// creation is an object that the file would create, as found by a dry run. The objects of one bulk request share one
// write, stored without its body. Each preview builds a body from only the objects that the preview needs.
type creation struct {
	write *client.Write
	kind  *kind
	item  json.RawMessage // item is one item of a bulk write, or one entity that a policy is bound to.
	// names lists the strings in the write's path and body. Each may be the ID of an object that this object needs.
	names  []string
	number int // number orders the creations as the file would write them.
}

// creations indexes the objects that a file would create in one account, or at the cluster level.
type creations struct {
	byID map[string][]*creation
	// at lists the new objects that affect other objects, such as budgets and policy bindings, by the ID of the entity
	// that they are set on.
	at map[string][]*creation
	// below lists the new objects, such as budgets, that are set on an entity's descendants. The key is the entity's ID
	// and the resource type, and each list holds at most maxAssumed objects.
	below   map[[2]string][]*creation
	parents map[string]string // parents maps the ID of each new entity to its parent's ID.
	stored  *entityTree
}

func (in *creations) addRule(ctx context.Context, c *creation, places []string) {
	for _, place := range places {
		in.at[place] = append(in.at[place], c)
		for _, above := range in.chain(ctx, place)[1:] {
			if key := [2]string{above, familyOf(c.kind)}; len(in.below[key]) < maxAssumed {
				in.below[key] = append(in.below[key], c)
			}
		}
	}
}

// chain returns the IDs of an entity and its ancestors up to the account, as they would be after the file is applied.
func (in *creations) chain(ctx context.Context, place string) (ids []string) {
	account := in.stored.account
	for place != "" && place != account && !slices.Contains(ids, place) {
		ids = append(ids, place)
		if parent, isKnown := in.parents[place]; isKnown {
			place = parent
		} else {
			place = cli.TextOf(in.stored.get(ctx, place).Parent)
		}
	}
	return append(ids, account)
}

// familyOf returns a key shared by resource types whose settings can override each other. Policies and their bindings
// share one key, and every other type has its own.
func familyOf(k *kind) string { return strings.Replace(k.key, "bindings", "policies", 1) }

// assumptions records the objects that a dry run would have created so far, so that later previews can ask the cluster
// to treat those objects as existing.
type assumptions struct {
	reader    *cli.Conn
	byAccount map[string]*creations
	count     int

	// ofCluster lists the writes that create objects outside any account, as many as fit into one preview request.
	ofCluster      []client.Write
	ofClusterBytes int
}

func (a *assumptions) in(account string) *creations {
	if a.byAccount[account] == nil {
		a.byAccount[account] = &creations{
			byID: map[string][]*creation{}, at: map[string][]*creation{}, below: map[[2]string][]*creation{},
			parents: map[string]string{}, stored: NewEntityTree(a.reader, account),
		}
	}
	return a.byAccount[account]
}

// add records a write that would create objects, so that later previews can assume those objects.
func (a *assumptions) add(ctx context.Context, w *plannedWrite) {
	if w.kind.key == "keys" { // A new API key has no ID yet, so no later write can refer to the key.
		return
	}
	hasRoom := len(a.ofCluster) < maxAssumed && a.ofClusterBytes+len(w.Body) <= maxAssumedBytes
	if w.account == "" && hasRoom {
		a.ofCluster = append(a.ofCluster, w.Write)
		a.ofClusterBytes += len(w.Body)
	}
	in, write := a.in(w.account), new(w.Write)
	// Record each entity that the policy is bound to separately, so that a preview can pick only those it needs.
	if w.kind.key == "bindings" {
		write.Body = nil
		for _, entity := range w.placesOf(w.items[0]) {
			a.count++
			c := &creation{write: write, kind: w.kind, item: change.Encode(entity), names: []string{w.account, w.id, entity}, number: a.count}
			in.addRule(ctx, c, []string{entity})
		}
		return
	}
	if w.isBulk {
		write.Body = nil
	}
	for _, item := range w.items {
		a.count++
		c := &creation{write: write, kind: w.kind, names: w.namesIn(item), number: a.count}
		id := w.id
		if w.isBulk {
			c.item = change.Encode(item)
			id = change.Text(item["id"])
		}
		if id != "" {
			in.byID[id] = append(in.byID[id], c)
		}
		if parent := change.Text(item["parent"]); w.kind.key == "entities" && parent != "" {
			in.parents[id] = parent
		}
		if w.isRule(item) {
			in.addRule(ctx, c, w.placesOf(item))
		}
	}
}

// before returns the file's earlier writes that the cluster must treat as done when it previews w. isCut is true if
// some needed writes were left out, because of maxAssumed or maxAssumedBytes.
func (a *assumptions) before(ctx context.Context, w *plannedWrite) (writes []client.Write, isCut bool) {
	cluster, in := a.in(""), a.in(w.account)
	n := &needs{
		scopes:  []*creations{cluster, in},
		isNamed: map[string]bool{}, isTaken: map[*creation]bool{}, writes: map[*client.Write]bool{},
	}
	var places []string
	for _, item := range w.items {
		n.takeNamed(w.namesIn(item))
		places = append(places, w.placesOf(item)...)
	}
	isSeen := map[string]bool{}
	for _, place := range places {
		if len(in.at) == 0 || n.isCut {
			break
		}
		for _, above := range in.chain(ctx, place) {
			if !isSeen[above] {
				isSeen[above] = true
				n.take(in.at[above])
			}
		}
		n.take(in.below[[2]string{place, familyOf(w.kind)}])
	}
	return n.inOrder(), n.isCut
}

// needs collects the objects that do not exist yet, but that the preview of one write must treat as existing.
type needs struct {
	scopes  []*creations // scopes holds the objects to be created at the cluster level and in the write's account.
	isNamed map[string]bool
	isTaken map[*creation]bool
	writes  map[*client.Write]bool
	bytes   int
	isCut   bool // isCut is true if a needed object was left out to keep the request small.
}

func (n *needs) takeNamed(names []string) {
	for _, name := range names {
		if n.isNamed[name] {
			continue
		}
		n.isNamed[name] = true
		for _, in := range n.scopes {
			n.take(in.byID[name])
		}
	}
}

// take adds objects to the set that the preview will treat as existing. Before each object, it adds the not yet created
// objects which that object refers to. It stops when the preview request is full.
func (n *needs) take(all []*creation) {
	for _, c := range all {
		if n.isCut {
			return
		}
		if !n.isTaken[c] {
			n.takeNamed(c.names)
		}
		// Check again: takeNamed may just have added this object, because c.names includes the object's own ID.
		if n.isTaken[c] {
			continue
		}
		n.bytes += len(c.item) + len(c.write.Body)
		isOneTooMany := !n.writes[c.write] && len(n.writes) == maxAssumed
		if n.isCut || isOneTooMany || n.bytes > maxAssumedBytes {
			n.isCut = true
			return
		}
		n.isTaken[c] = true
		n.writes[c.write] = true
	}
}

// inOrder returns the writes that create the objects that a preview needs, in file order. A bulk write is reduced to
// the needed items.
func (n *needs) inOrder() (writes []client.Write) {
	all := sorting.CollectBy(maps.Keys(n.isTaken), func(a, b *creation) int { return a.number - b.number })
	var items []json.RawMessage
	for i, c := range all {
		if c.item == nil {
			writes = append(writes, *c.write)
			continue
		}
		items = append(items, c.item)
		if isLast := i+1 == len(all) || all[i+1].write != c.write; isLast {
			list := strings.Replace(c.kind.key, "bindings", "entities", 1)
			body := change.Encode(change.Object{list: items})
			writes = append(writes, client.Write{Method: c.write.Method, Path: c.write.Path, Body: body})
			items = nil
		}
	}
	return writes
}
