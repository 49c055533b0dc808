package fsm

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/message"
)

// coreRules has a rule for each table of schema/keys.go; a test fails if one has none. Their order is that of the purge.
func coreRules() []PurgeRule {
	rows := func(key ...byte) string { return string(key) }
	return []PurgeRule{
		// The cluster's own.
		RowsStay(rows(schema.TableMeta)),
		RowsStay(rows(schema.TableSettings)),
		RowsStay(rows(schema.TableNode)),
		RowsStay(rows(schema.TableReleases)),
		RowsStay(rows(schema.TableScrub)),
		RowsStay(rows(schema.TableEntityType)),
		RowsStay(rows(schema.TableCapability)),
		RowsStay(rows(schema.TablePriceVersion)),
		RowsStay(rows(schema.TablePriceMap)),
		RowsStay(rows(schema.TableRevision)),
		RowsStay(rows(schema.TableCatalog)),
		RowsStay(rows(schema.TableDeletion)),
		RowsStay(rows(schema.TableModule)), // each module has its own rules

		// The audit trail stays, because the hash of each later entry of the cluster covers the account's entries.
		RowsStay(rows(schema.TableAudit)),
		RowsStay(rows(schema.TableAccountAudit)),
		RowsStay(rows(schema.TableAging, 't')),

		// Purge.begin resets what the accountState has of these in memory.
		DropRows(rows(schema.TableAccount)),
		DropRows(rows(schema.TableDefault)),
		DropRows(rows(schema.TableSubject)),
		DropRows(rows(schema.TableLedger)),
		DropRows(rows(schema.TableLedgerMark)),
		DropRows(rows(schema.TableSegment)),
		DropRows(rows(schema.TableIndex)),
		DropRows(rows(schema.TableFilter)),
		DropRows(rows(schema.TableTimes)),
		DropRows(rows(schema.TableEvent)),
		DropRows(rows(schema.TableRollup)),
		RowsGoWithOthers(rows(schema.TableSumBuffer)),
		DropRows(rows(schema.TableCorrection)),
		DropRows(rows(schema.TableCorrectionID)),
		DropRows(rows(schema.TableStandIn)),
		DropRows(rows(schema.TableUnpriced)),
		DropRows(rows(schema.TableStatement)),
		DropRows(rows(schema.TableStatementRows)),
		DropRows(rows(schema.TableInvoice)),
		DropRows(rows(schema.TableAlert)),
		DropRows(rows(schema.TablePseudonym)), // the audit trail keeps only their numbers
		DropRows(rows(schema.TablePseudonymName)),
		DropRows(rows(schema.TableLastPseudonym)),
		DropRows(rows(schema.TableRaiseReceipt)),
		DropRows(rows(schema.TablePlanUsage)),
		DropRows(rows(schema.TableCreditHistory)),

		SiftRows(rows(schema.TableToken), purgeToken),
		PurgeRows(rows(schema.TableAging, 'f', schema.TableRollup), purgeSumsFile), // the other files of rows have the audit trail
		SiftRows(rows(schema.TableLiveReservation), purgeReservation),
		PurgeRows(rows(schema.TableCredits), purgeCredits),
		PurgeRows(rows(schema.TableAssignmentID), purgeAssignment),
		RowsGoWithOthers(rows(schema.TableAssignment)),
		RowsGoWithOthers(rows(schema.TableBudget)),
		RowsGoWithOthers(rows(schema.TableSuccession)),
		PurgeInOrder(rows(schema.TableEntity), purgeEntities),
		{Rows: rows(schema.TableEndedReservation), run: purgeMarkers},
		SiftRows(rows(schema.TableAging, 'x'), purgeExpiry),
		SiftRows(rows(schema.TableCommandOutcome), purgeRefusal),
	}
}

func purgeToken(p *Purge, _ string, k *schema.Token) bool {
	if k.Account != p.Account {
		return false
	}
	delete(p.t.s.tokens, k.Digest)
	delete(p.t.s.tokenIDs, k.ID)
	p.TouchTokens()
	return true
}

