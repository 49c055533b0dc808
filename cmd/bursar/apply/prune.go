package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// exitDrift is the exit status with --exit-code when the cluster differs from the file.
const exitDrift cli.ExitStatus = 4

// pruneFlag is the value of --prune, which takes an optional comma-separated list of resource types.
type pruneFlag struct {
	on    bool
	kinds []string
}

// IsBool implements kong.BoolMapperValue. It returns true so that --prune may be given without a value.
func (*pruneFlag) IsBool() bool { return true }

// Decode implements kong.MapperValue.
func (p *pruneFlag) Decode(ctx *kong.DecodeContext) error {
	p.on = true
	next := ctx.Scan.Peek()
	if next.IsEOL() || !next.IsValue() {
		return nil
	}
	var allowed, further []string
	for _, k := range Kinds() {
		if k.remove != nil {
			allowed = append(allowed, k.plural())
		}
		if k.remove != nil && k.Place == "" {
			further = append(further, k.plural())
		}
	}
	for name := range strings.SplitSeq(ctx.Scan.Pop().String(), ",") {
		plural := (&kind{key: strings.ReplaceAll(name, "-", "_")}).plural()
		if !slices.Contains(allowed, plural) {
			return message.New("%q cannot be pruned. Choose from: %s.", name, strings.Join(further, ", "))
		}
		p.kinds = append(p.kinds, plural)
	}
	return nil
}

// pruning is the state of one run of apply --prune. A nil *pruning means that --prune was not given.
//
// Nothing is removed before the whole file is written, and no object is removed that the user was not shown.
type pruning struct {
	confirmed map[string]bool         // confirmed holds the approved removals, by unlisted.identity.
	written   map[string]bool         // written holds the type and ID of each object that a bulk write returned.
	unbinds   map[string]func() error // unbinds holds the postponed removals of bindings, by account and policy.
}

func (u unlisted) identity() string { return u.Account + " " + u.Kind + " " + u.ID }

// noteWritten protects a written object from pruning, even if the cluster spells its name differently from the file.
func (p *pruning) noteWritten(k *kind, id string) {
	if p != nil {
		p.written[k.key+" "+id] = true
	}
}

// prune shows the objects to be removed, asks for confirmation, applies the file, and then removes those objects.
func (c *Command) prune(ctx context.Context, k *kong.Context, s *cli.Conn, file *configuration, doc *yaml.Node) error {
	others, err := c.others(ctx, s, file)
	if err != nil {
		return message.New("%w\nNothing was applied.", err)
	}
	p := &pruning{confirmed: map[string]bool{}, written: map[string]bool{}, unbinds: map[string]func() error{}}
	removals, _ := splitOthers(others)
	for _, u := range removals {
		p.confirmed[u.identity()] = true
	}
	printRemovals(k.Stderr, k.Stderr, removals)
	c.rehearse(ctx, s, doc, removals)
	question := fmt.Sprintf("Apply the file, and remove the items listed above (%d in total)?", len(removals))
	if err := cli.Confirm(k, c.Yes || len(removals) == 0, question); err != nil {
		return err
	}

	if len(removals) > 0 { // The cached lists may have gone stale while the prompt waited.
		s.Lists.Forget()
	}

	done := &applied{pruning: p}
	if err := file.apply(ctx, s, done); err != nil {
		return done.report(s, message.New("%w\nNothing was pruned.", err))
	}
	for _, unbind := range p.unbinds {
		if err := unbind(); err != nil {
			return done.report(s, err)
		}
	}
	// Search again, because a budget may have received credits while the prompt waited.
	if others, err = c.others(ctx, s, file); err != nil {
		return done.report(s, err)
	}
	var due, left []unlisted
	for _, u := range others {
		switch {
		case p.written[u.kind.key+" "+u.ID]:
		case u.Kept == "" && p.confirmed[u.identity()]:
			due = append(due, u)
		default:
			left = append(left, u)
		}
	}
	done.Others = groupOthers(left)
	err = removeAll(ctx, s, due, done)
	return done.report(s, errors.Join(err, file.restoreExemptions(ctx, s, done.Removed)))
}

// restoreExemptions writes the file's unlimited budgets again in each account that has lost a limit. Deleting a limit
// ends the exemption from a default that it stood in for, but an exemption that the file lists must stay.
func (f *configuration) restoreExemptions(ctx context.Context, s *cli.Conn, removed []unlisted) error {
	for _, account := range f.Accounts {
		isLimitOfAccount := func(u unlisted) bool {
			return u.Account == account.ID && u.kind.key == "assignments" && !u.isUnlimited
		}
		if !slices.ContainsFunc(removed, isLimitOfAccount) {
			continue
		}
		var unlimited []client.Assignment
		for i, budget := range account.Assignments {
			if budget.Limit == nil && f.marks[&account.Assignments[i]] != createOnly {
				budget.Entity = cmp.Or(budget.Entity, account.ID)
				unlimited = append(unlimited, budget)
			}
		}
		for batch := range slices.Chunk(unlimited, MaxBulk) {
			s.Lists.Forget()
			if _, err := PutBudgets(s, ctx, account.ID, batch); err != nil {
				return fmt.Errorf("budgets: %w", err)
			}
		}
	}
	return nil
}

