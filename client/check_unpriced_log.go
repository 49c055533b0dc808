package client

import (
	"log/slog"
	"sync"
	"time"
)

// maxUnpricedLogged bounds the models that are logged in an hour. A gateway's callers choose the names.
const maxUnpricedLogged = 100

// unpricedLog logs each model that a decision warns of as unpriced, once an hour. It also logs
// the first check that names no existing entity.
type unpricedLog struct {
	mu     sync.Mutex
	since  time.Time
	models map[string]bool

	unknownEntity sync.Once
}

func (l *unpricedLog) note(log *slog.Logger, model string, d *CheckResponse) {
	for _, w := range d.Warnings {
		if w.Code == string(CodeModelUnpriced) && l.isNew(model) {
			log.Warn("bursar: a model has no price, so a hard budget cannot count its calls; correct the name, or add a price with `bursar prices set`",
				"model", model, "entity", w.Entity, "capability", w.Capability)
		}
		if w.Code == string(CodeEntityUnknown) {
			l.unknownEntity.Do(func() {
				log.Warn("bursar: a check names no existing entity, so no customer's budget applies; create the entity first, or name its customer beside it. This is logged once",
					"entity", w.Entity)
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
