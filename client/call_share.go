package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// Concurrent callers share a request. The rule: a shared request is a first try that never waits for a budget, and
// whoever gets no result from it goes on alone. A caller with few others beside it never waits, and starts no timer.

const (
	maxSharedItems = 100 // the API's limit for checks
	maxSharedBytes = 64 << 10
	// maxShareWait is how long a list waits for a response, so that slow requests hold nobody up.
	maxShareWait = 2 * time.Millisecond
	// askOldNodeAgain is how long an endpoint gets no lists of checks after it has refused their form.
	askOldNodeAgain = time.Minute
)

// sharedKind makes the request for a list of checks or of commits.
type sharedKind interface {
	// listRequest returns a request whose read sets each member's result. It leaves nil where the node gives none.
	listRequest(members []*member) *request
}

// sharing says how a request's first try may be shared. The zero value says that it may not.
type sharing struct {
	kind sharedKind
	// item is the encoded check or event.
	item []byte
	// timeout bounds the shared try.
	timeout time.Duration
}

// listKey is what the members of a list have in common.
type listKey struct {
	token string
	// origin is the node that has made the members' reservations, so a list is forwarded once or not at all.
	origin  string
	timeout time.Duration
}

// member is one caller in a list. The caller reads result only after the list is done.
type member struct {
	item    []byte
	checkID string
	result  *answer
}

// sharedList is one shared request.
//
// Invariant: members changes only while the list is in sharer.waiting, and the fields below done are set before done is closed.
type sharedList struct {
	key     listKey
	kind    sharedKind
	members []*member
	bytes   int
	timer   *time.Timer

	done chan struct{}
	// failure is the first try of every member. If it is nil, a member without a result goes on alone.
	failure *failure
	// excused is the time that the list has waited in this process, and not for a silent node.
	excused time.Duration
}

// sharer gathers the first tries of one lane into lists. The zero value is ready.
type sharer struct {
	mu sync.Mutex
	// underWay counts lists and lone first tries. Requests that go on alone may wait for a budget, and are left out.
	underWay int
	waiting  []*sharedList // the oldest first; one for each key
	offUntil time.Time
}

// mayShare reports whether the first try of r may wait for a list. That try may take as long as any other member's.
func (c *caller) mayShare(r *request, deadline time.Time) bool {
	isShareable := c.shares && r.share.kind != nil && len(r.share.item) <= maxSharedBytes
	return isShareable && time.Until(deadline) > r.share.timeout-r.share.timeout/10
}

// tryShared is try for a first try that may be shared.
func (c *caller) tryShared(ctx context.Context, deadline *time.Time, e *endpoint, r *request) *failure {
	lane := e.laneOf(r)
	list, me := c.join(e, lane, r)
	if list == nil {
		defer c.endShared(e, lane)
		return c.try(ctx, deadline, e, r)
	}
	start := time.Now()
	lane.count(1)
	select {
	case <-list.done:
		lane.count(-1)
	case <-ctx.Done():
		defer lane.count(-1)
		left := &failure{err: ctx.Err(), unsent: lane.sharer.drop(list, me)}
		return c.unanswered(ctx, e, r, start, *deadline, left)
	}
	switch {
	case list.failure != nil:
		r.excuse(deadline, list.excused)
		c.pool.abandoned(e) // the list has blamed the node
		return list.failure
	case me.result != nil && c.accept(r, me.result) == nil:
		c.pool.abandoned(e)
		return nil
	}
	r.excuse(deadline, time.Since(start))
	return c.try(ctx, deadline, e, r)
}

// excuse moves the deadline of r, so that time in the lane never fails open.
func (r *request) excuse(deadline *time.Time, waited time.Duration) {
	if !r.bounded {
		*deadline = deadline.Add(waited)
	}
}

