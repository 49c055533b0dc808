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
)

// A dry run creates nothing, so each preview brings along the file's earlier creations that it needs: those that it
// names, and the rules that hold at its place, which its warnings may be about.

// Bounds of the earlier writes that one preview assumes.
const (
	maxAssumed      = 100 // by the API
	maxAssumedBytes = 256 << 10
)

// creation is an object that the file would create. Items of one bulk write share their write, which then has no body.
type creation struct {
	write  *client.Write
	kind   *kind
	item   json.RawMessage // of a bulk write, or an entity of a policy's bindings
	names  []string        // the texts in its path and body
	number int             // in the order of the file
}

// creations indexes what a file would create in one account, or in the cluster.
type creations struct {
	byID    map[string][]*creation
	at      map[string][]*creation    // the rules that hold from an entity downwards
	below   map[[2]string][]*creation // the first rules below an entity, by entity and kind
	parents map[string]string         // of the entities
	stored  *entityTree
}

// assumptions has the creations of a dry run.
type assumptions struct {
	reader    *cli.Conn
	byAccount map[string]*creations
	count     int

	ofCluster      []client.Write // the first ones, whole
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

// plannedWrite is a write of a dry run, with what its path says.
type plannedWrite struct {
	client.Write
	kind        *kind
	account, id string
	isBulk      bool
	items       []change.Object // the objects in its body
	isStored    bool            // it changes an object that is known to exist
}

// add notes a write that creates something.
func (a *assumptions) add(ctx context.Context, w *plannedWrite) {
	if w.kind.key == "keys" { // its id is still unknown, so nothing names it
		return
	}
	hasRoom := len(a.ofCluster) < maxAssumed && a.ofClusterBytes+len(w.Body) <= maxAssumedBytes
	if w.account == "" && hasRoom {
		a.ofCluster = append(a.ofCluster, w.Write)
		a.ofClusterBytes += len(w.Body)
	}
	in, write := a.in(w.account), new(w.Write)
	if w.kind.key == "bindings" { // a preview needs only those near its own place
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

// chain returns a place and those above it, as the file would leave them. The last is the account.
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

// familyOf returns the same name for kinds whose rules can overrule each other.
func familyOf(k *kind) string { return strings.Replace(k.key, "bindings", "policies", 1) }

// isRule reports whether an object concerns writes that do not name it.
func (w *plannedWrite) isRule(item change.Object) bool {
	if w.kind.key == "policies" {
		return item["default"] == true
	}
	return slices.Contains([]string{"assignments", "defaults", "bindings", "providers", "discounts", "identity_providers"}, w.kind.key)
}

// placesOf returns the entities at which an object takes effect.
func (w *plannedWrite) placesOf(item change.Object) []string {
	switch place := change.Text(item[w.kind.Place]); {
	case w.kind.key == "bindings":
		return change.Texts(item["entities"])
	case place != "":
		return []string{place}
	case w.isRule(item), w.kind.key == "policies" && w.isStored: // which may be bound anywhere
		return []string{w.account}
	}
	return nil
}

// namesIn returns all that may be the id of something that an object of the write needs.
func (w *plannedWrite) namesIn(item change.Object) []string {
	names := []string{w.id}
	for segment := range strings.SplitSeq(w.Path, "/") {
		name, _ := url.PathUnescape(segment) // the client has escaped it
		names = append(names, name)
	}
	return appendTexts(names, item)
}

// appendTexts adds the texts in a value, and the keys of its objects, which may be metrics.
func appendTexts(all []string, value any) []string {
	switch value := value.(type) {
	case string:
		all = append(all, value)
	case []any:
		for _, item := range value {
			all = appendTexts(all, item)
		}
	case change.Object:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			all = appendTexts(append(all, key), value[key])
		}
	}
	return all
}

// needs gathers the creations for one preview.
type needs struct {
	scopes  []*creations // the cluster's, and the account's
	isNamed map[string]bool
	isTaken map[*creation]bool
	writes  map[*client.Write]bool
	bytes   int
	isCut   bool // it lacks one, because of the bounds
}

// before returns the earlier writes that a write's preview needs, and whether the bounds have kept one out.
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

// take adds creations, each after those that it names.
func (n *needs) take(all []*creation) {
	for _, c := range all {
		if n.isCut {
			return
		}
		if !n.isTaken[c] {
			n.takeNamed(c.names)
		}
		if n.isTaken[c] { // also by its own name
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

// inOrder returns the writes of the creations. A bulk write has only the items that were taken.
func (n *needs) inOrder() (writes []client.Write) {
	all := slices.SortedFunc(maps.Keys(n.isTaken), func(a, b *creation) int { return a.number - b.number })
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
