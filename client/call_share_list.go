package client

import (
	"fmt"
	"net/http"
)

// sharedChecks is the sharedKind of checks and reservations.
type sharedChecks struct{ client *Client }

// independentDecisions answers a list of independent checks. A nil item was not decided, reserved or counted.
type independentDecisions struct {
	Items []*CheckResponse `json:"items"`
}

func (s sharedChecks) listRequest(members []*member) *request {
	encoding := s.client.opts.Encoding
	checks := make([][]byte, len(members))
	ids := make([]string, len(members))
	for i, m := range members {
		checks[i] = m.item
		ids[i] = m.checkID
	}
	read := func(a *answer) error {
		var list independentDecisions
		if err := unmarshal(a.contentType, a.body, &list); err != nil {
			return err
		}
		if len(list.Items) != len(members) {
			return fmt.Errorf("%d decisions on %d checks", len(list.Items), len(members))
		}
		for _, d := range list.Items {
			if d != nil && d.Code == "" {
				return errNoDecision
			}
		}
		for i, d := range list.Items {
			if d != nil {
				members[i].result = &answer{status: a.status, value: d}
			}
		}
		return nil
	}
	return &request{
		method: http.MethodPost, path: "/v1/checks", contentType: encoding.contentType(), accept: encoding.accept(),
		body: encoding.independentChecks(checks, ids), read: read,
	}
}

// sharedCommits is the sharedKind of commits. An ingest needs no other form to be shared.
type sharedCommits struct{ client *Client }

func (s sharedCommits) listRequest(members []*member) *request {
	events := make([][]byte, len(members))
	for i, m := range members {
		events[i] = m.item
	}
	r := s.client.ingestRequest("")
	r.bounded = true
	r.body = s.client.opts.Encoding.events(events)
	r.read = func(a *answer) error {
		all, err := readIngested(a, len(members))
		if err != nil {
			return err
		}
		// The response does not say which events were duplicates, and a commit need not know.
		recorded := &answer{status: a.status, value: &IngestResponse{Accepted: 1, Durability: all.Durability}}
		for _, m := range members {
			m.result = recorded
		}
		for _, why := range all.Rejected {
			m := members[why.Index]
			why.Index = 0
			m.result = &answer{status: a.status, value: &IngestResponse{Rejected: []Rejection{why}, Durability: all.Durability}}
		}
		return nil
	}
	return r
}
