package server

import (
	"maps"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

// pathFacts is for gateways that translate between APIs.
const pathFacts = "/v1/gateway/facts"

func (s *server) facts(r *request) *problem {
	var q client.GatewayQuery
	if p := r.readJSON(&q); p != nil {
		return p
	}
	f, err := s.e.Facts(q.IDs[:min(len(q.IDs), maxQueryIDs)])
	if err != nil {
		return s.problem(err, "")
	}
	return s.answerFor(r, q.Account, q.IDs, func(*fsm.View) any {
		return client.ModelFacts{MaxOutputTokens: f.MaxOutput(), Features: maps.Collect(f.Features())}
	})
}
