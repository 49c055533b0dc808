package client

import (
	"context"
	"net/http"
	"time"
)

// Sync states the whole tree below an entity, such as a customer. It is the body of POST …/entities/{id}/sync.
type Sync struct {
	Entities []SyncEntity `json:"entities,omitempty" nullable:"false" maxItems:"50000" doc:"in any order, without API keys and without the entity that they are below. It may be empty only with plan"`

	Plan   string     `json:"plan,omitempty" doc:"signs the customer up: creates it if need be, and gives it this plan if it has never had one"`
	Name   string     `json:"name,omitempty" doc:"with plan: the name of the customer, if it is new"`
	Parent string     `json:"parent,omitempty" doc:"with plan: the parent of the customer, if it is new. Default: the account"`
	Anchor *time.Time `json:"anchor,omitempty" doc:"with plan: any boundary of the customer's billing periods, if the plan is its first. Default: now"`

	ArchiveMissing  bool `json:"archive_missing,omitempty" doc:"archive the entities that the list lacks. Otherwise they stay, and missing has them"`
	RestoreArchived bool `json:"restore_archived,omitempty" doc:"restore the listed entities that are archived. Otherwise such a list is refused"`
	TakeFromOthers  bool `json:"take_from_others,omitempty" doc:"move listed entities that belong to another customer, or are elsewhere in the account. Otherwise such a list is refused"`
	DryRun          bool `json:"dry_run,omitempty" doc:"respond as the call would, and change nothing"`
}

// SyncEntity is one row of a Sync. An entity keeps what its row leaves out.
type SyncEntity struct {
	ID       string            `json:"id"`
	Type     string            `json:"type,omitempty" doc:"a new entity needs one"`
	Parent   string            `json:"parent,omitempty" doc:"default: the present parent, if that is in the list or the subtree, or else the entity of the path"`
	Name     *string           `json:"name,omitempty"`
	Metadata map[string]string `json:"metadata,omitempty" doc:"the keys to set; an empty value removes its key"`
}

// SyncChanges lists what a Sync has changed, by id. An entity may be in several lists.
type SyncChanges struct {
	Created  []string `json:"created" nullable:"false"`
	Updated  []string `json:"updated" nullable:"false" doc:"their name or metadata has changed"`
	Moved    []string `json:"moved" nullable:"false" doc:"they have another parent"`
	Restored []string `json:"restored" nullable:"false"`
	Archived []string `json:"archived" nullable:"false"`
	Missing  []string `json:"missing" nullable:"false" doc:"the list lacks them, and they stay because archive_missing is not set"`

	Plan string `json:"plan,omitempty" doc:"if the request has a plan: the plan that the customer has now. Absent after a cancellation"`

	Warnings []string `json:"warnings,omitempty" doc:"about a first plan, and the plans of archived entities that go on"`
}

// SyncEntities makes the tree below an entity equal to a list, all or none. It creates, renames and moves, and writes
// nothing if nothing differs. With Sync.Plan it is a customer's whole sign-up, and safe to repeat.
func (a *Admin) SyncEntities(ctx context.Context, account, under string, s Sync) (SyncChanges, error) {
	return write[SyncChanges](ctx, a, http.MethodPost, entityPath(account, under)+"/sync", repeatable, s)
}
