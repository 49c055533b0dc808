package ctl

import (
	"context"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

// warnOfReferences names the settings that have lost their effect by the move or the archiving of an entity. It skips
// what the caller cannot read.
func warnOfReferences(ctx context.Context, s *cli.Conn, account, entity string) {
	tree := apply.NewEntityTree(s, account)
	var lost []string
	for _, k := range apply.Kinds() {
		goesAlong := k.PutAll != nil || k.Place == "entity" // its entities, budgets, members and keys, which may be many
		setting := k.Declare()
		if k.List == nil || goesAlong || !setting.NamesEntities() {
			continue
		}
		all, _ := k.List(s, ctx, account)
		for _, x := range all {
			for _, r := range setting.References(change.ObjectOf(x)) {
				fault := tree.Fault(ctx, r)
				if fault != "" && slices.Contains(tree.Chain(ctx, r.ID), entity) {
					lost = append(lost, fmt.Sprintf("%s of %s %s (%s is %s)", r.Field, k.Noun, k.NameOf(account, x), r.ID, fault))
				}
			}
		}
	}
	if len(lost) > 0 && tree.Err == nil {
		fmt.Fprintf(s.Warnings, "warning: after this change, the following settings no longer have any effect, and are left out of exports: %s\n",
			cli.Visible(change.Some(slices.Compact(lost))))
	}
}
