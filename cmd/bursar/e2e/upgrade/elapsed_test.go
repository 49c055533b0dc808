package upgrade

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// A recording is opened long after it was made. The rules here say what that time does to its responses, from the
// recording and the calendar alone. Whatever else the recorder makes must last until 2090, or be in no recorded response.

const (
	alertsPath       = "/v1/accounts/north/alerts"
	accountAuditPath = "/v1/accounts/north/audit?limit=1000"
	auditPath        = "/v1/audit?limit=1000"
	balancesPath     = "/v1/accounts/north/balances"
	entitiesPath     = "/v1/accounts/north/entities"
	keysPath         = "/v1/accounts/north/keys"
	defaultsPath     = "/v1/accounts/east/defaults"
	tasksPath        = defaultsPath + "/tasks"
)

// responseAt returns the response that a path must have at a time, and whether that time has changed it.
func (r recording) responseAt(t *testing.T, path string, now time.Time) (want any, changed bool) {
	want = decode(t, r.Responses[path])
	list, _ := want.(map[string]any)
	items, _ := list["items"].([]any)
	switch path {
	case keysPath, entitiesPath:
		for _, key := range r.endedChildKeys(t, now) {
			items = slices.DeleteFunc(items, func(item any) bool { return item.(map[string]any)["id"] == key.ID })
			list["items"], changed = items, true
		}
	case auditPath, accountAuditPath:
		for _, key := range append(r.endedChildKeys(t, now), endedInAudit(items, now)...) {
			for _, entry := range items {
				changed = showKeyByID(entry.(map[string]any), key) || changed
			}
		}
	case balancesPath:
		for _, x := range r.renewals(t, now) {
			balance := items[x.item].(map[string]any)
			next := map[string]any{"at": x.next.Format(time.RFC3339), "amount": number(x.NextRenewal.Amount)}
			balance["next_expiry"], balance["next_renewal"] = next, next
			balance["limit"], balance["credit_remaining"] = number(*x.Limit-x.lapsed), number(*x.CreditRemaining-x.lapsed)
			changed = true
		}
		changed = r.beginMonths(t, items, now) || changed
	case defaultsPath:
		for _, item := range items {
			forgetIdleValue(t, item.(map[string]any), now)
		}
	case tasksPath:
		forgetIdleValue(t, list, now)
	case alertsPath:
		for _, x := range r.renewals(t, now) {
			if x.lapsed == 0 {
				continue
			}
			details := map[string]any{"expired": number(x.lapsed), "credit_remaining": number(*x.CreditRemaining - x.lapsed)}
			items = slices.Insert(items, 0, any(map[string]any{"event": "credit.expired", "assignment": x.Assignment, "details": details}))
			list["items"], changed = items, true
		}
	}
	return want, changed
}

// withoutNewRetirements drops from a response the alerts about retiring models that the recorded response lacks. A leader
// raises them for a recording's calls while those are recent.
func withoutNewRetirements(response, recorded any) any {
	page, _ := recorded.(map[string]any)
	recordedAlerts, _ := page["items"].([]any)
	list, _ := response.(map[string]any)
	if items, isList := list["items"].([]any); isList {
		list["items"] = slices.DeleteFunc(items, func(item any) bool {
			alert, _ := item.(map[string]any)
			isSame := func(old any) bool { return old.(map[string]any)["seq"] == alert["seq"] }
			return alert["event"] == "model.retiring" && !slices.ContainsFunc(recordedAlerts, isSame)
		})
	}
	return response
}

