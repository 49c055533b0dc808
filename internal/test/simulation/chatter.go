package simulation

// A node that asks again and again for what it cannot get breaks no promise, but fills everybody's
// log. That is chatter.

// maxChatter is more log entries than callers can be the reason of between two looks.
const maxChatter = 400

// judgeChatter judges how many log entries were written since the watcher's last look.
func (w *World) judgeChatter(entries uint64) {
	o := w.oracle
	o.mu.Lock()
	busiest := &o.stats.Busiest
	if w.c.Crowd {
		busiest = &o.stats.BusiestCrowd
	}
	*busiest = max(*busiest, entries)
	o.mu.Unlock()
	if entries <= maxChatter || o.hasFailed() {
		return
	}
	for _, p := range w.up() {
		w.history.note(p.h.name, "its log:\n%s", p.latestEntries())
	}
	o.fail("CHATTER: %d log entries within %v, where %d callers ask for nothing like it\n%s", entries, watchEvery, w.c.Clients, w.describe())
}
