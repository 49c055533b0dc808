package server

import (
	"slices"

	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/seller"
)

// pathSellers is for gateways with presets. The query's id is the edition that the gateway has.
const pathSellers = "/v1/gateway/sellers"

func (s *server) sellers(r *request) *problem {
	var q nodeapi.Query
	if p := r.readJSON(&q); p != nil {
		return p
	}
	book, err := s.e.PriceBook()
	if err != nil {
		return s.problem(err, "")
	}
	directory, err := s.listing.Of(book)
	if err != nil {
		return s.problem(err, "")
	}
	return s.answerFor(r, q.Account, q.IDs, func(*fsm.View) any {
		if slices.Contains(q.IDs, directory.Edition) {
			return seller.Listing{Edition: directory.Edition}
		}
		return directory.Listing
	})
}
