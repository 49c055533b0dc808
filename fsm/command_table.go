package fsm

import (
	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// entryKind says how a kind of command is read from the log, and what applies it.
type entryKind struct {
	decode func(*msgpack.Decoder) (Body, error)
	apply  func(*txn, Body) *schema.Error
}

// on is compiled anew for each command. Inlining it would make two more copies.
//
//go:noinline
func on[T Body](apply func(*txn, T) *schema.Error) entryKind {
	return entryKind{decodeBody[T], func(t *txn, b Body) *schema.Error { return apply(t, b.(T)) }}
}

// commands has every kind but Reconcile, which is packed and answers with grants. A new command is
// one more line here.
var commands = [...]entryKind{
	kindInit:                on((*txn).applyInit),
	kindPutAccount:          on((*txn).applyPutAccount),
	kindFreezeAccount:       on((*txn).applyFreezeAccount),
	kindDeleteAccount:       on((*txn).applyDeleteAccount),
	kindUndeleteAccount:     on((*txn).applyUndeleteAccount),
	kindPurgeAccount:        on((*txn).applyPurgeAccount),
	kindMarkArchiveCleared:  on((*txn).applyMarkArchiveCleared),
	kindPutEntityTypes:      on((*txn).applyPutEntityTypes),
	kindPutCapabilities:     on((*txn).applyPutCapabilities),
	kindPutEntities:         on((*txn).applyPutEntities),
	kindArchiveEntity:       on((*txn).applyArchiveEntity),
	kindMoveEntity:          on((*txn).applyMoveEntity),
	kindSyncEntities:        on((*txn).applySyncEntities),
	kindPutAssignments:      on((*txn).applyPutAssignments),
	kindDeleteAssignment:    on((*txn).applyDeleteAssignment),
	kindPutDefault:          on((*txn).applyPutDefault),
	kindDeleteDefault:       on((*txn).applyDeleteDefault),
	kindApplyDefaults:       on((*txn).applyApplyDefaults),
	kindForgetValues:        on((*txn).applyForgetValues),
	kindPutToken:            on((*txn).applyPutToken),
	kindDeleteToken:         on((*txn).applyDeleteToken),
	kindAdmitNode:           on((*txn).applyAdmitNode),
	kindRemoveNode:          on((*txn).applyRemoveNode),
	kindBootNode:            on((*txn).applyBootNode),
	kindDeadNode:            on((*txn).applyDeadNode),
	kindRecoverNode:         on((*txn).applyRecoverNode),
	kindDrainNode:           on((*txn).applyDrainNode),
	kindForfeit:             on((*txn).applyForfeit),
	kindFreeLeases:          on((*txn).applyFreeLeases),
	kindTopUpLeases:         on((*txn).applyTopUpLeases),
	kindBackup:              on((*txn).applyBackup),
	kindRestore:             on((*txn).applyRestore),
	kindEndDoubt:            on((*txn).applyEndDoubt),
	kindPutPriceOverride:    on((*txn).applyPutPriceOverride),
	kindDeletePriceOverride: on((*txn).applyDeletePriceOverride),
	kindPutPriceCatalog:     on((*txn).applyPutPriceCatalog),
	kindPutPriceSetting:     on((*txn).applyPutPriceSetting),
	kindPutPrices:           on((*txn).applyPutPrices),
	kindHandOverPrices:      on((*txn).applyHandOverPrices),
	kindReplaceStandIns:     on((*txn).applyReplaceStandIns),
	kindCorrect:             on((*txn).applyCorrect),
	kindFinalizeStatement:   on((*txn).applyFinalizeStatement),
	kindPutInvoice:          on((*txn).applyPutInvoice),
	kindPutBuyer:            on((*txn).applyPutBuyer),
	kindSetRetention:        on((*txn).applySetRetention),
	kindMarkExported:        on((*txn).applyMarkExported),
	kindDropLines:           on((*txn).applyDropLines),
	kindSealLines:           on((*txn).applySealLines),
	kindEvictLines:          on((*txn).applyEvictLines),
	kindMarkArchived:        on((*txn).applyMarkArchived),
	kindWriteOffSegment:     on((*txn).applyWriteOffSegment),
	kindForgetEvents:        on((*txn).applyForgetEvents),
	kindRecallEvents:        on((*txn).applyRecallEvents),
	kindBreakDownLines:      on((*txn).applyBreakDownLines),
	kindSealRows:            on((*txn).applySealRows),
	kindPruneRows:           on((*txn).applyPruneRows),
	kindGrantCredits:        on((*txn).applyGrantCredits),
	kindVoidCredits:         on((*txn).applyVoidCredits),
	kindEndCredits:          on((*txn).applyEndCredits),
	kindPutPlans:            on((*txn).applyPutPlans),
	kindClosePeriods:        on((*txn).applyClosePeriods),
	kindResumePeriods:       on((*txn).applyResumePeriods),
	kindPutPeriodTotal:      on((*txn).applyPutPeriodTotal),
	kindDebitCredits:        on((*txn).applyDebitCredits),
	kindRenewCredits:        on((*txn).applyRenewCredits),
	kindModule:              on((*txn).applyModule),
	kindRaiseLimit:          on((*txn).applyRaiseLimit),
	kindEndRaise:            on((*txn).applyEndRaise),
	kindResetTime:           on((*txn).applyResetTime),
	kindNoteRefusal:         on((*txn).applyNoteRefusal),
	kindSetGuarantee:        on((*txn).applySetGuarantee),
	kindGuardRestore:        on((*txn).applyGuardRestore),
	kindNodeScrub:           on((*txn).applyNodeScrub),
	kindErase:               on((*txn).applyErase),
	kindTick:                on((*txn).applyTick),
	kindUpgrade:             on((*txn).applyUpgrade),
	kindNote:                on((*txn).applyNote),
}
