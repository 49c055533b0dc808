package ops

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// maxSearchReads bounds the reads of the trail for one page of a search, which composes the sentence of each entry.
const maxSearchReads = 10

// searching returns a reader of the entries that have every word of a search, in any case, in their sentence or their
// target. A search therefore finds only what its reader is shown, and no name that was erased.
func (h *Handlers) searching(read pageOfAudit, search string) pageOfAudit {
	var words []func(id, name string) bool
	for word := range strings.FieldsSeq(search) {
		words = append(words, api.NameMatcher(word))
	}
	if len(words) == 0 {
		return read
	}
	return func(f fsm.AuditFilter, after uint64, limit int) (found []schema.AuditEntry, next uint64, err error) {
		wire := namedAudit(h.Machine())
		lacksWord := func(e schema.AuditEntry) bool {
			sentence := h.sentenceOf(wire(&e), f.Account == "")
			return slices.ContainsFunc(words, func(isIn func(id, name string) bool) bool { return !isIn(e.Target, sentence) })
		}
		next = after
		for range maxSearchReads {
			var items []schema.AuditEntry
			if items, next, err = read(f, next, limit-len(found)); err != nil {
				return nil, 0, err
			}
			found = append(found, slices.DeleteFunc(items, lacksWord)...)
			if next == 0 || len(found) >= limit {
				break
			}
		}
		return found, next, nil
	}
}
