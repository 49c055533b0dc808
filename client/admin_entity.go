package client

import (
	"context"
	"iter"
	"net/url"
	"strconv"
)

// Children lists the children of an entity, archived ones included.
func (a *Admin) Children(ctx context.Context, account, id string) iter.Seq2[Kin, error] {
	return pages[Kin](ctx, a, entityPath(account, id)+"/children", nil)
}

// Chain returns an entity with all those above it, the root first. A call of the entity charges all
// their budgets.
func (a *Admin) Chain(ctx context.Context, account, id string) ([]Kin, error) {
	out, err := get[List[Kin]](ctx, a, entityPath(account, id)+"/chain")
	return out.Items, err
}

// Search finds entities and keys by a part of their id or name, and events by their id. It returns
// the limit best matches.
func (a *Admin) Search(ctx context.Context, account, text string, limit int) ([]Found, error) {
	var out List[Found]
	q := url.Values{"text": {text}, "limit": {strconv.Itoa(limit)}}
	err := a.send(ctx, "GET", accountPath(account)+"/search"+a.query(q), repeatable, nil, &out)
	return out.Items, err
}
