package fsm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// This file is the specification of the lease and settlement rules, to be read from
// top to bottom: what there is, what a budget is before anything has happened to it,
// what one node's message does, what a change of terms does, what happens to nodes.
// Maps, no store, no encoding, no cache: everything is found by looking at all of it.
//
// A command of this file is obeyed by every replica at its place in the log. The
// promises that it has to keep are in machine_model_invariants_test.go and are checked after
// every command; machine_property_test.go draws the commands and holds a Machine to the
// model. Package fsm/spec explores the lease protocol together with what nodes do.

// model is the replicated state.
type model struct {
	now         int64 // of the log: it moves with the commands
	shares      int64 // S: a birth slice is limit/2S
	staleness   int64 // how long a node may act on what it knew before
	slack       int64 // how far clocks may differ; 0: nobody reckons with it, nor with a lease that outlives its assignment's being hard
	nodes       map[lease.NodeNum]*modelNode
	assignments map[uint64]*modelAssignment
	budgets     map[lease.BudgetKey]*modelBudget // those that a command has touched
	events      map[string]bool                  // ids that were settled
	released    map[modelRelease]bool            // releases that were applied
	version4    bool                             // reservations may be rows, and a budget that runs low is tight instead of having a holder
	rows        map[string]*modelRow             // see machine_model_rows_test.go
	ended       map[string]int64                 // when a reservation last ended
	did         map[lease.BudgetKey]*deed        // by the command under way; see machine_model_invariants_test.go
}

// modelNode is a member, or was one until removed (0: it is one).
type modelNode struct {
	name              string
	admitted, removed int64
	boot              uint64 // its boot
	dead              bool   // the leader does not hear it; it keeps what it has
	drained           bool   // it has stopped in order
}

// live nodes are granted slices and can be holders.
func (n *modelNode) live() bool { return n.removed == 0 && !n.dead && !n.drained }

// modelAssignment gives out a limit in every period of its cadence.
type modelAssignment struct {
	cadence   schema.Cadence
	limit     int64
	hard      bool  // handed out as leases; soft ones only count
	birthFrom int64 // periods that start after it are born with slices
	raises    []modelRaise
	created   int64 // a period that begins later carries over what the one before has left
	most      int64 // of that; 0: nothing is carried
	debt      bool  // and what was used beyond the limit is taken off
}

// carried is what a period passes on to the next, which begins at start. Unused periods pass on what
// they got, too.
func (m *model) carried(num uint64, start int64, back int) int64 {
	a := m.assignments[num]
	if start <= a.created || back == 0 {
		return 0
	}
	before, _ := period.Newest().Period(a.cadence, start-1)
	var left int64
	b := m.budgets[lease.BudgetKey{Assignment: num, Start: before}]
	switch {
	case b == nil:
		left = a.limit + m.carried(num, before, back-1)
	case b.open:
		left = a.limit + m.carried(num, before, back-1) - b.used
	case b.used > b.limit:
		left = min(0, max(b.limit, b.allowed)-b.used)
	default: // what is raised is not passed on
		left = max(0, min(b.limit, b.limit-b.raised)-b.used)
	}
	if left < 0 && !a.debt {
		return 0
	}
	return min(left, a.most)
}

// fix decides what is carried into a budget, once its period has begun by the log. Before that, it
// gives out what it has for sure.
func (m *model) fix(k lease.BudgetKey, b *modelBudget) {
	if a := m.assignments[k.Assignment]; b.open && k.Start <= m.now {
		b.open, b.carried = false, m.carried(k.Assignment, k.Start, maxCarryBack)
		b.limit = max(0, a.limit+b.raised+b.carried)
		if b.hard && b.free() < 0 && !b.tight() {
			m.consolidate(b, m.leader(1))
		}
	}
}

// modelRaise is on top of the limit in every period that begins before its end, while it is there.
type modelRaise struct {
	id            string
	amount, until int64
}

// raised is what the raises add in a period. Nobody's clock matters, only where the period begins.
func (a *modelAssignment) raised(start int64) (sum int64) {
	for _, g := range a.raises {
		if start < g.until {
			sum += g.amount
		}
	}
	return sum
}

// modelRelease names a release for ever.
type modelRelease struct {
	node      lease.NodeNum
	boot, seq uint64
}

