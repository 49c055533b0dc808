package ops

import (
	"cmp"
	"context"
	"encoding/csv"
	"io"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/statement"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// streamAuditTable answers with the console's table of every matching entry, for a spreadsheet.
func (h *Handlers) streamAuditTable(ctx context.Context, filter fsm.AuditFilter, after uint64, read pageOfAudit) (*api.Stream, error) {
	if err := h.NoteExport(ctx, "audit.export", filter.Account, api.TypeCSV); err != nil {
		return nil, err
	}
	var zone *time.Location
	h.Machine().View(func(v *fsm.View) {
		zone = change.Location(cmp.Or(v.Account(filter.Account), new(schema.Account)).Timezone)
	})
	return h.StreamPages("audit", api.TypeCSV, h.Applied(), func(w io.Writer) func() (bool, error) {
		rows := [][]string{{"Time (" + zone.String() + ")", "What happened"}}
		return func() (bool, error) {
			items, next, err := read(filter, after, api.StreamPage)
			if err != nil {
				return false, err
			}
			wire := namedAudit(h.Machine())
			for i := range items {
				e := wire(&items[i])
				sentence := h.sentenceOf(e, filter.Account == "")
				rows = append(rows, []string{e.At.In(zone).Format(time.DateTime), statement.Inert(sentence)})
			}
			err = csv.NewWriter(w).WriteAll(rows)
			rows, after = nil, next
			return next != 0, err
		}
	})
}
