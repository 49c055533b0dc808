package providers

import (
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const maxLateChanges = 32

// lateChanges returns the announced changes whose dates had passed when the present catalog or imports came, the latest
// first. Those of the list before count too, because the present one may have put them off.
func (h *Handlers) lateChanges(present *price.Book) ([]client.LatePriceChange, error) {
	var arrivals []int64
	h.Machine().View(func(v *fsm.View) {
		now := api.PriceTime(v)
		if catalog, _ := v.PriceLayersAt(now); catalog != nil && catalog.EffectiveAt != 0 {
			arrivals = append(arrivals, catalog.CreatedAt)
		}
		if imports, _, ok := v.PricesAt(now); ok {
			arrivals = append(arrivals, imports.CreatedAt)
		}
	})
	models := map[int64][]string{} // by the time of their change
	for _, arrival := range arrivals {
		before, err := h.BookAt(arrival - 1)
		if err != nil {
			return nil, err
		}
		for _, book := range []*price.Book{before, present} {
			for at, model := range book.Changes {
				if at < arrival {
					models[at] = append(models[at], model)
				}
			}
		}
	}
	var late []client.LatePriceChange
	for at, names := range models {
		sorting.Strings(names)
		late = append(late, client.LatePriceChange{
			EffectiveAt: api.Moment(at),
			KnownAt:     api.Moment(slices.Max(arrivals)),
			Models:      slices.Compact(names),
		})
	}
	sorting.By(late, func(a, b client.LatePriceChange) int { return b.EffectiveAt.Compare(a.EffectiveAt) })
	return late[:min(len(late), maxLateChanges)], nil
}
