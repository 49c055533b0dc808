package preview

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/trust"
)

// compareEntities notes who is frozen or archived, and the plans that outlast that.
func (p *run) compareEntities(ctx context.Context, before, after *rulesInEffect) {
	byEntity := map[string][]finding{}
	readsPlan := api.SetOf(p.visible(ctx, after, "assignment:read"))
	for _, id := range p.visible(ctx, after, "entity:read") {
		was, is := before.callers[id], after.callers[id]
		if was == nil || is.key != nil {
			continue
		}
		switch wasOff, isOff := was.Archived || before.frozen, is.Archived || after.frozen; {
		case isOff && !wasOff:
			byEntity[id] = []finding{found("stops_callers", "All calls of "+whoMark+" are refused at once.").expected()}
		case wasOff && !isOff:
			byEntity[id] = []finding{found("frees_callers", "Calls of "+whoMark+" are accepted again.").expected()}
		case is.observes && !was.observes:
			lifted := found("lifts_limit", "Budgets, balances and rate limits are no longer enforced for "+whoMark+", or for anything under it. Calls over a limit are allowed.")
			byEntity[id] = []finding{lifted.expectedIf(was.Parent == is.Parent)}
		case was.observes && !is.observes:
			byEntity[id] = []finding{found("stops_callers", "Limits are enforced again for "+whoMark+", and for everything under it. Calls over a limit are refused.").expected()}
		}
		if is.Archived && !was.Archived && is.plan != "" && readsPlan[id] {
			detail := "The plan " + is.plan + " of " + whoMark + " will keep renewing after archiving, and each renewal is recorded as a sale. To stop the renewals, cancel the plan."
			p.note(found("goes_on", detail), schema.Spender{Entity: id})
		}
	}
	p.noteTopmost(after, byEntity)
}

// placeName returns an entity's name, or its id if the caller may not read the name.
func (p *run) placeName(ctx context.Context, id string) string {
	var place client.Name
	p.box.Machine.View(func(v *fsm.View) { place = api.NewNamer(ctx, v, p.account).Entity(id) })
	return cmp.Or(place.Name, id)
}

// compareKeys notes the keys that stop, work again or lose their expiry.
func (p *run) compareKeys(ctx context.Context, before, after *rulesInEffect) {
	for _, id := range p.visible(ctx, after, "key:read") {
		was, is, key := before.callers[id], after.callers[id], schema.Spender{Entity: id}
		if was == nil || was.key == nil || is.key == nil {
			continue
		}
		switch {
		case was.canCall() && is.lostRole:
			const format = "Calls of %s are refused at once, because %s has no role in %s any more. They are accepted again if the role is given back."
			p.note(found("stops_callers", fmt.Sprintf(format, whoMark, is.owner, p.placeName(ctx, is.key.Entity))), key)
		case was.canCall() && is.status != access.Active:
			f := found("stops_callers", "Calls of "+whoMark+" are refused at once, because the key is "+string(is.status)+".")
			p.note(f.expectedIf(is.status != access.Expired), key)
		case was.status != access.Active && is.canCall():
			f := found("frees_callers", "Calls of "+whoMark+" are accepted again, because the key is no longer "+string(was.status)+".")
			p.note(f.expectedIf(was.status != access.Expired), key)
		}
		if was.key.ExpiresAt != 0 && is.key.ExpiresAt == 0 {
			p.note(found("cleared", "The expiry of "+whoMark+" is removed."), key)
		}
	}
	p.countHiddenKeys(ctx, before, after)
}

// countHiddenKeys counts the keys that lose their role, for an admin who may take roles there but may not read keys.
func (p *run) countHiddenKeys(ctx context.Context, before, after *rulesInEffect) {
	isVisible := api.SetOf(p.visible(ctx, after, "key:read"))
	hidden := 0
	for _, id := range p.visible(ctx, after, "member:read") {
		if !isVisible[id] && before.callers[id].canCall() && after.callers[id].lostRole {
			hidden++
		}
	}
	if hidden > 0 {
		w := client.WriteWarning{Code: "stops_callers", OfCallers: true}
		p.warn(w, "Members who lose their role in a team can no longer use their personal keys in that team. Keys that stop working immediately: %d.", hidden)
	}
}

