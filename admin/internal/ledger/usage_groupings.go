package ledger

import (
	"cmp"
	"context"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

type groupingsInput struct {
	Account string `path:"account"`
	Entity  string `query:"entity" doc:"for the usage of this entity"`
	Member  string `query:"member" address:"member" doc:"for the usage of this member"`
}

func (h *Handlers) groupingChoices(ctx context.Context, in *groupingsInput) (*api.Response[client.Choices], error) {
	subjects, err := h.subjectsInUse(ctx, in)
	if err != nil {
		return nil, err
	}
	all := groupings(ledger.ByModel, byTool)
	if in.Member == "" {
		levels, err := h.levelsInUse(in.Account, cmp.Or(in.Entity, in.Account))
		if err != nil {
			return nil, err
		}
		all = append(all, levels...)
		all = append(all, groupings(ledger.ByKey, ledger.ByMember, ledger.BySpender)...)
		if !api.Caller(ctx).Screen().HidesCosts() {
			all = append(all, groupings(ledger.ByProvider)...)
		}
	}
	for _, name := range subjects {
		all = append(all, client.Grouping{By: "subject:" + name})
	}
	if in.Member == "" && in.Entity == "" {
		all = append(all, groupings(ledger.ByEntityType)...)
	}
	return &api.Response[client.Choices]{Index: h.Applied(), Body: client.Choices{Groupings: all}}, nil
}

func groupings(dimensions ...schema.Dimension) (all []client.Grouping) {
	for _, by := range dimensions {
		all = append(all, client.Grouping{By: string(by)})
	}
	return all
}

func (h *Handlers) subjectsInUse(ctx context.Context, in *groupingsInput) ([]string, error) {
	if in.Member != "" {
		return h.subjectNamesOf(ctx, in.Account, ledger.Filter{Entity: in.Entity, Member: in.Member})
	}
	used, err := h.getUsageSubjects(ctx, &usageSubjectsInput{in.Account, in.Entity})
	if err != nil {
		return nil, err
	}
	return used.Body.Names, nil
}

// levelsInUse returns a grouping for each type of which there is an entity at or below one.
func (h *Handlers) levelsInUse(account, top string) (levels []client.Grouping, err error) {
	types, _, err := h.Machine().ListEntityTypes("", api.PageMax)
	for _, t := range types {
		if t.ID == schema.TypeAccount || t.ID == schema.TypeKey {
			continue
		}
		h.Machine().EachEntity(fsm.EntityQuery{Account: account, Part: fsm.Subtrees{top}, Type: t.ID}, func(*fsm.View, *schema.Entity) bool {
			levels = append(levels, client.Grouping{By: string(ledger.ByEntity), EntityType: t.ID})
			return false
		})
	}
	return levels, err
}
