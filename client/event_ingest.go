package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
)

const pathIngest = "/v1/ingest"

// Ingest records what calls have used. It takes any number of events, and sends them in as many requests as they need.
// It never refuses an event for lack of budget.
//
// An event without an id gets one, and a time, which are written into the slice. So after an error,
// call Ingest again with the same slice, and nothing counts twice. An event with an id of your own
// is sent as it is, so that another process can send it again; without At it counts at the time at
// which it is first received.
//
// Events that were recorded before are counted in Duplicates. An event that can never be recorded as it is fails alone:
// it is logged, and listed in Rejected with its index in events. So an error is never an event's fault.
// If a firewall blocks an event, the others are recorded, and the error is its 403.
func (c *Client) Ingest(ctx context.Context, events []Event) (*IngestResponse, error) {
	total := &IngestResponse{Rejected: []Rejection{}, Durability: DurabilityQuorum}
	records := make([]record, 0, len(events))
	for i := range events {
		e := &events[i]
		if e.ID == "" {
			e.seal()
		}
		b, err := c.encode(e)
		if err != nil {
			total.Rejected = append(total.Rejected, rejection(i, e.ID, err))
			continue
		}
		records = append(records, record{seq: uint64(i), id: e.ID, bytes: b, reservation: e.Reservation})
	}
	var batches [][]record
	for len(records) > 0 {
		n := fitOneRequest(records, maxBatchEvents)
		batches = append(batches, records[:n])
		records = records[n:]
	}
	if err := c.ingestEach(ctx, total, batches...); err != nil {
		return nil, err
	}
	slices.SortFunc(total.Rejected, func(a, b Rejection) int { return a.Index - b.Index })
	for _, why := range total.Rejected {
		c.logRejected(events[why.Index], why)
	}
	return total, nil
}

// ingestEach sends batches in order, until one fails. Later batches pass one that a firewall blocks.
func (c *Client) ingestEach(ctx context.Context, total *IngestResponse, batches ...[]record) (blocked error) {
	for _, batch := range batches {
		err := c.ingestInto(ctx, total, batch)
		if isBlocked(err) {
			blocked = err
		} else if err != nil {
			return err
		}
	}
	return blocked
}

// ingestInto sends records whose seq is their index in the caller's slice, and adds the result to total. If a node
// refuses the request as a whole, it is halved until the event at fault is alone.
func (c *Client) ingestInto(ctx context.Context, total *IngestResponse, records []record) error {
	resp, err := c.ingest(ctx, c.ingestRequest(""), records)
	switch {
	case mayPassInHalves(err) && len(records) > 1:
		half := len(records) / 2
		return c.ingestEach(ctx, total, records[:half], records[half:])
	case refusesBody(err):
		total.Rejected = append(total.Rejected, rejection(int(records[0].seq), records[0].id, err))
		return nil
	case err != nil:
		return err
	}
	total.Accepted += resp.Accepted
	total.Duplicates += resp.Duplicates
	total.Warnings = append(total.Warnings, resp.Warnings...)
	if resp.Durability != DurabilityQuorum {
		total.Durability = resp.Durability
	}
	for _, why := range resp.Rejected {
		why.Index = int(records[why.Index].seq)
		total.Rejected = append(total.Rejected, why)
	}
	return nil
}

// fitOneRequest returns how many of the first records one request can carry, up to most.
func fitOneRequest(records []record, most int) int {
	n := min(most, len(records))
	size := eventsOverhead(n)
	for i := range n {
		size += len(records[i].bytes)
		if size > maxIngestBytes && i > 0 {
			return i
		}
	}
	return n
}

// ingestRequest has the limits for a batch. query is empty or "?ack=node".
func (c *Client) ingestRequest(query string) *request {
	return &request{
		method: http.MethodPost, path: pathIngest + query, contentType: c.opts.Encoding.contentType(), accept: c.opts.Encoding.accept(),
		safety: repeatable, ingests: true, tryTimeout: c.opts.IngestTryTimeout, timeout: c.opts.IngestTimeout,
	}
}

// ingest sends records as r, to the home of the first reservation that they settle. It returns an error unless the
// answer accounts for every event.
func (c *Client) ingest(ctx context.Context, r *request, records []record) (*IngestResponse, error) {
	encoded := make([][]byte, len(records))
	for i, rec := range records {
		encoded[i] = rec.bytes
		r.reservation = cmp.Or(r.reservation, rec.reservation)
	}
	r.body = c.opts.Encoding.events(encoded)
	if len(r.body) > maxIngestBytes { // a node may hang up before it has said so
		detail := fmt.Sprintf("a request has at most %d bytes, and this one would have %d", maxIngestBytes, len(r.body))
		return nil, &Problem{Status: http.StatusRequestEntityTooLarge, Code: ErrTooLarge.Code, Detail: detail}
	}
	var resp *IngestResponse
	var status int
	r.read = func(a *answer) (err error) {
		status = a.status
		resp, err = readIngested(a, len(records))
		return err
	}
	if err := c.caller.do(ctx, r); err != nil {
		return nil, err
	}
	if wantsQuorum := r.path == pathIngest; wantsQuorum && status == http.StatusAccepted {
		c.offers.add(r.answeredBy, records, resp.Rejected)
	}
	return resp, nil
}

// readIngested decodes the response to an ingest of so many events.
func readIngested(a *answer, events int) (*IngestResponse, error) {
	resp := new(IngestResponse)
	if err := decode(a, resp); err != nil {
		return nil, err
	}
	if n := resp.Accepted + resp.Duplicates + len(resp.Rejected); n != events {
		return nil, fmt.Errorf("it accounts for %d of %d events", n, events)
	}
	for _, why := range resp.Rejected {
		if why.Index < 0 || why.Index >= events {
			return nil, fmt.Errorf("it rejects event %d of %d", why.Index, events)
		}
	}
	return resp, nil
}

// mayPassInHalves reports whether a request was refused as a whole, although some of its events may be taken.
func mayPassInHalves(err error) bool { return refusesBody(err) || isBlocked(err) }

// refusesBody reports whether a request was refused for what its events say, or for their size. If the token is refused
// or the endpoint has no such path, that is not the events' fault.
func refusesBody(err error) bool {
	p, answered := errors.AsType[*Problem](err)
	if !answered {
		return false
	}
	isTooLarge := p.Status == http.StatusRequestEntityTooLarge // also for a proxy
	return isTooLarge || p.Is(ErrInvalidRequest) || p.Is(ErrConflict) || p.Reason == "account_unknown"
}

// rejection describes an event that cannot be encoded, or whose request of its own was refused.
func rejection(index int, id string, err error) Rejection {
	why := Rejection{Index: index, ID: id, Code: ErrInvalidRequest.Code, Detail: err.Error()}
	if p, ok := errors.AsType[*Problem](err); ok {
		why.Code = p.Code
	}
	return why
}
