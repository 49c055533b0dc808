package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/provider"
)

// A provider's own list has the files of every account, and so have its cursors. So a list is made from the
// cluster's records, and the provider that has a file is asked for its description.
const (
	maxFilePage     = 100
	maxFilesSkipped = 2_000 // of other purposes or dialects, before a page has its first file
	describedAtOnce = 8
	maxDescription  = 64 << 10 // bytes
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
		return &provider.BodyError{Param: "limit", Message: "limit must be a whole number from 1."}
	}
	if ask.Has("before_id") {
		return &provider.BodyError{Param: "before_id", Message: "The gateway pages only forwards. Use after_id or page."}
	}
	limit = min(limit, maxFilePage)
	q := client.ObjectQuery{
		Account: c.who.Account, Kind: string(c.kind), OldestFirst: ask.Get("order") == "asc",
		After: cmp.Or(ask.Get("after"), ask.Get("after_id"), ask.Get("page")),
	}
	page := filePage{Object: "list", Data: []json.RawMessage{}, HasMore: true}
	for seen := 0; page.HasMore && len(page.Data) == 0; { // SDKs stop at an empty page
		if seen > maxFilesSkipped {
			return badBody("More than %d objects in a row do not match. List them without a filter.", maxFilesSkipped)
		}
		found, err := g.opts.Client.Objects(c.r.Context(), q)
		if err != nil {
			return err
		}
		some := found.Items[:min(len(found.Items), limit)]
		page.HasMore, seen = found.More || len(some) < len(found.Items), seen+max(len(some), 1)
		for i, d := range g.describe(c, some) {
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

// describe asks the providers about those files that the request wants.
func (g *Gateway) describe(c *objectCall, files []client.StoredResponse) []described {
	ask := c.r.URL.Query()
	purpose, only := ask.Get("purpose"), slices.Concat(ask["ids"], ask["ids[]"])
	all, turns := make([]described, len(files)), make(chan struct{}, describedAtOnce)
	var asks sync.WaitGroup
	for i, f := range files {
		k := slices.IndexFunc(c.to, func(t route) bool { return t.is(f.Provider, f.Scope) })
		if k < 0 || !isPathID(f.ID) || !isShown(&f) || len(only) > 0 && !slices.Contains(only, f.ID) {
			continue
		}
		turns <- struct{}{}
		asks.Go(func() {
			defer func() { <-turns }()
			body, err := g.description(c, c.to[k], f.ID)
			var file struct{ Purpose string }
			if json.Unmarshal(body, &file) != nil || purpose != "" && file.Purpose != purpose {
				body = nil
			} else if c.kind == provider.ObjectBatch {
				body = g.shownBatch(c, &f, body)
			}
			all[i] = described{c.to[k], body, err}
		})
	}
	asks.Wait()
	return all
}

// description returns what a provider says of a file, or nil if the file has expired.
func (g *Gateway) description(c *objectCall, at route, id string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(c.r.Context(), catalogTimeout)
	defer cancel()
	resp, err := g.exchange(ctx, c.r, at, objectRequest{method: http.MethodGet, path: c.path + "/" + id})
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
		return io.ReadAll(io.LimitReader(resp.Body, maxDescription))
	case http.StatusNotFound:
		return nil, nil
	}
	return nil, fmt.Errorf("describing a %s: %w", c.kind, statusError(resp.StatusCode))
}