// purgeSumsFile takes a file of sums off the list of segments. Nodes and the leader delete files that are not listed.
func purgeSumsFile(p *Purge, _ string, x *schema.RowFile) {
	p.t.del(schema.SegmentKey(segment.Rows, x.File.Through))
	p.deletion.SealedRows = p.t.s.sealedRows
}

func purgeReservation(p *Purge, _ string, row *schema.Reservation) bool {
	if row.Account != p.Account {
		return false
	}
	p.t.endReservation(row.Account, row.ID)
	p.t.changes.c.Ended = append(p.t.changes.c.Ended, row.ID)
	return true
}

// purgeCredits ends a budget's grants, which would otherwise renew and write their row again.
func purgeCredits(p *Purge, _ string, row *schema.CreditRow) {
	if r := p.t.s.records.get(row.Num); r.credits() != nil {
		r.budgets.Credits = nil
		delete(p.t.s.closing, row.Num)
	}
}

// purgeAssignment is deleteAssignment without an audit entry, and without a recount of pools that are about to go too.
func purgeAssignment(p *Purge, _ string, num *uint64) {
	t, tn, r := p.t, p.t.s.accounts[p.Account], p.t.s.records.get(*num)
	t.deleteRest(tn, *num)
	t.forgetSuccession(r)
	t.deleteBudgets(r)
	t.s.removeAssignment(r)
	t.del(schema.AssignmentKey(*num))
}

// purgeEntities deletes leaves, because an entity cannot be loaded without its parent.
func purgeEntities(p *Purge) (finished bool) {
	tn := p.t.s.accounts[p.Account]
	for len(tn.entities) > 0 && p.Next() {
		leaf := tn.entities[tn.ID]
		for leaf.children != nil && len(leaf.children.runs) > 0 {
			leaf = leaf.children.runs[0][0]
		}
		if leaf.ID == tn.ID {
			tn.order.remove(leaf)
			delete(tn.entities, leaf.ID)
		} else {
			tn.removeEntity(leaf.ID)
		}
		tn.moves++ // a reader of rows may stand on it
		p.t.del(schema.EntityKey(tn.ID, leaf.ID))
	}
	return len(tn.entities) == 0
}

// purgeMarkers deletes the markers of ended reservations. They are filed under a few hours.
func purgeMarkers(p *Purge, table []byte) (finished bool) {
	for lower, upper := schema.PrefixRange(table); ; {
		var hour uint32
		found := false
		_ = p.t.Scan(lower, upper, false, func(key, _ []byte) (bool, error) { // an error fails the whole Apply call
			hour, found = binary.BigEndian.Uint32(key[1:]), true
			return false, nil
		})
		if !found {
			return true
		}
		p.t.delFew(schema.PrefixRange(schema.EndedReservationKey(hour, marker(p.Account, ""))))
		lower = schema.EndedReservationKey(hour+1, "")
	}
}

// purgeExpiry deletes the expiry of a row that was keyed by the account, because it repeats the row's key.
func purgeExpiry(p *Purge, key string, _ *struct{}) bool {
	const timeBytes = 8
	row := []byte(key[timeBytes:])
	return slices.ContainsFunc(p.rules, func(r placedRule) bool {
		rest, ok := bytes.CutPrefix(row, r.prefix)
		return ok && r.byAccount && strings.HasPrefix(string(rest), p.Account+"\x00")
	})
}

// purgeRefusal takes the words from a remembered refusal, which may quote names. Whose it was is not recorded, so all
// lose them. They are only read by a command that is proposed again within seconds.
func purgeRefusal(p *Purge, key string, stored *remembered) bool {
	if stored.Code != "" {
		r := stored.withoutWords()
		r.Message = schema.StoredWords(p.t.s.version(), message.New("This request was refused earlier, and the reason is no longer stored. Retry the request to see the reason."))
		p.t.s.memory.add(r)
		p.t.put(schema.StringKey(schema.TableCommandOutcome, key), r)
	}
	return false
}