// modelBudget is one period of one assignment.
type modelBudget struct {
	limit   int64 // with what is raised, and never below 0
	raised  int64
	carried int64
	allowed int64 // used within the limit before a raise began or ended
	open    bool  // what is carried into it is still to be decided
	hard    bool
	used    int64                   // what was settled
	avg     int64                   // running mean of line sizes
	lease   map[lease.NodeNum]int64 // what each node may give out
	held    int64                   // by rows
	tightAt int64                   // when it was last short of room; 0: it is not tight
	holder  lease.NodeNum           // before Version4, the one node that has the rest and can prove a refusal; 0: nobody
	gen     uint32                  // counts changes of holder
	acks    map[lease.NodeNum]bool  // nodes that gave up what they had in this gen

	highest int64          // used has been this high; see machine_model_alerts_test.go
	told    map[int64]bool // limits at which people heard that it is exhausted
	paced   bool           // they heard of its pace
}

func newModel(now int64) *model {
	return &model{
		now: now, shares: schema.DefaultShares, staleness: schema.DefaultMaxStaleness.Milliseconds(), slack: schema.ClockSlackMS,
		nodes: map[lease.NodeNum]*modelNode{}, assignments: map[uint64]*modelAssignment{},
		budgets: map[lease.BudgetKey]*modelBudget{}, events: map[string]bool{}, released: map[modelRelease]bool{},
		did: map[lease.BudgetKey]*deed{}, rows: map[string]*modelRow{}, ended: map[string]int64{},
	}
}

// free is what belongs to nobody. It is below 0 after a cut of the limit or an overdraft.
func (b *modelBudget) free() int64 {
	free := b.limit - b.used - b.held
	for _, l := range b.lease {
		free -= l
	}
	return free
}

func (b *modelBudget) tight() bool { return b.tightAt != 0 || b.holder != 0 }

// leader is the proposer, or the first live node if the proposer is not live.
func (m *model) leader(proposer lease.NodeNum) lease.NodeNum {
	if n := m.nodes[proposer]; n != nil && n.live() {
		return proposer
	}
	for _, num := range slices.Sorted(maps.Keys(m.nodes)) {
		if m.nodes[num].live() {
			return num
		}
	}
	return 0
}

// look returns a budget: as a command left it, or as it is born. Every node that was
// a member before the period began has a slice without asking; a node that was removed
// may not know yet, so its slices of periods about to begin stay its own.
func (m *model) look(k lease.BudgetKey) *modelBudget {
	if b := m.budgets[k]; b != nil {
		return b
	}
	a := m.assignments[k.Assignment]
	raised := a.raised(k.Start)
	b := &modelBudget{limit: max(0, a.limit+raised), raised: raised, hard: a.hard, lease: map[lease.NodeNum]int64{}, acks: map[lease.NodeNum]bool{}}
	if b.open = (a.most > 0 || a.debt) && k.Start > a.created; b.open && a.debt {
		b.limit = 0
	}
	for num, n := range m.nodes {
		born := n.admitted < k.Start && (n.removed == 0 || k.Start <= n.removed+m.staleness) && !n.drained
		if born && a.hard && k.Start > a.birthFrom {
			b.lease[num] = b.limit / (2 * m.shares)
		}
	}
	return b
}

// touch makes a budget what it is born as, for good; nil if its assignment is gone.
func (m *model) touch(k lease.BudgetKey) *modelBudget {
	if m.assignments[k.Assignment] == nil {
		return nil
	}
	b := m.look(k)
	m.budgets[k] = b
	m.fix(k, b)
	return b
}

// leased is touch for what concerns leases only: nil where none are handed out.
func (m *model) leased(k lease.BudgetKey) *modelBudget {
	if a := m.assignments[k.Assignment]; a == nil || !a.hard && (m.slack == 0 || m.budgets[k] == nil) {
		return nil
	}
	if b := m.touch(k); b.hard {
		return b
	}
	return nil
}

// settle charges a line, once for an event id. What was set aside for it comes out of
// the lease it was set aside on; what was not is an overdraft, and while used and
// leases exceed the limit everybody holds the excess back, so the budget becomes tight.
// A row takes the place of the lease.
func (m *model) settle(id, reservation string, l lease.Charge, leader lease.NodeNum) {
	var row *modelRow
	if reservation != "" && (m.version4 || !m.events[id]) {
		row = m.end(reservation)
	}
	if m.events[id] {
		return
	}
	m.events[id] = true
	b := m.touch(l.Budget)
	if b == nil {
		return
	}
	b.used += l.Amount
	m.deed(l.Budget).charged += l.Amount
	if !b.hard {
		return
	}
	taken := min(l.Drawn, b.lease[l.On])
	aside := taken
	if row != nil {
		taken, aside = 0, min(l.Amount, row.holds[l.Budget])
	}
	b.lease[l.On] -= taken
	m.deed(l.Budget).overdrawn += l.Amount - aside
	m.deed(l.Budget).gone[l.On] += taken
	switch {
	case l.Amount == 0:
	case b.avg == 0:
		b.avg = l.Amount
	default:
		b.avg = max(1, b.avg+(l.Amount-b.avg)/16)
	}
	if b.free() < 0 && !b.tight() {
		m.consolidate(b, leader)
	}
}

