package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A provider's own list has the files of every account, and so have its cursors. So a list is made from the
// cluster's records, and the provider that has a file is asked for its description.
const (
	maxFilePage     = 100
	maxFilesSkipped = 2_000 // of other purposes or dialects, before a page has its first file
	describedAtOnce = 8
	maxDescription  = 64 << 10 // bytes
	maxFileValues   = 200      // in the JSON of a description that comes in a list
)

// filePage has the members of OpenAI's lists and of Anthropic's.
type filePage struct {
	Object   string            `json:"object"`
	Data     []json.RawMessage `json:"data"`
	HasMore  bool              `json:"has_more"`
	FirstID  *string           `json:"first_id"`
	LastID   *string           `json:"last_id"`
	NextPage *string           `json:"next_page"`
}

// described is a file as its provider describes it.
type described struct {
	at   route
	body json.RawMessage // nil: it is not to be listed
	err  error
}

// listFiles lists the account's files or batches at the providers of the client's dialect.
func (g *Gateway) listFiles(c *objectCall) error {
	ask := c.r.URL.Query()
	limit, err := strconv.Atoi(cmp.Or(ask.Get("limit"), strconv.Itoa(maxFilePage)))
	if err != nil || limit < 1 {
		return &provider.BodyError{Param: "limit", Message: "The parameter limit must be a whole number of at least 1."}
	}
	if ask.Has("before_id") {
		return &provider.BodyError{Param: "before_id", Message: "The gateway cannot page backward through a list. Use after_id or page."}
	}
	limit = min(limit, maxFilePage)
	q := nodeapi.ObjectQuery{
		Account: c.who.Account, Key: c.who.KeyID, Kind: string(c.kind), OldestFirst: ask.Get("order") == "asc",
		After: cmp.Or(ask.Get("after"), ask.Get("after_id"), ask.Get("page")),
	}
	page := filePage{Object: "list", Data: []json.RawMessage{}, HasMore: true}
	for seen := 0; page.HasMore && len(page.Data) == 0; { // SDKs stop at an empty page
		if seen > maxFilesSkipped {
			return badBody("The gateway stopped searching after more than %d items in a row did not match your filter. Request the list without a filter.", maxFilesSkipped)
		}
		found, err := g.cluster.Objects(c.r.Context(), q)
		if err != nil {
			return err
		}
		some := found.Items[:min(len(found.Items), limit)]
		page.HasMore, seen = found.More || len(some) < len(found.Items), seen+max(len(some), 1)
		if err := c.responseMemory.Resize(int64(len(some)) * maxDescription); err != nil {
			return err
		}
		for i, d := range g.describe(c, some) {
			if limited, ok := errors.AsType[*rateLimitError](d.err); ok {
				c.w.Header().Set("Retry-After", limited.retryAfter)
				g.refuse(c.w, c.r, dialectOf(c.r), provider.TooFast, "", "A provider's rate limit was reached while listing "+string(c.kind)+"s. Retry later, or list fewer at once.")
				return nil
			}
			if d.err != nil {
				g.notReached(c, d.at, d.err)
				return nil
			}
			if q.After = some[i].ID; d.body != nil {
				page.Data, page.FirstID, page.LastID = append(page.Data, d.body), cmp.Or(page.FirstID, &some[i].ID), &some[i].ID
			}
		}
	}
	if page.HasMore {
		page.NextPage = &q.After
	}
	sendJSON(c.w, page)
	return nil
}

// describe asks the providers about those files that the request wants. It asks no more after an error.
func (g *Gateway) describe(c *objectCall, files []nodeapi.StoredResponse) []described {
	ask := c.r.URL.Query()
	purpose, only := ask.Get("purpose"), slices.Concat(ask["ids"], ask["ids[]"])
	all := make([]described, len(files))
	for _, at := range c.to {
		var wanted []int
		var ids []string
		for i, f := range files {
			if at.is(f.Provider, f.Scope) && isPathID(f.ID) && isShown(&f) && (len(only) == 0 || slices.Contains(only, f.ID)) {
				wanted, ids = append(wanted, i), append(ids, f.ID)
			}
		}
		bodies, err := g.descriptions(c, at, ids)
		for k, i := range wanted {
			body := bodies[k]
			var file struct{ Purpose string }
			if json.Unmarshal(body, &file) != nil || purpose != "" && file.Purpose != purpose {
				body = nil
			} else if c.kind == provider.ObjectBatch {
				body = g.shownBatch(c, &files[i], body)
			}
			all[i] = described{at, body, err}
		}
		if err != nil {
			break
		}
	}
	return all
}

// descriptions returns what a provider says of each object; nil for one that has expired.
func (g *Gateway) descriptions(c *objectCall, at route, ids []string) ([][]byte, error) {
	bodies := make([][]byte, len(ids))
	if c.kind == provider.ObjectFile && dialectOf(c.r) == provider.Anthropic && len(ids) > 1 {
		if err := g.describeTogether(c, at, ids, bodies); err != nil {
			return bodies, err
		}
	}
	var asks sync.WaitGroup
	var failure atomic.Pointer[error]
	turns := make(chan struct{}, describedAtOnce)
	for i, id := range ids {
		if bodies[i] != nil {
			continue
		}
		if turns <- struct{}{}; failure.Load() != nil {
			break
		}
		asks.Go(func() {
			defer func() { <-turns }()
			var err error
			if bodies[i], err = g.description(c, at, objectRequest{path: c.path + "/" + id}, maxDescription); err != nil {
				failure.CompareAndSwap(nil, &err)
			}
		})
	}
	asks.Wait()
	if err := failure.Load(); err != nil {
		return bodies, *err
	}
	return bodies, nil
}

// describeTogether fills in bodies with one request, by Anthropic's filter: it allows only some hundred requests about
// files a minute. A compatible server may refuse or ignore the filter, so a file that is left out is asked for by itself.
func (g *Gateway) describeTogether(c *objectCall, at route, ids []string, bodies [][]byte) error {
	body, err := g.description(c, at, objectRequest{path: c.path, query: url.Values{"ids[]": ids}}, int64(len(ids))*maxDescription)
	if errors.Is(err, statusError(http.StatusBadRequest)) {
		return nil
	}
	var page struct{ Data []json.RawMessage }
	_ = jsonbound.Unmarshal(body, &page, len(ids)*maxFileValues) // what is no list describes nothing
	for _, item := range page.Data {
		var file struct{ ID string }
		_ = json.Unmarshal(item, &file) // likewise
		if i := slices.Index(ids, file.ID); i >= 0 {
			bodies[i] = item
		}
	}
	return err
}

// rateLimitError is a provider's 429.
type rateLimitError struct{ retryAfter string } // seconds

func (*rateLimitError) Error() string { return "the provider is limiting requests" }

// description returns at most limit bytes of the response to a GET, or nil if that is a 404.
func (g *Gateway) description(c *objectCall, at route, q objectRequest, limit int64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(c.r.Context(), catalogTimeout)
	defer cancel()
	q.method = http.MethodGet
	resp, err := g.exchange(ctx, c.r, at, q)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
		return io.ReadAll(io.LimitReader(resp.Body, limit))
	case http.StatusNotFound:
		return nil, nil
	case http.StatusTooManyRequests:
		return nil, &rateLimitError{cmp.Or(resp.Header.Get("Retry-After"), "1")}
	}
	return nil, fmt.Errorf("describing a %s: %w", c.kind, statusError(resp.StatusCode))
}