// beginMonths moves the monthly balances whose month has ended to the present one. The recorder spends nothing of them.
func (r recording) beginMonths(t *testing.T, items []any, now time.Time) (changed bool) {
	for i, b := range recordedItems[client.Balance](t, r, balancesPath) {
		if b.Cadence.Every != "month" || b.ResetsAt.After(now) {
			continue
		}
		zone, err := time.LoadLocation(b.Cadence.Timezone)
		if err != nil {
			t.Fatal(err)
		}
		year, month, _ := now.In(zone).Date()
		start := time.Date(year, month, 1, 0, 0, 0, 0, zone)
		balance := items[i].(map[string]any)
		balance["period_start"] = start.UTC().Format(time.RFC3339)
		balance["resets_at"] = start.AddDate(0, 1, 0).UTC().Format(time.RFC3339)
		changed = true
	}
	return changed
}

// forgetIdleValue expects no count of the tasks' values once the year of their one call is over; see fillPeriods.
func forgetIdleValue(t *testing.T, rule map[string]any, now time.Time) {
	created, err := time.Parse(time.RFC3339, fmt.Sprint(rule["created_at"]))
	if err != nil {
		t.Fatal(err)
	}
	if rule["id"] == "tasks" && now.After(created.AddDate(1, 0, 0)) {
		delete(rule, "values")
	}
}

// endedChildKeys returns the child keys that have expired, such as a login's. Each leaves with its entity.
func (r recording) endedChildKeys(t *testing.T, now time.Time) (ended []client.Key) {
	for _, key := range recordedItems[client.Key](t, r, keysPath) {
		if key.Parent != "" && !key.ExpiresAt.After(now) {
			ended = append(ended, key)
		}
	}
	return ended
}

// endedInAudit returns the expired child keys whose creation is among some entries. Those of the spare account are in no list.
func endedInAudit(entries []any, now time.Time) (ended []client.Key) {
	for _, item := range entries {
		entry := item.(map[string]any)
		key, _ := entry["to"].(map[string]any)
		isChild := entry["action"] == "key.create" && key["parent"] != nil
		expiry, err := time.Parse(time.RFC3339, fmt.Sprint(key["expires_at"]))
		if isChild && err == nil && !expiry.After(now) {
			ended = append(ended, client.Key{ID: fmt.Sprint(key["id"]), Name: fmt.Sprint(key["name"])})
		}
	}
	return ended
}

// showKeyByID replaces the name of a key that is gone in the words of an audit entry, which are made when it is read.
func showKeyByID(entry map[string]any, key client.Key) (changed bool) {
	if sentence, ok := entry["sentence"].(string); ok && strings.Contains(fmt.Sprint(entry), key.ID) && strings.Contains(sentence, key.Name) {
		delete(entry, "sentence") // it is worded from what exists when it is read
	}
	changes, _ := entry["changes"].([]any)
	for _, change := range changes {
		if words := change.(map[string]any); words["setting"] == "key" && words["to"] == key.Name {
			words["to"], changed = key.ID, true
		}
	}
	return changed
}

// renewal is a recorded balance whose yearly credits have renewed since; see fillCreditGrants.
type renewal struct {
	client.Balance
	item   int   // its index in the list
	lapsed int64 // credits of a grant that ended in place of renewing
	next   time.Time
}

func (r recording) renewals(t *testing.T, now time.Time) (all []renewal) {
	for i, b := range recordedItems[client.Balance](t, r, balancesPath) {
		if b.NextRenewal == nil || b.NextRenewal.At.After(now) {
			continue
		}
		newYear := time.Date(now.UTC().Year()+1, 1, 1, 0, 0, 0, 0, time.UTC)
		all = append(all, renewal{Balance: b, item: i, lapsed: b.NextExpiry.Amount - b.NextRenewal.Amount, next: newYear})
	}
	return all
}

// recordedItems returns the items of a recorded list, or none if the release had no such list.
func recordedItems[T any](t *testing.T, r recording, path string) []T {
	var list client.List[T]
	if body, ok := r.Responses[path]; ok {
		if err := json.Unmarshal(body, &list); err != nil {
			t.Fatal(err)
		}
	}
	return list.Items
}

func number(n int64) json.Number { return json.Number(strconv.FormatInt(n, 10)) }