// warnOfOtherAccess passes on that a removal leaves somebody a member.
func (p *run) warnOfOtherAccess(response object) {
	if p.kind == "member" && p.Method == http.MethodDelete && response["detail"] != nil {
		p.warn(client.WriteWarning{Code: "goes_on"}, "%s", change.Text(response["detail"]))
	}
}

// warnOfLostRoles names the members from whom a change of a mapping takes a role.
func (p *run) warnOfLostRoles(ctx context.Context) {
	if !p.changesRolesOfMany() {
		return
	}
	after := map[string][]people.Grant{}
	p.box.Machine.View(func(v *fsm.View) {
		for _, id := range people.Of(v).MemberIDs(p.account) {
			after[id] = people.Of(v).Member(p.account, id).Grants
		}
	})
	var names []string
	p.real.Machine().View(func(v *fsm.View) {
		for id, grants := range after {
			m := people.Of(v).Member(p.account, id)
			if m != nil && slices.ContainsFunc(m.Grants, func(g people.Grant) bool { return !slices.Contains(grants, g) }) {
				names = append(names, people.Of(v).Address(m))
			}
		}
	})
	if len(names) == 0 {
		return
	}
	detail := "Members who lose a role at once: " + countAndNames(names, p.readsAll(ctx, "member:read")) + "."
	if p.kind == "identity_provider" && p.Method == http.MethodPut {
		detail += " Members who also have the role through another group get it back at their next sign-in."
	}
	p.warn(client.WriteWarning{Code: "stops_sign_ins", Expected: true}, "%s", detail)
}

// warnOfLostAccess names the callers that a deletion stops, and that are no entities.
func (p *run) warnOfLostAccess(ctx context.Context) {
	stops := client.WriteWarning{Code: "stops_callers", Expected: true, OfCallers: true}
	for _, t := range p.all {
		switch {
		case t.Method != http.MethodDelete:
		case t.kind == "trust":
			p.warn(stops, "Calls that use a token from the trusted issuer %s will be refused immediately.", t.id)
			if keys := p.childKeysOf(t.id); len(keys) > 0 {
				p.warn(stops, "API keys that were created with this issuer's tokens will be revoked: %s.", countAndNames(keys, p.readsAll(ctx, "key:read")))
			}
		case t.kind == "mcp_server":
			p.warn(stops, "Calls to the tools of MCP server %s are refused at once.", t.id)
		}
	}
}

// childKeysOf returns the names of the child keys that end with a trust.
func (p *run) childKeysOf(id string) (names []string) {
	p.real.Machine().View(func(v *fsm.View) {
		x := trust.Of(v).Trust(p.account, id)
		if x == nil {
			return
		}
		for _, k := range access.Of(v).MadeByTrust(p.account, id, x.Key, api.Now()) {
			names = append(names, k.Name)
		}
	})
	return names
}

// warnOfReceivers names the channels and sinks that go on sending where a member who loses access has pointed them.
func (p *run) warnOfReceivers(ctx context.Context) {
	losesAccess := p.Method == http.MethodDelete || strings.HasSuffix(p.Path, "/suspend")
	if p.kind != "member" || !losesAccess {
		return
	}
	var channels, sinks []string
	p.real.Machine().View(func(v *fsm.View) { channels, sinks = api.ReceiversSetBy(ctx, v, p.account, p.id) })
	const format = "%s that this member set up will keep sending data: %s. Check where each one sends its data. If the member controls that destination, change the destination or stop sending to it."
	if len(channels) > 0 {
		p.warn(client.WriteWarning{Code: "goes_on"}, format, "Alert channels", strings.Join(channels, ", "))
	}
	if len(sinks) > 0 {
		p.warn(client.WriteWarning{Code: "goes_on"}, format, "Log exports", strings.Join(sinks, ", "))
	}
}
