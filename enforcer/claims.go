package enforcer

import (
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
)

// After a crash, the replica lacks its unsynced tail until the leader sends it again. So journal
// and outbox may hold amounts of a budget that the replica does not know yet. Such an amount is
// kept as a claim on the slot to come. The slot starts with its claims, and an amount that ends
// before is taken off the claim.
type claim struct {
	held, pending, overdraft, ending int64
}

// claim adds to the claims on a budget that has no slot yet.
func (b *book) claim(key fsm.BudgetKey, c claim) {
	sh := b.shard(key)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.addClaim(key, c)
}

// claimed returns the budgets that have claims, and no slot yet.
func (b *book) claimed() (keys []fsm.BudgetKey) {
	for i := range b.shards {
		sh := &b.shards[i]
		sh.mu.Lock()
		keys = slices.AppendSeq(keys, maps.Keys(sh.claims))
		sh.mu.Unlock()
	}
	return keys
}

// addClaim: sh.mu is held.
func (sh *bookShard) addClaim(key fsm.BudgetKey, c claim) {
	was := sh.claims[key]
	c = claim{was.held + c.held, was.pending + c.pending, was.overdraft + c.overdraft, was.ending + c.ending}
	if c == (claim{}) {
		delete(sh.claims, key)
		return
	}
	if sh.claims == nil {
		sh.claims = make(map[fsm.BudgetKey]claim)
	}
	sh.claims[key] = c
}

// honour moves the claims on a budget into its new slot. sh.mu is held, and nobody else has the
// slot yet.
func (sh *bookShard) honour(s *slot) {
	c, ok := sh.claims[s.key]
	if !ok {
		return
	}
	delete(sh.claims, s.key)
	s.pending, s.overdraft, s.ending = c.pending, c.overdraft, max(0, c.ending)
	s.rebase(-c.held)
	s.debt = s.shortfall()
}

// findOr returns the slot of a budget. If there is none, it takes ended off the claims on it.
func (b *book) findOr(key fsm.BudgetKey, ended claim) *slot {
	sh := b.shard(key)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	s := sh.find(key)
	if _, claimed := sh.claims[key]; s == nil && claimed {
		sh.addClaim(key, claim{-ended.held, -ended.pending, -ended.overdraft, -ended.ending})
	}
	return s
}
