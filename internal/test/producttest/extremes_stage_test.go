package producttest

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
)

// stage is an account of its own for one route, with what the route's path names.
type stage struct {
	*extremesRun
	route   *route
	account string
	key     string
	ids     map[string]string // by the path of their collection
	written bool
}

const accountPath = "/v1/accounts/{account}"

// ofPerson matches the routes that need a session.
var ofPerson = regexp.MustCompile(`/me\b|^(GET|DELETE) /v1/session$|^POST ~/requests$`)

// furnish gives an account a tree, a budget and a line of last month. It returns the budget's id.
func (x *extremesRun) furnish(account string) string {
	path := " /v1/accounts/" + account
	x.do("PUT"+path, object{"name": "x", "timezone": "America/St_Johns"})
	x.do("PUT"+path+"/entities", object{"entities": []object{{"id": "project", "type": "project"}, {"id": "team", "type": "team", "parent": "project"}}})
	x.ingest(object{"id": "first", "account": account, "entities": []string{"team"}, "model": "small", "usage": object{"input_tokens": 5}, "at": "2027-01-10T12:00:00Z"})
	budget := object{"entity": "team", "capability": "usd", "limit": int64(1e12), "cadence": "never"}
	return decoded[struct{ Assignments []apiKey }](x.do("PUT"+path+"/assignments", object{"assignments": []object{budget}})).Assignments[0].ID
}

func (x *extremesRun) newID() string {
	x.serial++
	return fmt.Sprint("n", x.serial)
}

func (x *extremesRun) newStage(r *route) *stage {
	s := &stage{extremesRun: x, route: r, account: x.newID()}
	if ofPerson.MatchString(r.String()) || strings.HasPrefix(r.path, accountPath+"/requests") {
		s.account = "operators"
		for _, pending := range decoded[client.List[apiKey]](x.do("GET /v1/accounts/operators/requests?state=pending", nil)).Items {
			x.send(httpCall{method: "POST", target: "/v1/accounts/operators/requests/" + pending.ID + "/deny"})
		}
	}
	s.ids = map[string]string{"/v1/accounts": s.account, accountPath + "/assignments": x.furnish(s.account), accountPath + "/entities": "team", accountPath + "/buyers": "team"}
	s.key = decoded[apiKey](x.do("POST /v1/accounts/"+s.account+"/keys", object{"name": "x", "entity": "team"})).Secret
	if r.String() == "POST ~/refunds" {
		path := "PUT /v1/accounts/" + s.account
		x.do(path+"/policies/paid", object{"allowance": object{"capability": "tokens", "amount": 1e6, "cadence": "month"}})
		x.do(path+"/entities/team/plan", object{"plan": "paid"})
		x.ingest(object{"id": "prepaid", "account": s.account, "entities": []string{"team"}, "usage": object{"tokens": 5}})
	}
	for _, first := range x.routes {
		if first.String() == comesAfter[r.String()] {
			s.send(first, first.usualRequest(), "")
		}
	}
	return s
}

var pathParameter = regexp.MustCompile(`/\{\w+\}`)

// idIn returns a member of a collection. It makes one by the collection's own POST or PUT.
func (s *stage) idIn(collection string) string {
	if collection == "/v1/reservations" {
		return cmp.Or(s.check(object{"key": s.key, "usage": object{"usd": 1}, "reserve_ttl_ms": 1000}).Reservation, "none")
	}
	if s.ids[collection] != "" {
		return s.ids[collection]
	}
	s.ids[collection] = s.newID()
	for _, r := range s.routes {
		below, within := strings.CutPrefix(r.path, collection)
		posts := r.method == "POST" && below == ""
		puts := r.method == "PUT" && below != "" && pathParameter.FindString(below) == below && r != s.route
		if within && (posts || puts) {
			var made apiKey
			json.Unmarshal(s.send(r, r.usualRequest(), "").body, &made)
			s.ids[collection] = cmp.Or(made.ID, s.ids[collection])
			break
		}
	}
	return s.ids[collection]
}

