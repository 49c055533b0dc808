package fsm

// CostByModel calls f with each model's share of the event's usd, as usage by model counts it.
func (e *Event) CostByModel(f func(model string, nanoUSD int64)) {
	e.EachShare(0, func(share *Event, _ int64) {
		for _, q := range share.Usage {
			if q.Capability == "usd" {
				f(share.Model, q.Amount)
			}
		}
	})
}
