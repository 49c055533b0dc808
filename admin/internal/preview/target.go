package preview

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
)

type object = change.Object

// The kinds of resources that code here names.
const (
	kindBudget   = "budget"
	kindDefault  = "default"
	kindGrant    = "credit_grant"
	kindDebit    = "credit_debit"
	kindKey      = "key"
	kindPolicy   = "policy"
	kindBindings = "policy_bindings"
	kindPlans    = "entity_policies"
	kindPrices   = "prices"

	kindPlan      = "entity_plan"
	kindGuardrail = "guardrail"
	kindProvider  = "provider"
	kindMetric    = "capability"
)

// roots are the collections below /v1 whose writes change only the replicated state.
var roots = []string{"accounts", "entity-types", "capabilities", "providers", "mcp-servers", "cost-reports", "prices"}

// actions are the last segments of the POSTs that do so, too. Others may send mail or call a provider.
var actions = []string{"keys", "move", "archive", "unarchive", "enable", "disable", "freeze", "unfreeze", "end"}

// target is a write with the resources that it is about.
type target struct {
	client.Write
	account string
	id      string // the last id in the path
	kind    string
	read    string          // the path whose GET has the resources
	paged   bool            // that GET takes a limit
	bulk    string          // the field of the body that lists resources; empty: the body is one
	setting *change.Setting // of one resource
	acts    bool            // the write is an action, such as a move, so setting need not be of its body
	part    bool            // the write is of some fields of what read returns, such as a member's roles
}

// targetOf finds what a write is about. field names the write in errors.
func targetOf(a *api.API, w client.Write, field string) (*target, error) {
	op := a.OperationAt(w.Method, w.Path)
	if op == nil {
		return nil, api.InvalidField(api.JoinPath(field, "path"), "The API has no endpoint %[2]s %[1]q. Check the method and the path. A path looks like /v1/accounts/acme/policies/careful.", w.Path, w.Method)
	}
	if string(w.From) == "null" {
		w.From = nil
	}
	t := &target{Write: w, setting: change.Of[struct{}]()}
	t.read, _, _ = strings.Cut(w.Path, "?")
	given, declared := strings.Split(t.read, "/"), strings.Split(op.Path, "/")
	isAction := slices.Contains(actions, path.Base(op.Path))
	if len(declared) < 3 || !slices.Contains(roots, declared[2]) || w.Method == http.MethodPost && !isAction || op.OperationID == "delete-account" {
		return nil, api.InvalidField(api.JoinPath(field, "path"), "The request to %q is not one that can be previewed or sent as a partial edit. Use a PUT or DELETE request for a setting, such as a policy.", w.Path)
	}
	if editable := w.Method == http.MethodPut && declared[2] != "prices"; t.isEdit() && !editable {
		return nil, api.InvalidField(api.JoinPath(field, "only"), "This request does not support \"only\" or \"from\". Remove those fields. They work only in PUT requests for resources other than prices.")
	}
	if len(w.Only) > 0 && len(w.From) > 0 {
		return nil, api.InvalidField(api.JoinPath(field, "from"), "Send either \"from\" or \"only\", but not both.")
	}
	isWholePut := w.Method == http.MethodPut && !t.isEdit()
	if w.CreateOnly && !isWholePut {
		return nil, api.InvalidField(api.JoinPath(field, "create_only"), "The field \"create_only\" works only with a PUT of the whole resource, not with a partial edit. Leave the field out.")
	}
	if err := checkFieldNames(w.Only, api.JoinPath(field, "only")); err != nil {
		return nil, err
	}
	for i, segment := range declared {
		if strings.HasPrefix(segment, "{") {
			t.id, _ = url.PathUnescape(given[i])
		}
		if segment == "{account}" {
			t.account = t.id
		}
	}
	if declared[2] == "prices" {
		t.kind = kindPrices
		t.id, _ = url.PathUnescape(strings.TrimPrefix(strings.TrimPrefix(t.read, "/v1/prices"), "/overrides/"))
		return t, nil
	}
	get := a.OperationAt(http.MethodGet, t.read)
	if get == nil {
		t.read, t.part = path.Dir(t.read), w.Method == http.MethodPut && !strings.HasSuffix(op.Path, "}")
		get = a.OperationAt(http.MethodGet, t.read)
	}
	if get == nil {
		return nil, api.InvalidField(api.JoinPath(field, "path"), "A change to the path %q cannot be previewed, because the API has no way to read its current value. Make the change without a preview.", w.Path)
	}
	t.kind = kindOf(get.OperationID)
	t.paged = slices.ContainsFunc(get.Parameters, func(p *huma.Param) bool { return p.Name == "limit" })
	t.describe(op, get, a)
	return t, nil
}

