package bench

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"
	"github.com/valyala/fastjson"

	"github.com/bursar-dev/bursar/bench/sandbox"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/pause"
)

// CallCluster is the CallServer of a Bursar cluster. A connection stays with one node, so a call is settled where it
// was reserved, as with the clients.
type CallCluster struct {
	nodes   *sandbox.Cluster
	admin   *client.Admin
	http    *fasthttp.Client
	parsers fastjson.ParserPool
	metric  string
	callers []string // the JSON fields that name each caller
}

const (
	costedTimeout = 30 * time.Second
	costedTries   = 20
	costedBytes   = 256 // about the size of a check or an event
	sealPoll      = 250 * time.Millisecond
	sealPatience  = 2 * time.Minute
)

// OpenCallCluster creates the workload's account in a new cluster.
func OpenCallCluster(ctx context.Context, nodes *sandbox.Cluster, w CallWorkload) (*CallCluster, error) {
	admin, err := client.NewAdmin(nodes.Admins, nodes.Token)
	if err != nil {
		return nil, err
	}
	if err := w.createAccount(ctx, admin); err != nil {
		admin.Close()
		return nil, err
	}
	c := &CallCluster{nodes: nodes, admin: admin, metric: w.metric()}
	c.http = &fasthttp.Client{ReadTimeout: costedTimeout, WriteTimeout: costedTimeout, NoDefaultUserAgentHeader: true}
	for _, chain := range w.Budgets().Chains {
		c.callers = append(c.callers, w.callerFields(chain))
	}
	return c, nil
}

// Close closes the connections, and leaves the nodes running.
func (c *CallCluster) Close() error {
	c.http.CloseIdleConnections()
	c.admin.Close()
	return nil
}

// appendUsage appends the fields that a check and an event have in common.
func (c *CallCluster) appendUsage(body []byte, caller int, amount int64) []byte {
	body = append(body, c.callers[caller]...)
	body = append(body, `,"usage":{"requests":1,"`+c.metric+`":`...)
	body = strconv.AppendInt(body, amount, 10)
	return append(body, '}')
}

// Reserve implements CallServer. One call is a plain check, and several are a list.
func (c *CallCluster) Reserve(ctx context.Context, connection int, calls []CostedCall) error {
	body := make([]byte, 0, costedBytes*len(calls))
	for i, call := range calls {
		if i > 0 {
			body = append(body, ',')
		}
		body = c.appendUsage(append(body, '{'), call.Caller, CostedReserve)
		body = fmt.Appendf(body, `,"reserve_ttl_ms":%d}`, CostedTTL.Milliseconds())
	}
	if len(calls) == 1 {
		return c.post(ctx, connection, "/v1/check", body, func(decision *fastjson.Value) error {
			return readReservations(calls, decision)
		})
	}
	return c.post(ctx, connection, "/v1/checks", fmt.Appendf(nil, `{"checks":[%s]}`, body), func(list *fastjson.Value) error {
		return readReservations(calls, list.GetArray("items")...)
	})
}

func readReservations(calls []CostedCall, decisions ...*fastjson.Value) error {
	if len(decisions) != len(calls) {
		return fmt.Errorf("%d checks got %d decisions", len(calls), len(decisions))
	}
	for i, decision := range decisions {
		calls[i].Reservation = string(decision.GetStringBytes("reservation"))
		if calls[i].Reservation == "" {
			return fmt.Errorf("a check has reserved nothing: %s", decision)
		}
	}
	return nil
}

// Settle implements CallServer.
func (c *CallCluster) Settle(ctx context.Context, connection int, calls []CostedCall) error {
	at := time.Now().UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano) // as the clients send it
	body := append(make([]byte, 0, costedBytes*len(calls)), `{"events":[`...)
	for i, call := range calls {
		if i > 0 {
			body = append(body, ',')
		}
		body = fmt.Appendf(body, `{"id":"%s","at":"%s",`, call.ID, at)
		if call.Reservation != "" {
			body = fmt.Appendf(body, `"reservation":"%s",`, call.Reservation)
		}
		body = append(c.appendUsage(body, call.Caller, call.Used), '}')
	}
	return c.post(ctx, connection, "/v1/ingest", append(body, "]}"...), func(result *fastjson.Value) error {
		if result.GetInt("accepted")+result.GetInt("duplicates") != len(calls) {
			return fmt.Errorf("not all of %d events were recorded: %s", len(calls), result)
		}
		return nil
	})
}

// post sends a request until it gets a 200, and gives the response to read. A 202 is retried, since it is no quorum.
func (c *CallCluster) post(
	ctx context.Context, connection int, path string, body []byte, read func(*fastjson.Value) error,
) error {
	request, response := fasthttp.AcquireRequest(), fasthttp.AcquireResponse()
	defer fasthttp.ReleaseRequest(request)
	defer fasthttp.ReleaseResponse(response)
	request.Header.SetMethod(http.MethodPost)
	request.SetRequestURI(c.nodes.Endpoints[connection%len(c.nodes.Endpoints)] + path)
	request.Header.SetContentType("application/json")
	request.Header.Set("Authorization", "Bearer "+c.nodes.Token)
	request.SetBodyRaw(body)
	for try := 1; ; try++ {
		if err := c.http.Do(request, response); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		status := response.StatusCode()
		if status == http.StatusOK {
			break
		}
		isBusy := status == http.StatusAccepted || status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable
		if !isBusy || try == costedTries || !pause.For(ctx, turnedAwayPause) {
			return fmt.Errorf("%s: status %d: %s", path, status, response.Body())
		}
	}
	parser := c.parsers.Get()
	defer c.parsers.Put(parser)
	value, err := parser.ParseBytes(response.Body())
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return read(value)
}

// Tally implements CallServer.
func (c *CallCluster) Tally(ctx context.Context) (tally Tally, _ error) {
	for newest, err := range c.admin.Ledger(ctx, CostedAccount, client.LedgerFilter{}) {
		if err != nil {
			return tally, err
		}
		tally.Lines = int64(newest.Seq)
		break
	}
	for balance, err := range c.admin.Balances(ctx, CostedAccount, client.AssignmentFilter{Entity: CostedAccount}) {
		switch {
		case err != nil:
			return tally, err
		case balance.Subject != "": // an end user's budget
		case balance.Capability == c.metric:
			tally.Amount += balance.Used
		default:
			tally.Requests += balance.Used
		}
	}
	return tally, nil
}

// awaitSealed waits until so many lines are in segments.
func (c *CallCluster) awaitSealed(ctx context.Context, lines int64, sealAfter time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, sealAfter+sealPatience)
	defer cancel()
	for pause.For(ctx, sealPoll) {
		for segment, err := range c.admin.LedgerSegments(ctx, CostedAccount) {
			if err != nil {
				return err
			}
			if int64(segment.Through) >= lines {
				return nil
			}
		}
	}
	return fmt.Errorf("waiting for the ledger to be sealed: %w", ctx.Err())
}