// release takes back what node n gives, once for a sequence number and only in its
// present boot: one from before a crash would take what the new boot gives out.
// "Final" says that n has nothing left to give up in this generation.
func (m *model) release(n lease.NodeNum, boot uint64, r schema.Release) {
	id := modelRelease{n, boot, r.Seq}
	if boot != m.nodes[n].boot || m.released[id] {
		return
	}
	m.released[id] = true
	if row := m.rows[r.Ends]; m.version4 && r.Ends != "" && (row == nil || row.node == n) {
		m.end(r.Ends)
	}
	b := m.leased(r.Budget)
	if b == nil {
		return
	}
	given := min(r.Amount, b.lease[n])
	b.lease[n] -= given
	m.deed(r.Budget).gone[n] += given
	if r.Final && r.Gen == b.gen && b.holder != 0 {
		b.acks[n] = true
	}
}

// ask grants from what is free, and never more. A budget that cannot meet an ask, or has
// little left, becomes tight and grants nothing, until it has rested and twice the
// threshold is free. Before Version4 its holder gets generously.
func (m *model) ask(n lease.NodeNum, boot uint64, a schema.Ask, leader lease.NodeNum) Grant {
	refused := Grant{Budget: a.Budget}
	if node := m.nodes[n]; boot != node.boot || !node.live() {
		return refused
	}
	b := m.leased(a.Budget)
	if b == nil {
		return refused
	}
	free := b.free()
	var g int64
	if m.version4 && b.tight() && free >= max(1, a.NeedMin, 2*m.threshold(b)) && m.now >= b.tightAt+500 {
		b.tightAt, b.holder, b.gen, b.acks = 0, 0, 0, map[lease.NodeNum]bool{}
	}
	switch {
	case b.holder == n && !m.version4:
		g = max(a.NeedSum, free/2, 4*b.avg)
	case !b.tight():
		g = max(a.NeedSum, min(max(a.Want, (b.limit-b.used-b.held)/(16*m.shares)), max(8*b.avg, free/(2*m.shares))))
	}
	g = max(0, min(g, free))
	short := g < a.NeedMin
	if short {
		g = 0
	}
	b.lease[n] += g
	if !b.tight() && (short || b.limit-b.used < m.threshold(b)) {
		m.consolidate(b, leader)
	}
	return Grant{Budget: a.Budget, Amount: g, Short: short}
}

// consolidate makes a budget tight. Before Version4, h becomes its holder, and
// nodes that cannot have anything to give up count as
// having said so: the dead, whose leases are in doubt anyway, and those without a lease.
func (m *model) consolidate(b *modelBudget, h lease.NodeNum) {
	if m.version4 {
		b.tightAt, b.holder, b.gen, b.acks = m.now, 0, 0, map[lease.NodeNum]bool{}
		return
	}
	if h == 0 {
		return
	}
	b.holder = h
	b.gen++
	b.acks = map[lease.NodeNum]bool{h: true}
	for num, n := range m.nodes {
		if n.removed == 0 && (n.dead || !n.drained && b.lease[num] == 0) {
			b.acks[num] = true
		}
	}
	b.lease[h] += max(0, min(b.free(), max(b.free()/2, 4*b.avg)))
}

// threshold is what must be left at least for a budget to do without a holder.
func (m *model) threshold(b *modelBudget) int64 { return max(b.limit/128, 2*m.shares*b.avg) }

// exit ends a consolidation: asked by the holder, with twice the threshold left, so
// that entering and leaving cannot alternate.
func (m *model) exit(n lease.NodeNum, boot uint64, x schema.Exit) {
	if boot != m.nodes[n].boot {
		return
	}
	b := m.leased(x.Budget)
	if b != nil && b.holder == n && b.gen == x.Gen && b.limit-b.used >= 2*m.threshold(b) {
		b.holder, b.acks = 0, map[lease.NodeNum]bool{}
		b.gen++
	}
}

