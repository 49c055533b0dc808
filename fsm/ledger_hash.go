package fsm

import (
	"fmt"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// chainLine sets the hash of a line that has just been given its number.
func (t *txn) chainLine(account *accountState, line *schema.Line) {
	chain := t.chainOf(account)
	if t.old(replay.FirstLedgerForm) && line.Seq == 1 {
		t.putMark(account)
	}
	line.Hash = t.s.chain.Hash(&chain.Head, line, t.old(replay.FirstLedgerForm))
	chain.Head = line.Hash
}

// chainOf returns the end of the chain of an account's lines. The first time, it reads the last
// line from the store. If the store fails, so does the whole Apply call.
func (t *txn) chainOf(account *accountState) *schema.LedgerChain {
	if account.chain != nil {
		return account.chain
	}
	chain := &schema.LedgerChain{}
	// ledgerSeq already counts the line that is being appended.
	if before := account.ledgerSeq - 1; before > 0 {
		var last schema.Line
		if before == account.mark.Dropped {
			chain.Head = account.mark.DroppedHash
			account.chain = chain
			return chain
		}
		ok, err := t.Get(schema.LedgerKey(account.ID, before), &last)
		if err == nil && !ok {
			t.fail(fmt.Errorf("line %d of account %q is missing", before, account.ID))
		}
		if err != nil || !ok {
			return chain
		}
		chain.Head = last.Hash
	}
	account.chain = chain
	return chain
}
