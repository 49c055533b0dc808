package preview

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// maxEditItems bounds the resources of an edit, because each is read by itself.
const maxEditItems = 100

// Bounds of a name in Only.
const (
	maxFieldNameBytes = 512
	maxFieldNameParts = 16 // no body may be nested deeper
)

// checkFieldNames refuses a name that is too long to be a field's. field names the list in errors.
func checkFieldNames(names []string, field string) error {
	const tooLong = "One of the field names is too long: it has %d %s, and the maximum is %d. Use a name such as \"models.block\"."
	for _, name := range names {
		if len(name) > maxFieldNameBytes {
			return api.InvalidField(field, tooLong, len(name), "bytes", maxFieldNameBytes)
		}
		if parts := strings.Count(name, ".") + 1; parts > maxFieldNameParts {
			return api.InvalidField(field, tooLong, parts, "parts", maxFieldNameParts)
		}
	}
	return nil
}

type editInput struct {
	IfNoneMatch string `header:"If-None-Match" hidden:"true"`
	Body        client.Write
}

// edit reads a resource, changes some of its fields, and writes it.
//
// Invariant: the write takes effect only if the resource is as it was read; see schema.Revision.
func (h *Handlers) edit(ctx context.Context, in *editInput) (*api.Response[json.RawMessage], error) {
	t, err := targetOf(h.API, in.Body, "")
	if err != nil {
		return nil, err
	}
	if !t.isEdit() {
		return nil, api.InvalidField("only", "This edit does not say which fields to change. List them in \"only\", or send the original version of the resource in \"from\".")
	}
	if in.IfNoneMatch != "" {
		return nil, api.InvalidField(api.HeaderIfNoneMatch, "An edit cannot have an If-None-Match header. Remove the header, or send a PUT to create the resource.")
	}
	if err := h.PrecheckEdit(ctx, t.Write); err != nil {
		return nil, err
	}
	var response []byte
	interrupted := h.RetryEdit(ctx, func() (again bool) {
		var body json.RawMessage
		var read schema.Revision
		if body, read, err = t.complete(ctx, h.API); err == nil {
			response, err = h.CallEdit(ctx, read, t.Path, body)
		}
		return api.IsStale(err)
	})
	return &api.Response[json.RawMessage]{Index: h.Applied(), Body: response}, cmp.Or(interrupted, err)
}

// isEdit reports whether the write changes only some fields.
func (t *target) isEdit() bool { return len(t.Only) > 0 || len(t.From) > 0 }

// complete returns the whole body of an edit's PUT, and what it has read for that.
func (t *target) complete(ctx context.Context, a *api.API) (body json.RawMessage, read schema.Revision, err error) {
	read = schema.Revision{Index: a.Applied(), Account: t.account}
	items, from := t.resourcesIn(t.Body), t.resourcesIn(t.From)
	if err := t.checkEdit(items, from); err != nil {
		return nil, read, err
	}
	for i, item := range items {
		id, stored, err := t.stored(ctx, a, item)
		if err != nil {
			return nil, read, err
		}
		t.noteRead(&read, id, item)
		var earlier object
		if len(from) > 0 {
			earlier = from[i]
		}
		endsOverage := t.endsOverage(a, id, item, earlier)
		switch {
		case len(t.Only) > 0:
			items[i] = t.setting.Merge(stored, item, t.Only)
		case stored == nil:
			return nil, read, api.NotFound("The %s that you are changing does not exist. It may have been deleted.", change.Noun(t.kind))
		default:
			if items[i], err = t.setting.Rebase(stored, from[i], item); err != nil {
				return nil, read, api.Conflict("%v", err)
			}
		}
		if endsOverage {
			delete(items[i], overageLimit)
		}
		if t.bulk != "" && item["id"] != nil {
			items[i]["id"] = item["id"]
		}
	}
	if t.bulk != "" {
		return change.Encode(object{t.bulk: items}), read, nil
	}
	return change.Encode(items[0]), read, nil
}

func (t *target) checkEdit(items, from []object) error {
	for _, name := range t.Only {
		if t.setting.Find(name) == nil {
			return api.InvalidField("only", "This resource has no field %q.", name)
		}
	}
	switch {
	case len(items) > maxEditItems:
		return api.InvalidField("body."+t.bulk, "The edit lists %d items. Send at most %d at a time.", len(items), maxEditItems)
	case len(t.From) > 0 && len(from) != len(items):
		return api.InvalidField("from."+t.bulk, "The list in \"from\" has %d items, but the body has %d. List the same items in the same order.", len(from), len(items))
	}
	return nil
}

// noteRead adds a resource to a revision. id is empty for a budget that does not exist yet.
func (t *target) noteRead(read *schema.Revision, id string, item object) {
	if id == "" && t.kind == kindBudget {
		read.Mentions = append(read.Mentions, change.Text(item["entity"]))
		return
	}
	read.Targets = append(read.Targets, id)
	// Bindings change with the policy, the entity or the key, and a key's budgets by themselves.
	if slices.Contains([]string{kindBindings, kindPlans, kindKey}, t.kind) {
		read.Mentions = append(read.Mentions, id)
	}
}

// stored returns the resource that an item of the body would replace, or nil, with its id.
func (t *target) stored(ctx context.Context, a *api.API, item object) (id string, _ object, _ error) {
	one, query := *t, url.Values{}
	switch {
	case t.bulk == "":
	case t.kind == kindBudget:
		b := change.BudgetOf(item)
		query = url.Values{"entity": {b.Entity}, "capability": {b.Capability}, "subject": {b.Subject}}
		maps.DeleteFunc(query, func(_ string, v []string) bool { return v[0] == "" })
	default:
		one.id = change.Text(item["id"])
		if own := t.read + "/" + url.PathEscape(one.id); a.OperationAt("GET", own) != nil {
			one.read, one.paged = own, false
		}
	}
	all, err := one.resources(ctx, a, query)
	if t.kind != kindBudget || t.bulk == "" {
		return one.id, all[one.id], err
	}
	ids := sortedKeys(all)
	budgets := make([]object, len(ids))
	for i, id := range ids {
		budgets[i] = all[id]
	}
	if i := t.setting.Meant(budgets, item); i >= 0 {
		return ids[i], budgets[i], nil
	}
	return "", nil, err
}