// create makes an assignment. Its present period has begun already, so what live nodes
// are born with is given to them here.
func (m *model) create(num uint64, c schema.Cadence, limit int64) {
	m.assignments[num] = &modelAssignment{cadence: c, limit: limit, hard: true, birthFrom: m.now, created: m.now}
	start, _ := period.Newest().Period(c, m.now)
	b := m.touch(lease.BudgetKey{Assignment: num, Start: start})
	for n, node := range m.nodes {
		if node.live() {
			b.lease[n] = limit / (2 * m.shares)
		}
	}
}

// setTerms changes limit and enforcement. Nodes may already give out what they were
// born with in the periods that begin soon, so those are made durable first. A soft
// budget has no leases; one that becomes hard starts without any.
func (m *model) setTerms(num uint64, limit int64, hard bool, leader lease.NodeNum) {
	a := m.assignments[num]
	if a.limit == limit && a.hard == hard {
		return
	}
	m.touchAhead(num)
	if hard && !a.hard {
		a.birthFrom = m.now + m.staleness
	}
	a.limit, a.hard = limit, hard
	m.adopt(num, m.now-m.slack, leader)
}

// touchAhead makes durable what nodes may already give out of an assignment.
func (m *model) touchAhead(num uint64) {
	a := m.assignments[num]
	for at := max(0, m.now-m.slack); at <= m.now+m.staleness; {
		start, end := period.Newest().Period(a.cadence, at)
		m.touch(lease.BudgetKey{Assignment: num, Start: start})
		at = end
	}
}

// raise adds a raise, or ends one that is there: both are changes of the limit. The end leaves the
// periods alone that have ended by then.
func (m *model) raise(num uint64, g modelRaise, leader lease.NodeNum) {
	m.touchAhead(num)
	a := m.assignments[num]
	a.raises = append(a.raises, g)
	m.raiseBy(num, g, g.amount, m.now-m.slack)
	m.adopt(num, m.now-m.slack, leader)
}

func (m *model) endRaise(num uint64, id string, at int64, leader lease.NodeNum) {
	m.touchAhead(num)
	a, over := m.assignments[num], max(at, m.now-m.slack)
	a.raises = slices.DeleteFunc(a.raises, func(g modelRaise) bool {
		if g.id == id {
			m.raiseBy(num, g, -g.amount, over)
		}
		return g.id == id
	})
	m.adopt(num, over, leader)
}

// raiseBy changes what is raised in the periods in which a raise counts and that end after over. A
// period that is over keeps the raises that ended with it.
func (m *model) raiseBy(num uint64, g modelRaise, amount, over int64) {
	for k, b := range m.budgets {
		if _, end := period.Newest().Period(m.assignments[num].cadence, k.Start); k.Assignment == num && end > over {
			b.allowed = max(b.allowed, min(b.used, b.limit))
			if k.Start < g.until {
				b.raised += amount
			}
		}
	}
}

// elapse is the log's time: raises whose end has come are over, the earliest first.
func (m *model) elapse(now int64, leader lease.NodeNum) {
	m.now = now
	for num, a := range m.assignments {
		due := slices.DeleteFunc(slices.Clone(a.raises), func(g modelRaise) bool { return g.until > now })
		slices.SortFunc(due, func(a, b modelRaise) int { return cmp.Or(cmp.Compare(a.until, b.until), cmp.Compare(a.id, b.id)) })
		for _, g := range due {
			m.endRaise(num, g.id, g.until, leader)
		}
	}
}

// adopt gives the present terms to every budget of an assignment whose period ends after over.
func (m *model) adopt(num uint64, over int64, leader lease.NodeNum) {
	a := m.assignments[num]
	for k, b := range m.budgets {
		if _, end := period.Newest().Period(a.cadence, k.Start); k.Assignment != num || end <= over {
			continue
		}
		b.limit, b.hard = max(0, a.limit+b.raised+b.carried), a.hard
		if b.open && a.debt {
			b.limit = 0
		}
		if !b.hard {
			m.disband(b)
		} else if b.free() < 0 && !b.tight() {
			m.consolidate(b, leader)
		}
	}
}

// disband ends all leases. The generation goes on, so that a final release of before
// is not taken for one of the next holder's time.
func (m *model) disband(b *modelBudget) {
	if b.holder != 0 {
		b.gen++
	}
	b.lease, b.tightAt, b.holder, b.acks = map[lease.NodeNum]int64{}, 0, 0, map[lease.NodeNum]bool{}
}

