package fsm

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/message"
)

// coreRules has a rule for each table of store_tables.go; a test fails if one has none. Their order is that of the purge.
func coreRules() []PurgeRule {
	rows := func(key ...byte) string { return string(key) }
	return []PurgeRule{
		// The cluster's own.
		RowsStay(rows(tableMeta)),
		RowsStay(rows(tableSettings)),
		RowsStay(rows(tableNode)),
		RowsStay(rows(tableReleases)),
		RowsStay(rows(tableScrub)),
		RowsStay(rows(tableEntityType)),
		RowsStay(rows(tableCapability)),
		RowsStay(rows(tablePriceVersion)),
		RowsStay(rows(tablePriceMap)),
		RowsStay(rows(tableRevision)),
		RowsStay(rows(tableCatalog)),
		RowsStay(rows(tableDeletion)),
		RowsStay(rows(tableModule)), // each module has its own rules

		// The audit trail stays, because the hash of each later entry of the cluster covers the account's entries.
		RowsStay(rows(tableAudit)),
		RowsStay(rows(tableAccountAudit)),
		RowsStay(rows(tableAging, 't')),

		// Purge.begin resets what the accountState has of these in memory.
		DropRows(rows(tableAccount)),
		DropRows(rows(tableDefault)),
		DropRows(rows(tableSubject)),
		DropRows(rows(tableLedger)),
		DropRows(rows(tableLedgerMark)),
		DropRows(rows(tableSegment)),
		DropRows(rows(tableIndex)),
		DropRows(rows(tableFilter)),
		DropRows(rows(tableTimes)),
		DropRows(rows(tableEvent)),
		DropRows(rows(tableRollup)),
		RowsGoWithOthers(rows(tableSumBuffer)),
		DropRows(rows(tableCorrection)),
		DropRows(rows(tableCorrectionID)),
		DropRows(rows(tableStandIn)),
		DropRows(rows(tableUnpriced)),
		DropRows(rows(tableStatement)),
		DropRows(rows(tableRows)),
		DropRows(rows(tableInvoice)),
		DropRows(rows(tableAlert)),
		DropRows(rows(tablePseudonym)), // the audit trail keeps only their numbers
		DropRows(rows(tableName)),
		DropRows(rows(tableLastPseudonym)),
		DropRows(rows(tableRaiseReceipt)),
		DropRows(rows(tablePlanUsage)),
		DropRows(rows(tableCreditHistory)),

		SiftRows(rows(tableToken), purgeToken),
		PurgeRows(rows(tableAging, 'f', tableRollup), purgeSumsFile), // the other files of rows have the audit trail
		SiftRows(rows(tableHeld), purgeReservation),
		PurgeRows(rows(tableCredits), purgeCredits),
		PurgeRows(rows(tableAssignmentID), purgeAssignment),
		RowsGoWithOthers(rows(tableAssignment)),
		RowsGoWithOthers(rows(tableBudget)),
		RowsGoWithOthers(rows(tableSuccession)),
		PurgeInOrder(rows(tableEntity), purgeEntities),
		{Rows: rows(tableReservation), run: purgeMarkers},
		SiftRows(rows(tableAging, 'x'), purgeExpiry),
		SiftRows(rows(tableMemory), purgeRefusal),
	}
}

func purgeToken(p *Purge, _ string, k *Token) bool {
	if k.Account != p.Account {
		return false
	}
	delete(p.t.s.tokens, k.Digest)
	delete(p.t.s.tokenIDs, k.ID)
	p.TouchTokens()
	return true
}

// purgeSumsFile takes a file of sums off the list of segments. Nodes and the leader delete files that are not listed.
func purgeSumsFile(p *Purge, _ string, x *RowFile) {
	p.t.del(segmentKey(segment.Rows, x.File.Through))
	p.deletion.SealedRows = p.t.s.sealedRows
}

func purgeReservation(p *Purge, _ string, row *Reservation) bool {
	if row.Account != p.Account {
		return false
	}
	p.t.endReservation(row.Account, row.ID)
	p.t.changes.c.Ended = append(p.t.changes.c.Ended, row.ID)
	return true
}

// purgeCredits ends a budget's grants, which would otherwise renew and write their row again.
func purgeCredits(p *Purge, _ string, row *creditRow) {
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
	t.del(assignmentKey(*num))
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
		p.t.del(entityKey(tn.ID, leaf.ID))
	}
	return len(tn.entities) == 0
}

// purgeMarkers deletes the markers of ended reservations. They are filed under a few hours.
func purgeMarkers(p *Purge, table []byte) (finished bool) {
	for lower, upper := prefixRange(table); ; {
		var hour uint32
		found := false
		_ = p.t.scan(lower, upper, false, func(key, _ []byte) (bool, error) { // an error fails the whole Apply call
			hour, found = binary.BigEndian.Uint32(key[1:]), true
			return false, nil
		})
		if !found {
			return true
		}
		p.t.delFew(prefixRange(reservationKey(hour, marker(p.Account, ""))))
		lower = reservationKey(hour+1, "")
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
		r.Message = StoredWords(p.t.s.version(), message.New("This request was refused earlier, and the reason is no longer stored. Retry the request to see the reason."))
		p.t.s.memory.add(r)
		p.t.put(stringKey(tableMemory, key), r)
	}
	return false
}