// splitOthers divides unlisted objects into those that --prune removes and those that --prune keeps.
func splitOthers(all []unlisted) (removed, kept []unlisted) {
	for _, u := range all {
		if u.Kept == "" {
			removed = append(removed, u)
		} else {
			kept = append(kept, u)
		}
	}
	return removed, kept
}

func printRemovals(w, warnings io.Writer, all []unlisted) {
	for _, u := range all {
		fmt.Fprintf(w, "- %s %s in %s\n", change.Singular(change.Noun(u.Kind)), cli.Visible(u.Name),
			cmp.Or(u.Account, "the cluster"))
		if u.Disabled {
			const format = "warning: key %s was last used at %s and may still be needed, so --prune only disables and renames it. To revoke it, run: %s\n"
			fmt.Fprintf(warnings, format, cli.Visible(u.Name), cli.FormatTime(u.key.LastUsedAt),
				input.Command("key revoke %s %s", u.Account, u.ID))
		}
	}
}

// inRemovalOrder sorts objects for removal: keys before the budgets that limit them, and a budget that is allocated
// from another budget before that other budget. Unlimited budgets go before limits, whose removal would end them.
func inRemovalOrder(all []unlisted) (ordered []unlisted) {
	for _, k := range slices.Backward(Kinds()) {
		due := slices.DeleteFunc(slices.Clone(all), func(u unlisted) bool { return u.kind.key != k.key })
		unlimited := slices.DeleteFunc(slices.Clone(due), func(u unlisted) bool { return !u.isUnlimited })
		due = append(unlimited, slices.DeleteFunc(due, func(u unlisted) bool { return u.isUnlimited })...)
		sorting.StablyBy(due, func(a, b unlisted) int { return cmp.Compare(b.depth, a.depth) })
		ordered = append(ordered, due...)
	}
	return ordered
}

// removeAll removes objects in order. It stops at the first failure, so that no remaining key loses a limit.
func removeAll(ctx context.Context, s *cli.Conn, all []unlisted, done *applied) (err error) {
	for _, u := range inRemovalOrder(all) {
		if u.Disabled {
			err = retireKey(ctx, s, u.Account, u.key)
		} else {
			err = u.kind.remove(s, ctx, u.Account, u.ID)
		}
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return fmt.Errorf("removing %s %s: %w", u.kind.Noun, u.Name, err)
		}
		done.Removed = append(done.Removed, u)
	}
	return nil
}

// removal returns the API request that would remove the object, so that the cluster can preview the removal.
func (u unlisted) removal() client.Write {
	switch {
	case u.kind.key == "bindings":
		return unbinding(u.Account, u.ID)
	case u.Disabled:
		return client.Write{Method: http.MethodPost, Path: cli.AccountPath(u.Account, u.kind.route, u.ID, "disable")}
	case u.Account == "":
		return client.Write{Method: http.MethodDelete, Path: "/v1/" + u.kind.route + "/" + url.PathEscape(u.ID)}
	}
	return client.Write{Method: http.MethodDelete, Path: cli.AccountPath(u.Account, u.kind.route, u.ID)}
}

// recentCall is how long after its last call a key still counts as in use. It is long enough for a monthly job's key.
const recentCall = 35 * 24 * time.Hour

// retireKey renames and disables a key, which can be undone. A file that lists the old name again gets a new key.
func retireKey(ctx context.Context, s *cli.Conn, account string, k *client.Key) error {
	const suffix = " (pruned)"
	name := strings.TrimSuffix(k.Name, suffix)
	name = strings.ToValidUTF8(name[:min(len(name), schema.MaxNameBytes-len(suffix))], "")
	_, err := s.Edit(ctx, client.Write{
		Method: http.MethodPut, Path: cli.AccountPath(account, "keys", k.ID),
		Only: []string{"name"},
		Body: change.Encode(change.Object{"name": name + suffix}),
	})
	if err == nil {
		_, err = s.DisableKey(ctx, account, k.ID)
	}
	return err
}

// unbinding returns the request that detaches a policy from one entity, given as "POLICY ENTITY". The request leaves
// the policy's other bindings alone, so it undoes no concurrent write.
func unbinding(account, binding string) client.Write {
	policy, entity, _ := strings.Cut(binding, " ")
	return client.Write{
		Method: http.MethodPut, Path: cli.AccountPath(account, "policies", policy, "bindings"),
		From: change.Encode(change.Object{"entities": []string{entity}}),
		Body: change.Encode(change.Object{"entities": []string{}}),
	}
}

func unbind(s *cli.Conn, ctx context.Context, account, binding string) error {
	_, err := s.Edit(ctx, unbinding(account, binding))
	return err
}
