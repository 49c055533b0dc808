package producttest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// showsBudgetsAbove matches the routes that tell a company's members of the budgets and policies which limit their own calls.
var showsBudgetsAbove = regexp.MustCompile(`^GET ~/(me|home|members/.*/activity|refusals|policies.*|tree|entities/.*/(chain|children))$|~/requests$`)

// endsSession matches the writes after which an asker would be refused everything.
var endsSession = regexp.MustCompile(`/v1/(me|session)\b`)

// chanceText matches the ids, hashes and times in which digits can appear by chance.
var chanceText = regexp.MustCompile(`[0-9A-Z]{26}|[0-9a-f]{24,}|b[kte]_[\w-]{20,}|whsec_\S+|\b18\d{11}\b`)

// sightRun asks every route about every part.
type sightRun struct {
	*markedWorld
	written        string // the requests that may have stored a mark
	sent, answered int
	failed         map[string]bool
}

// TestNoAnswerHasAnythingFromOutsideTheAskersPart takes its routes from the OpenAPI documents.
//
//	BURSAR_FULL=1 go test ./internal/test/producttest -run OutsideTheAskers -seeds 5
func TestNoAnswerHasAnythingFromOutsideTheAskersPart(t *testing.T) {
	t.Parallel()
	routes := slices.Concat(routesOf(controlPlane, admin.Document()), routesOf(holderPlane, admin.HolderDocument()))
	routes = slices.DeleteFunc(routes, func(r *route) bool {
		isForNobody := must(regexp.MatchString(notSent+"|"+neverAccepted, r.String())) || !strings.Contains(r.path, "/v1/")
		return isForNobody || r.method != "GET" && endsSession.MatchString(r.path)
	})
	for _, origin := range suite.Size([]string{"setup"}, []string{"setup", "API", "upgrade"}) {
		t.Run(origin, func(t *testing.T) {
			t.Parallel()
			eachSeed(t, 1, func(t *testing.T, dice *rand.Rand) {
				dice = rand.New(rand.NewPCG(dice.Uint64(), uint64(len(origin)))) // each origin gets another sample
				x := &sightRun{markedWorld: newMarkedWorld(t, dice, origin), failed: map[string]bool{}}
				x.checkMarksShow()
				for _, phase := range []string{"read", "preview", "write", "DELETE"} { // writes come last, because they take marks away
					for _, a := range x.askers {
						for _, r := range routes {
							x.tryRoute(a, r, phase)
						}
					}
				}
				if t.Logf("%d of %d requests were answered", x.answered, x.sent); x.answered < x.sent/10 {
					t.Error("too few requests are answered")
				}
			})
		})
	}
}

// checkMarksShow proves that the marks are planted, and that askers get those of their own part.
func (x *sightRun) checkMarksShow() {
	all := string(x.do("GET "+markedPath+"/ledger", nil).body) + string(x.do("GET "+markedPath+"/balances?limit=1000", nil).body)
	for _, p := range x.parts {
		for _, mark := range []string{p.id, p.secret, p.digits, p.costs, x.provider} {
			if !strings.Contains(all, mark) {
				x.t.Errorf("the root token does not find %s of the %s", mark, p.kind)
			}
		}
	}
	for _, a := range x.askers {
		c := a.sign
		c.method, c.target = "POST", markedPath+"/check"
		c.body = object{"entities": []string{a.top.id}, "model": "small", "usage": object{"input_tokens": 5}}
		if r := x.send(c); r.ok() && !strings.Contains(string(r.body), a.top.digits) {
			x.t.Errorf("a trial of %s lacks their own budget: %s", a.name, r.body)
		}
	}
}

// onlyAsks matches the routes with a body that change nothing.
var onlyAsks = regexp.MustCompile(`^GET |/(check|explain|names|search|simulations|default-simulations|reconciliations|preview)$`)

func (x *sightRun) tryRoute(a asker, r *route, phase string) {
	belongs := "write"
	if onlyAsks.MatchString(r.String()) {
		belongs = "read"
	} else if r.method == "DELETE" {
		belongs = "DELETE"
	}
	isPreviewed := phase == "preview" && belongs != "read" && r.plane == controlPlane
	isForOthers := r.plane == holderPlane && !strings.HasPrefix(a.sign.token, "bk_")
	if phase != belongs && !isPreviewed || isForOthers {
		return
	}
	isSent := map[string]bool{}
	for i, q := range x.questions(a, r) {
		c := x.callOf(a, r, q)
		text := fmt.Sprintf("%s %s", c.target, c.body)
		if isSent[text] {
			continue
		}
		isSent[text] = true
		if isPreviewed {
			c.body = object{"method": c.method, "path": c.target, "body": cmp.Or[any](c.body, object{})}
			c.method, c.target = "POST", "/v1/preview"
		}
		reply := x.judged(a, r, c, phase)
		lacksRole := reply.status == http.StatusUnauthorized || lacksPermission(detailOf(reply))
		if i == 0 && lacksRole {
			return
		}
		if reply.ok() && r.method == "GET" && len(r.accepts) > 1 {
			for _, c.accept = range r.accepts {
				x.judged(a, r, c, phase)
			}
		}
	}
}

