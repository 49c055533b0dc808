package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// resourceIn extracts the resource from a PUT's body. If the body is a bulk request such as {"entities": [...]},
// listField is the list's JSON key.
func (e *Edit) resourceIn(body []byte) (listField string, resource change.Object) {
	all := change.Decode(body)
	takesList := slices.ContainsFunc(e.Setting.Fields, func(f *change.Setting) bool { return f.Identifies })
	for name, value := range all {
		if items := change.Objects(value); takesList && len(items) == 1 {
			return name, items[0]
		}
	}
	return "", all
}

// stored reads the resource that a PUT would replace, with the PUT's credentials. It returns nil after a 403 or 404.
func (e *Edit) stored(put *http.Request, listField string, given change.Object) (change.Object, error) {
	at, id := *put.URL, change.Text(given["id"])
	at.RawQuery = ""
	switch {
	case listField == "entities":
		at.RawPath = at.EscapedPath() + "/" + url.PathEscape(id)
		at.Path += "/" + id
	case e.Setting.IsBudget():
		b := change.BudgetOf(given)
		query := url.Values{"entity": {b.Entity}, "capability": {b.Capability}, "subject": {b.Subject}}
		maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
		at.RawQuery = query.Encode()
	}
	all, isList, err := readAll(put, at)
	// Status 405 means that the API has no GET for this single resource, so search the list at the parent path.
	if failed, ok := errors.AsType[failedRead](err); ok && failed.StatusCode == http.StatusMethodNotAllowed {
		_ = failed.Body.Close()
		id = path.Base(at.Path)
		at.Path = path.Dir(at.Path)
		all, isList, err = readAll(put, at)
	}
	if err != nil || len(all) == 0 {
		return nil, err
	}
	i := 0
	if e.Setting.IsBudget() {
		// A budget that belongs to a policy is edited through the policy, so such budgets are skipped.
		all = slices.DeleteFunc(all, func(o change.Object) bool { return o["policy"] != nil })
		i = e.Setting.Meant(all, given)
	} else if isList {
		i = slices.IndexFunc(all, func(o change.Object) bool { return o["id"] == id })
	}
	if i < 0 {
		return nil, nil
	}
	maps.DeleteFunc(all[i], func(name string, _ any) bool { return e.Setting.Field(name) == nil })
	return e.Setting.Writable(all[i]), nil
}

// failedRead is the cluster's error response to the GET that precedes an edit. The command receives that response as
// the result of its write.
type failedRead struct{ *http.Response }

func (f failedRead) Error() string { return f.Status }

// readAll fetches the resource at a URL, or every page of the list at the URL. A 403 or 404 gives an empty result.
func readAll(put *http.Request, at url.URL) (all []change.Object, isList bool, _ error) {
	for {
		r, err := http.NewRequestWithContext(put.Context(), http.MethodGet, at.String(), nil)
		if err != nil {
			return nil, false, err
		}
		r.Header = put.Header.Clone()
		resp, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			return nil, false, err
		}
		isHidden := resp.StatusCode == http.StatusNotFound || resp.StatusCode == http.StatusForbidden
		if resp.StatusCode != http.StatusOK && !isHidden {
			return nil, false, failedRead{resp}
		}
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil || isHidden {
			return nil, false, err
		}
		page := change.Decode(body)
		if _, isList := page["items"]; !isList {
			return []change.Object{page}, false, nil
		}
		all = append(all, change.Objects(page["items"])...)
		next := change.Text(page["next"])
		if next == "" {
			return all, true, nil
		}
		query := at.Query()
		query.Set("after", next)
		at.RawQuery = query.Encode()
	}
}

// BudgetsToRemove returns the budgets of a key or provider that --remove names. Such budgets are separate resources, so
// the caller must delete them. An empty string in items selects all the budgets.
func (s *Conn) BudgetsToRemove(
	ctx context.Context, account string, owner client.AssignmentFilter, items []string,
) (chosen []client.Assignment, _ error) {
	if len(items) == 0 {
		return nil, nil
	}
	all, err := s.OwnBudgets(ctx, account, owner)
	if err != nil {
		return nil, err
	}
	names := Mapped(all, func(a client.Assignment) string {
		a.Entity = ""
		a.Subject = ""
		return IdentityOf(&a).Name()
	})
	isChosen := map[string]bool{}
	for _, item := range items {
		if item == "" && len(all) > 0 {
			return all, nil
		}
		name, err := change.Choose(names, change.WithoutLimit(item))
		if err != nil {
			return nil, UsageError{fmt.Errorf("--remove %s: %w", strings.TrimSuffix("budget="+item, "="), err)}
		}
		isChosen[name] = true
	}
	for i, a := range all {
		if isChosen[names[i]] {
			chosen = append(chosen, a)
		}
	}
	return chosen, nil
}

// OwnBudgets returns the budgets set directly on a key or provider, excluding those created by a default or a policy.
func (s *Conn) OwnBudgets(
	ctx context.Context, account string, owner client.AssignmentFilter,
) ([]client.Assignment, error) {
	all, err := client.Collect(s.Assignments(ctx, account, owner))
	return slices.DeleteFunc(all, func(a client.Assignment) bool {
		return a.Default != "" || a.Policy != "" || a.Subject != owner.Subject
	}), err
}

// IdentityOf returns the fields that identify a budget, normalized so that two budgets can be compared.
func IdentityOf(a *client.Assignment) change.Budget {
	return change.Budget{
		Entity: a.Entity, Subject: schema.FoldedSubject(a.Subject), Capability: a.Capability, Cadence: a.Cadence,
		Models: schema.NewModels(a.Models), Scope: sorting.Collect(slices.Values(a.Scope)),
	}
}
