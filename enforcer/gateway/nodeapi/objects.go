package nodeapi

import (
	"context"

	"github.com/bursar-dev/bursar/client"
)

// StoredResponse says which account made a response or another object, and which provider stores it.
type StoredResponse struct {
	ID       string `json:"id"`
	Account  string `json:"account"`
	Provider string `json:"provider"`
	Scope    string `json:"scope"` // of the provider
	Model    string `json:"model"`
	Tokens   int64  `json:"tokens"` // that it adds to the input of the next response

	Kind      string `json:"kind,omitempty"`      // item, container, file or conversation; empty: a response
	Unsettled bool   `json:"unsettled,omitempty"` // its usage is not in the ledger yet
	Deleted   bool   `json:"deleted,omitempty"`   // the cluster is to forget it

	Project string `json:"project,omitempty"` // that has made it; empty: unknown
	Key     string `json:"key,omitempty"`     // in a report without Project: the id of the API key that has made it
}

// ObjectQuery asks for an account's stored objects: those with some ids, or without IDs a page of one kind.
type ObjectQuery struct {
	Account     string   `json:"account"`
	IDs         []string `json:"ids,omitempty"` // at most 100
	Kind        string   `json:"kind,omitempty"`
	After       string   `json:"after,omitempty"` // the last id of the page before
	OldestFirst bool     `json:"oldest_first,omitempty"`
	Key         string   `json:"key,omitempty"` // the id of the API key that asks; policies may hide other projects' objects from it
}

// StoredObjects answers an ObjectQuery.
type StoredObjects struct {
	Items   []StoredResponse `json:"items"`
	Foreign []string         `json:"foreign,omitempty"` // ids that another account has at a provider of the cluster
	More    bool             `json:"more,omitempty"`    // there is another page
	Hidden  []string         `json:"hidden,omitempty"`  // ids of the account's objects that a policy hides from the key

	Confined bool `json:"confined,omitempty"` // of a page: a policy may hide objects from the key, so a provider's own list would show too much
}

// Objects looks stored objects up, as far as the answering node knows them.
func (c Client) Objects(ctx context.Context, q ObjectQuery) (out StoredObjects, err error) {
	err = c.ask(ctx, "objects", q, &out)
	return out, err
}

// PutResponses tells the cluster of 1 to 100 responses, whose fields have at most 256 bytes each.
func (c Client) PutResponses(ctx context.Context, all []StoredResponse) error {
	return c.ask(ctx, "put-responses", client.List[StoredResponse]{Items: all}, nil)
}