func (t *target) movesMember() bool { return t.kind == "member" && t.acts }

// changesRolesOfMany reports whether the write may give or take what members whom it does not name may do.
func (t *target) changesRolesOfMany() bool {
	return t.kind == "role" || t.kind == "identity_provider" || t.kind == "directory"
}

// swapsPlan reports whether the write gives a customer a plan, whose rules are then the chosen ones.
func (t *target) swapsPlan() bool {
	return t.kind == kindPlan && change.Text(change.Decode(t.Body)["plan"]) != ""
}

// concernsModels reports whether the write may change which models somebody can call.
func (t *target) concernsModels() bool {
	return t.kind == kindPolicy || t.kind == kindBindings || t.kind == kindPlans
}

// describe finds the declaration of the target's resources.
func (t *target) describe(op, get *huma.Operation, a *api.API) {
	t.acts = t.Method == http.MethodPost && op.Path != get.Path
	if t.acts || t.Method == http.MethodDelete {
		op = a.OperationAt(http.MethodPut, t.read)
	}
	if op == nil || op.RequestBody == nil {
		return
	}
	body := a.OpenAPI().Components.Schemas.TypeFromRef(op.RequestBody.Content[api.TypeJSON].Schema.Ref)
	t.setting = change.OfType(body)
	isList := op.Path == get.Path && strings.HasPrefix(get.OperationID, "list-")
	if isList && len(t.setting.Fields) == 1 {
		t.bulk, t.setting = t.setting.Fields[0].Name, t.setting.Fields[0]
	}
}

// kindOf returns the kind of the resources that an operation reads: list-entity-types has entity_type.
func kindOf(operation string) string {
	verb, noun, _ := strings.Cut(operation, "-")
	if noun = strings.TrimPrefix(noun, "account-"); verb == "list" {
		noun = change.Singular(noun)
	}
	if noun == "assignment" {
		return kindBudget
	}
	return strings.ReplaceAll(noun, "-", "_")
}

// resources reads the target's resources, by id. It returns none if there is nothing at the path. query narrows a list.
func (t *target) resources(ctx context.Context, a *api.API, query url.Values) (map[string]object, error) {
	all := map[string]object{}
	query.Set("consistency", "stale") // the caller has passed the barrier
	if t.paged {
		query.Set("limit", "1000")
	}
	for {
		body, err := a.Call(ctx, http.MethodGet, t.read+"?"+query.Encode(), nil)
		if hasStatus(err, http.StatusNotFound) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		page := change.Decode(body)
		if _, isList := page["items"]; !isList {
			return map[string]object{t.id: t.writable(page)}, nil
		}
		for _, item := range change.Objects(page["items"]) {
			if t.kind == kindBudget && item["policy"] != nil {
				continue // it is written as a part of its policy
			}
			id := cmp.Or(change.Text(item["id"]), change.Text(item["value"]))
			all[id] = t.writable(item)
		}
		if change.Text(page["next"]) == "" {
			return all, nil
		}
		query.Set("after", change.Text(page["next"]))
	}
}

// resourcesIn returns the resources in the write's body, or in its earlier form.
func (t *target) resourcesIn(body []byte) []object {
	if t.bulk != "" {
		return change.Objects(change.Decode(body)[t.bulk])
	}
	return []object{change.Decode(body)}
}

// signsOfEnds are the fields of a credit grant that show its end or its void.
var signsOfEnds = []string{"status", "ends_at", "renews_at", "voided"}

// writable removes from a resource what no write can set.
func (t *target) writable(resource object) object {
	for name := range resource {
		isOfAnotherPart := t.part && t.setting.Field(name) == nil
		if name == "id" || name == "created_at" || name == "updated_at" || isOfAnotherPart {
			delete(resource, name)
		}
	}
	if t.kind == kindGrant && t.Method != http.MethodPut {
		maps.DeleteFunc(resource, func(name string, _ any) bool { return !slices.Contains(signsOfEnds, name) })
		return resource
	}
	if t.acts { // it changes what no PUT can, such as a key's status
		return resource
	}
	return t.setting.Writable(resource)
}

func hasStatus(err error, status int) bool {
	p, ok := errors.AsType[*api.Problem](err)
	return ok && p.Status == status
}
