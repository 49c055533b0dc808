package client

import (
	"log/slog"
	"sync"
	"time"
)

// maxUnpricedLogged bounds the models that are logged in an hour. A gateway's callers choose the names.
const maxUnpricedLogged = 100

// unpricedLog logs each model that a decision warns of as unpriced, once an hour. It also logs
// the first unknown name, and the first foreign one.
type unpricedLog struct {
	mu     sync.Mutex
	since  time.Time
	models map[string]bool

	unknownEntity sync.Once
	foreignEntity sync.Once
}

func (l *unpricedLog) note(log *slog.Logger, model string, d *CheckResponse) {
	for _, w := range d.Warnings {
		if w.Code == string(CodeModelUnpriced) && l.isNew(model) {
			log.Warn("bursar: a model has no price, so a hard budget cannot count its calls; correct the name, or add a price with `bursar prices set`",
				"model", model, "entity", w.Entity, "capability", w.Capability)
		}
		if w.Code == string(CodeEntityUnknown) {
			l.unknownEntity.Do(func() {
				log.Warn("bursar: a check names no existing entity, so at most a default's limit applies; create the entity first, or correct the name. This is logged once",
					"entity", w.Entity)
			})
		}
		if w.Code == WarningEntityForeign {
			l.foreignEntity.Do(func() {
				log.Warn("bursar: a check has a name outside the customer that pays, and that name is not charged. This is logged once", "entity", w.Entity)
			})
		}
	}
}

func (l *unpricedLog) isNew(model string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.since) > time.Hour {
		l.since, l.models = time.Now(), map[string]bool{}
	}
	if l.models[model] || len(l.models) == maxUnpricedLogged {
		return false
	}
	l.models[model] = true
	return true
}