var variable = regexp.MustCompile(`\$(account|new|digest|assignments|policies|keys|members|head)`)

func (s *stage) expand(text string) string {
	return variable.ReplaceAllStringFunc(text, func(name string) string {
		switch name {
		case "$account":
			return s.account
		case "$new":
			return s.newID()
		case "$head":
			return s.verify(s.account).Head
		case "$digest":
			return fmt.Sprintf("%x", sha256.Sum256([]byte(s.newID())))
		}
		return s.idIn(accountPath + "/" + name[1:])
	})
}

func (s *stage) callOf(r *route, request object) httpCall {
	c := httpCall{plane: r.plane, method: r.method, target: r.path}
	for _, at := range slices.Backward(pathParameter.FindAllStringIndex(r.path, -1)) {
		id := s.idIn(r.path[:at[0]])
		if chosen, _ := request["path"].(string); chosen != "" && at[1] == len(r.path) {
			id = chosen
		}
		c.target = c.target[:at[0]+1] + url.PathEscape(id) + c.target[at[1]:]
	}
	query := url.Values{}
	for name, value := range request["query"].(object) {
		if list, ok := value.([]any); ok {
			value = strings.ReplaceAll(strings.Trim(fmt.Sprint(list), "[]"), " ", ",")
		}
		query.Set(name, s.expand(fmt.Sprint(value)))
	}
	c.target = strings.TrimSuffix(c.target+"?"+query.Encode(), "?")
	if body, ok := request["body"]; ok {
		c.body = json.RawMessage(s.expand(string(must(json.Marshal(body)))))
	}
	if r.path == "/v1/authorize" {
		c.token, c.header = s.key, http.Header{"X-Bursar-Token": {rootToken}}
	}
	if r.plane == holderPlane {
		c.token = s.key
	} else if ofPerson.MatchString(r.String()) {
		c.cookies = s.owner
	}
	return c
}

func (s *stage) send(r *route, request any, after string) httpReply {
	c := s.callOf(r, request.(object))
	reply := s.judged(r, c, after)
	if len(r.accepts) > 1 && r.method == "GET" { // exports
		for _, c.accept = range r.accepts {
			s.judged(r, c, after)
		}
	}
	if len(reply.cookies) > 0 && reply.ok() {
		s.owner = reply.cookies
	}
	if r.String() == "PUT /v1/me/password" && reply.ok() { // the next request needs the usual one
		c.body = object{"old": request.(object)["body"].(object)["new"], "new": ownerPassword}
		c.cookies = s.owner
		if cookies := s.expect(c).cookies; len(cookies) > 0 {
			s.owner = cookies
		}
	}
	s.written = s.written || r == s.route && reply.ok()
	return reply
}

// use makes a call under what was written, and reads everything below a path.
func (s *stage) use(below, after string) {
	if s.route.String() == "DELETE ~" {
		return
	}
	call := object{"key": s.key, "model": "small", "usage": object{"input_tokens": 5}, "subjects": object{"end_user": "u"}}
	s.judged(s.route, httpCall{plane: dataPlane, method: "POST", target: "/v1/check", body: call}, after)
	if below == "" {
		call["id"] = s.newID()
		s.judged(s.route, httpCall{plane: dataPlane, method: "POST", target: "/v1/ingest", body: object{"events": []object{call}}}, after)
		s.verify(s.account)
	}
	for _, r := range s.routes {
		if r.method == "GET" && s.shows(r, below) {
			s.send(r, r.usualRequest(), after)
		}
	}
}

// shows reports whether a read can show what the stage has written.
func (s *stage) shows(r *route, below string) bool {
	for _, at := range pathParameter.FindAllStringIndex(r.path, -1) {
		if s.ids[r.path[:at[0]]] == "" {
			return false
		}
	}
	isOwn := strings.HasPrefix(r.path, accountPath) || r.plane == holderPlane
	return r.collection() == s.route.collection() || below == "" && isOwn
}