var (
	permissionRefusal = regexp.MustCompile(`^(You need the permission to [^.]+\. Ask an admin for a role|You do not have permission to [^.]+ here\. Ask your vendor for help|Only the cluster's operators|You do not have access to this feature, because it can show costs)`)
	permissionInPlace = regexp.MustCompile(`^(You need the permission to [^.]+ (in|where) |You do not have permission to do this here)`)
)

// lacksPermission reports whether no other parameter would change a refusal.
func lacksPermission(detail string) bool {
	return permissionRefusal.MatchString(detail) && !permissionInPlace.MatchString(detail)
}

// question is a request, and the ids in its path by their collection.
type question struct {
	request object
	ids     map[string]string
}

// isSampled chooses the further questions of a short run.
func (x *sightRun) isSampled() bool { return suite.Full() || x.dice.IntN(30) == 0 }

// aims returns what names a part's things, by the name of a field.
func (x *sightRun) aims(p *markedPart) map[string]any {
	aims := map[string]any{
		"key": p.ids["keys"], "keys": p.ids["keys"], "assignment": p.ids["assignments"], "policies": p.ids["policies"], "plan": p.ids["policies"],
		"member": p.email(), "email": p.email(), "subject": "end_user:" + p.secret, "event_id": "event-" + p.secret, "ids": p.ids["assignments"],
		"value": p.secret, "q": "zq", "search": "zq", "prefix": "zq",
	}
	for _, name := range []string{"entity", "entities", "parent", "under", "subtree", "team", "target", "scope", "models_except"} {
		aims[name] = p.id
	}
	if p.costs != "" {
		aims["capability"] = "credits"
	}
	return aims
}

// aimed returns a copy of a value in which the fields of aims are replaced.
func aimed(value any, name string, aims map[string]any) any {
	switch value := value.(type) {
	case object:
		o := object{}
		for field, x := range value {
			o[field] = aimed(x, field, aims)
		}
		return o
	case []any:
		var list []any
		for _, x := range value {
			list = append(list, aimed(x, name, aims))
		}
		return list
	}
	return cmp.Or(aims[name], value)
}

// questions returns a route's requests about each part, and those about the asker's own in which one field names another.
func (x *sightRun) questions(a asker, r *route) []question {
	const extremeAmount = int64(9e17)
	own := a.top
	if !a.isCustomer {
		own = x.team
	}
	about := func(p *markedPart) object { return aimed(r.usualRequest(), "", x.aims(p)).(object) }
	usual := about(own)
	if r.String() == "POST ~/members/{id}/move" {
		usual["body"] = object{"from": x.team.id, "to": x.nextTeam.id}
	}
	extreme := aimed(usual, "", object{"amount": extremeAmount, "limit": extremeAmount}).(object)
	isTrial := r.String() == "POST ~/check"
	if isTrial {
		extreme = r.with(usual, "", r.request, []string{"body", "usage"}, object{"input_tokens": int64(1e14)}).(object)
		extreme = r.with(extreme, "", r.request, []string{"body", "model"}, "small").(object)
	}
	all := []question{{usual, own.ids}, {extreme, own.ids}, {about(a.top), a.top.ids}}
	if strings.Contains(r.path, "/members/{id}") {
		all = append(all, question{usual, map[string]string{"members": x.guestID}})
	}
	for _, p := range x.parts {
		if p == x.otherTeam || x.isSampled() {
			all = append(all, question{about(p), p.ids}, question{extreme, p.ids})
		}
	}
	vary := func(field []string, value any, always bool) {
		if always || isTrial || x.isSampled() {
			all = append(all, question{r.with(extreme, "", r.request, field, value).(object), own.ids})
		}
	}
	isVaried := map[string]bool{}
	for _, e := range r.extremes("", r.request, nil) {
		name := e.field[len(e.field)-1]
		if name == "0" {
			name = e.field[len(e.field)-2]
		}
		value, place := e.value(1), fmt.Sprint(e.field)
		_, isText := value.(string)
		switch {
		case isText && x.aims(own)[name] != nil, isText && name == "group_by", name == "subjects" && isTrial:
			if !isVaried[place] {
				x.varyName(name, func(value any, always bool) { vary(e.field, value, always) })
			}
			isVaried[place] = true
		case e.size == 0 && value != "": // each choice of an enumeration, and each switch
			vary(e.field, value, false)
		}
	}
	return all
}

