package server

import (
	"maps"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm"
)

// pathFacts is for gateways, which translate and meter calls by these facts.
const pathFacts = "/v1/gateway/facts"

func (s *server) facts(r *request) *problem {
	var q nodeapi.Query
	if p := r.readJSON(&q); p != nil {
		return p
	}
	f, err := s.e.Facts(q.IDs[:min(len(q.IDs), maxQueryIDs)])
	if err != nil {
		return s.problem(err, "")
	}
	facts := client.ModelFacts{MaxOutputTokens: f.MaxOutput(), Features: maps.Collect(f.Features())}
	if q.Account == "" && len(q.IDs) <= maxQueryIDs { // a program that has only a key does not know its account
		return r.sendJSON(facts)
	}
	return s.answerFor(r, q.Account, q.IDs, func(*fsm.View) any { return facts })
}