// removeAssignment takes an assignment away with all its budgets.
func (m *model) removeAssignment(num uint64) {
	delete(m.assignments, num)
	for k := range m.budgets {
		if k.Assignment == num {
			delete(m.budgets, k)
		}
	}
}

// Moving and archiving entities changes no budget: an event names the budgets it
// charges, as its node found them when it was accepted. There is nothing to write here.

// passOn makes the leader the holder of what n was the holder of. Nobody takes n's lease.
func (m *model) passOn(n, proposer lease.NodeNum) {
	for k, b := range m.budgets {
		if b.holder == n && m.matters(k) && m.leader(proposer) != 0 {
			m.consolidate(b, m.leader(proposer))
		}
	}
}

// matters reports whether node commands still look at the budget.
func (m *model) matters(k lease.BudgetKey) bool {
	_, end := period.Newest().Period(m.assignments[k.Assignment].cadence, k.Start)
	return end > m.now-budgetKeep
}

// dead: the leader has not heard n for a second.
func (m *model) dead(n, proposer lease.NodeNum) {
	m.nodes[n].dead = true
	m.passOn(n, proposer)
}

// remove ends a membership. What the node has stays in doubt until it is forfeited.
func (m *model) remove(n, proposer lease.NodeNum) {
	m.nodes[n].removed = m.now
	m.passOn(n, proposer)
}

// boot begins a boot: what earlier ones released, asked or ended is void.
func (m *model) boot(n lease.NodeNum, boot uint64) {
	node := m.nodes[n]
	if boot <= node.boot {
		return
	}
	node.boot = boot
	if node.drained {
		node.drained, node.admitted = false, m.now
	}
}

// recover brings a dead node back with its leases. Where it has one, it counts as not
// having given it up.
func (m *model) recover(n lease.NodeNum, boot uint64) {
	node := m.nodes[n]
	if boot != node.boot || !node.dead {
		return
	}
	node.dead = false
	for k, b := range m.budgets {
		if b.holder != 0 && b.holder != n && b.lease[n] > 0 && m.matters(k) {
			delete(b.acks, n)
		}
	}
}

// drain is an orderly stop: n keeps what its live reservations hold, and is born with
// nothing until it boots again.
func (m *model) drain(n lease.NodeNum, boot uint64, keep map[lease.BudgetKey]int64, proposer lease.NodeNum) {
	if boot != m.nodes[n].boot {
		return
	}
	for k := range keep {
		m.leased(k)
	}
	m.nodes[n].drained = true
	for k, b := range m.budgets {
		if given := b.lease[n] - keep[k]; m.matters(k) && given > 0 {
			b.lease[n] -= given
			m.deed(k).gone[n] += given
		}
	}
	m.passOn(n, proposer)
}

// forfeit is an operator's word that the lost nodes of a name do not come back: what
// they have in periods that have not ended counts as spent, or is free.
func (m *model) forfeit(name string, charge bool) {
	m.forfeitRows(name, charge)
	for num, n := range m.nodes {
		if n.name != name || n.removed == 0 && !n.dead {
			continue
		}
		for a, as := range m.assignments {
			start, _ := period.Newest().Period(as.cadence, m.now)
			if k := (lease.BudgetKey{Assignment: a, Start: start}); m.budgets[k] == nil && m.look(k).lease[num] > 0 { // a stored one stays open
				m.touch(k)
			}
		}
		for k, b := range m.budgets {
			if _, end := period.Newest().Period(m.assignments[k.Assignment].cadence, k.Start); end <= m.now {
				continue
			}
			m.deed(k).gone[num] += b.lease[num]
			if charge {
				b.used += b.lease[num]
				m.deed(k).charged += b.lease[num]
			}
			b.lease[num] = 0
		}
	}
}

// budget returns b in the state machine's form.
func (b *modelBudget) budget(k lease.BudgetKey) lease.Budget {
	out := lease.Budget{
		Key: k, Limit: b.limit, Raised: b.raised, Carried: b.carried, Allowed: b.allowed, Open: b.open, Leased: b.hard, Used: b.used, Avg: b.avg, Held: b.held,
		TightAt: b.tightAt, Holder: b.holder, Gen: b.gen,
	}
	for _, n := range slices.Sorted(maps.Keys(b.lease)) {
		if b.lease[n] != 0 {
			out.Leases = append(out.Leases, lease.Lease{Node: n, Amount: b.lease[n]})
		}
	}
	for _, n := range slices.Sorted(maps.Keys(b.acks)) {
		if b.acks[n] {
			out.Acks = append(out.Acks, n)
		}
	}
	return out
}