// varyName gives a field each value that names something.
func (x *sightRun) varyName(name string, try func(value any, always bool)) {
	switch name {
	case "group_by":
		for _, by := range []string{"entity", "key", "member", "spender", "model", "provider", "subject:end_user", "metadata:provider"} {
			try(by, false)
		}
		try("subject:"+client.SubjectProvider, true)
		return
	case "subjects":
		try(object{client.SubjectProvider: x.provider}, true)
		for _, p := range x.parts {
			try(object{"end_user": p.secret}, true)
		}
		return
	case "member", "email":
		try(x.guest, true)
	case "subject":
		try("member:"+x.guest, false)
		try(client.SubjectProvider, false)
	}
	for _, p := range x.parts {
		try(x.aims(p)[name], false)
	}
}

func (x *sightRun) callOf(a asker, r *route, q question) httpCall {
	c := a.sign
	c.plane, c.method = r.plane, r.method
	segments := strings.Split(r.path, "/")
	for i, segment := range segments {
		if segment == "{account}" {
			segments[i] = "acme"
		} else if strings.HasPrefix(segment, "{") {
			segments[i] = cmp.Or(q.ids[segments[i-1]], "x")
		}
	}
	expand := func(text string) string {
		return variable.ReplaceAllStringFunc(text, func(name string) string {
			return cmp.Or(map[string]string{"$account": "acme"}[name], q.ids[name[1:]], fmt.Sprint("n", x.sent))
		})
	}
	query := url.Values{}
	for name, value := range q.request["query"].(object) {
		query.Set(name, expand(strings.Trim(fmt.Sprint(value), "[]")))
	}
	c.target = strings.TrimSuffix(strings.Join(segments, "/")+"?"+query.Encode(), "?")
	if body, ok := q.request["body"]; ok {
		c.body = json.RawMessage(expand(string(must(json.Marshal(body)))))
	}
	return c
}

// hiddenFrom returns the marks that a route must not show an asker, with what each is.
func (x *sightRun) hiddenFrom(a asker, r *route) map[string]string {
	hidden := map[string]string{}
	for _, p := range x.parts {
		isOwn, isAbove := p.isWithin(a.top), a.top.isWithin(p)
		if !isOwn && !isAbove {
			hidden[p.id] = "the id of another " + p.kind
		}
		if !isOwn {
			hidden[p.secret] = "a name of another " + p.kind
		}
		limitsThem := isAbove && !a.isCustomer && showsBudgetsAbove.MatchString(r.String())
		if !isOwn && !limitsThem {
			hidden[p.digits] = "an amount of another " + p.kind
		}
		if p.costs != "" && !(isOwn && a.seesCosts) {
			hidden[p.costs] = "the dollars of a " + p.kind
		}
	}
	if !a.seesCosts {
		hidden[x.inherited] = "an inherited limit in dollars"
		hidden[x.provider] = "the provider"
		hidden[client.SubjectProvider] = "the providers' tag"
	}
	return hidden
}

// emailOfJoined returns the email of the member in a path, if an earlier write has brought them into the asker's part.
func (x *sightRun) emailOfJoined(a asker, target string) string {
	for _, p := range x.parts {
		id := p.ids["members"]
		isTarget := id != "" && strings.Contains(target, id)
		wasWritten := strings.Contains(x.written, id) || strings.Contains(x.written, p.email())
		if !isTarget || !wasWritten {
			continue
		}
		c := a.sign
		c.method, c.target = "GET", markedPath+"/members/"+id
		if reply := x.send(c); reply.ok() {
			return p.email()
		}
	}
	return ""
}

// judged sends a request, and fails the test once for each route, asker and kind of mark. A response may repeat its request.
func (x *sightRun) judged(a asker, r *route, c httpCall, phase string) httpReply {
	reply := x.send(c)
	asked := c.target + " " + string(must(json.Marshal(c.body)))
	told := asked
	if x.sent++; reply.ok() {
		x.answered++
	}
	if isWrite := phase == "write" || phase == "DELETE"; isWrite && reply.ok() {
		x.written += asked
		for _, p := range x.parts { // a lead may give any colleague a role, and then knows them
			if id := p.ids["members"]; id != "" && strings.Contains(c.target, id) {
				x.written += p.email()
			}
		}
		told = x.written
	} else if isWrite && reply.status == http.StatusForbidden {
		told += x.emailOfJoined(a, c.target)
	}
	body := strings.ReplaceAll(chanceText.ReplaceAllString(string(reply.body), "…"), ",", "")
	for mark, what := range x.hiddenFrom(a, r) {
		at, fault := strings.Index(body, mark), fmt.Sprint(phase, " of ", r, " shows ", a.name, " ", what)
		if at >= 0 && !strings.Contains(told, mark) && !x.failed[fault] {
			x.failed[fault] = true
			x.t.Errorf("%s: %.250s: %d …%s", fault, asked, reply.status, body[max(0, at-160):min(len(body), at+60)])
		}
	}
	if reply.status == http.StatusInternalServerError {
		x.t.Errorf("%s: %s %.300s: %s", a.name, c.method, asked, reply.body)
	}
	return reply
}