// join adds r to a list. It returns nil if r is to be sent at once, and the caller must then call endShared.
func (c *caller) join(e *endpoint, lane *lane, r *request) (*sharedList, *member) {
	s := &lane.sharer
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.underWay < maxUncrowded || time.Now().Before(s.offUntil) {
		s.underWay++
		return nil, nil
	}
	key := listKey{token: r.token, origin: originOf(r.reservation), timeout: r.share.timeout}
	var list *sharedList
	if i := slices.IndexFunc(s.waiting, func(l *sharedList) bool { return l.key == key }); i >= 0 {
		list = s.waiting[i]
	}
	if list != nil && list.bytes+len(r.share.item) > maxSharedBytes {
		c.dispatch(e, lane, list)
		list = nil
	}
	if list == nil {
		list = c.beginList(e, lane, key, r.share.kind)
	}
	me := &member{item: r.share.item, checkID: r.checkID}
	list.members = append(list.members, me)
	list.bytes += len(me.item)
	if len(list.members) == maxSharedItems {
		c.dispatch(e, lane, list)
	}
	return list, me
}

// beginList adds an empty list, which leaves after maxShareWait at the latest. The sharer's mutex is held.
func (c *caller) beginList(e *endpoint, lane *lane, key listKey, kind sharedKind) *sharedList {
	s := &lane.sharer
	list := &sharedList{key: key, kind: kind, done: make(chan struct{}), excused: maxShareWait}
	list.timer = time.AfterFunc(maxShareWait, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if slices.Contains(s.waiting, list) {
			c.dispatch(e, lane, list)
		}
	})
	s.waiting = append(s.waiting, list)
	return list
}

// drop takes a caller who has left out of its list. It returns false if the list has been sent.
func (s *sharer) drop(list *sharedList, me *member) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.waiting, list) {
		return len(list.members) == 1
	}
	list.members = slices.DeleteFunc(list.members, func(m *member) bool { return m == me })
	list.bytes -= len(me.item)
	return true
}

// endShared notes that a list or a lone first try has ended, and sends the lists that may take its place.
func (c *caller) endShared(e *endpoint, lane *lane) {
	s := &lane.sharer
	s.mu.Lock()
	defer s.mu.Unlock()
	s.underWay--
	for len(s.waiting) > 0 && s.underWay < maxUncrowded {
		c.dispatch(e, lane, s.waiting[0])
	}
}

// dispatch ends the wait of a list. A single member sends its own request. The sharer's mutex is held.
func (c *caller) dispatch(e *endpoint, lane *lane, list *sharedList) {
	s := &lane.sharer
	s.waiting = slices.DeleteFunc(s.waiting, func(l *sharedList) bool { return l == list })
	list.timer.Stop()
	if len(list.members) < 2 {
		close(list.done)
		return
	}
	s.underWay++
	go func() {
		c.sendList(e, lane, list)
		c.endShared(e, lane)
		close(list.done)
	}()
}

// sendList tries a list once. No caller's context bounds that try, so a caller who leaves harms no other.
func (c *caller) sendList(e *endpoint, lane *lane, list *sharedList) {
	r := list.kind.listRequest(list.members)
	r.token = list.key.token
	r.tryTimeout = list.key.timeout
	due := time.Now().Add(r.tryTimeout)
	deadline := due
	c.pool.begin(e)
	f := c.try(context.Background(), &deadline, e, r)
	list.excused += deadline.Sub(due)
	switch {
	case f == nil:
	case !f.final:
		f.retryPaid = c.budget.spend() // once for all, since their retries are no more requests than they would have sent alone
		list.failure = f
	case refusesSharing(f.err):
		lane.sharer.mu.Lock()
		defer lane.sharer.mu.Unlock()
		lane.sharer.offUntil = time.Now().Add(askOldNodeAgain)
	}
}

// refusesSharing reports whether a node is too old for lists of independent checks.
func refusesSharing(err error) bool {
	p, answered := errors.AsType[*Problem](err)
	return answered && slices.ContainsFunc(p.Errors, func(f FieldError) bool { return f.Field == "independent" })
}
