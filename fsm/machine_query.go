package fsm

import (
	"encoding/binary"
	"slices"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Queries read the store page by page, in key order. Each page is one consistent point. after is
// exclusive, and empty at the start; next is empty at the end. Queries take no lock that applying
// waits for. A page has at most MaxPage items, whatever limit says, and at least one if there is
// any.

// page reads a page of the keys that begin with prefix. The rest of such a key is an id, which
// after and next refer to. The id in after need not exist any more. If pick returns false, the
// value is left out. At most MaxScan values are read, so a page may be short, or empty, and still
// have a next.
func page[T any](m *Machine, prefix []byte, after string, limit int, pick func(value []byte) (T, bool, error)) (items []T, next string, err error) {
	if err := CheckCursor(after); err != nil {
		return nil, "", err
	}
	limit = ledger.PageSize(limit)
	lower, upper := schema.PrefixRange(prefix)
	if after != "" {
		lower = append(slices.Concat(prefix, []byte(after)), 0)
	}
	var last string // of the keys read
	read := 0
	err = m.scan(lower, upper, false, func(key, value []byte) (bool, error) {
		if len(items) == limit || read == ledger.MaxScan {
			next = last
			return false, nil
		}
		read++
		last = string(key[len(prefix):])
		item, keep, err := pick(value)
		if keep {
			items = append(items, item)
		}
		return true, err
	})
	if err != nil {
		return nil, "", err
	}
	return items, next, nil
}

// CheckCursor refuses what cannot be the next of a list by id.
func CheckCursor(after string) error {
	if after != "" && !schema.ValidID(after) {
		return schema.Invalid("after", "The cursor does not belong to this list. Start again from the first page.")
	}
	return nil
}

// ListAccounts lists accounts by id.
func (m *Machine) ListAccounts(after string, limit int) (items []schema.Account, next string, err error) {
	return page(m, []byte{schema.TableAccount}, after, limit, schema.DecodeItem[schema.Account])
}

// ListEntityTypes lists entity types by id.
func (m *Machine) ListEntityTypes(after string, limit int) (items []schema.EntityType, next string, err error) {
	return page(m, []byte{schema.TableEntityType}, after, limit, schema.DecodeItem[schema.EntityType])
}

// ListCapabilities lists capabilities by id, built-in ones included.
func (m *Machine) ListCapabilities(after string, limit int) (items []schema.Capability, next string, err error) {
	caps := map[string]schema.Capability{}
	for _, c := range schema.BuiltinsAt(m.Version()) {
		caps[c.ID] = c
	}
	// It reads all of them, at most MaxCapabilities, because built-in ones are not stored.
	lower, upper := schema.TableRange(schema.TableCapability)
	err = m.scan(lower, upper, false, func(_, value []byte) (bool, error) {
		c, _, err := schema.DecodeItem[schema.Capability](value)
		caps[c.ID] = c
		return true, err
	})
	if err != nil {
		return nil, "", err
	}
	limit = ledger.PageSize(limit)
	for _, id := range sorting.Keys(caps) {
		if id <= after {
			continue
		}
		if len(items) == limit {
			return items, items[limit-1].ID, nil
		}
		items = append(items, caps[id])
	}
	return items, "", nil
}

// Assignment returns one assignment of an account by id, or ErrNotFound.
func (m *Machine) Assignment(account, id string) (schema.Assignment, error) {
	var num uint64
	ok, err := m.get(schema.AssignmentIDKey(account, id), &num)
	var a schema.Assignment
	if ok {
		ok, err = m.get(schema.AssignmentKey(num), &a)
	}
	if err == nil && !ok {
		return schema.Assignment{}, schema.NotFound("There is no budget with the ID %[2]q.", account, id)
	}
	return a, err
}

// ListTokens lists tokens by id: all of them, or those of one account.
func (m *Machine) ListTokens(account, after string, limit int) (items []schema.Token, next string, err error) {
	return page(m, []byte{schema.TableToken}, after, limit, func(value []byte) (schema.Token, bool, error) {
		k, ok, err := schema.DecodeItem[schema.Token](value)
		return k, ok && (account == "" || k.Account == account), err
	})
}

// verdict says what a query does with a value that it has read.
type verdict int

const (
	leave verdict = iota // leave it out
	keep
	stop // nothing beyond it can match
)

// sequence reads a page of the keys in [lower, upper) that end with a sequence number. next is the
// number of the last value read, and 0 at the end.
func sequence[T any](m *Machine, lower, upper []byte, reverse bool, limit int, pick func(value []byte) (T, verdict, error)) (items []T, next uint64, err error) {
	limit = ledger.PageSize(limit)
	var last uint64
	read := 0
	err = m.scanRows(lower, upper, reverse, func(key, value []byte) (bool, error) {
		if len(items) == limit || read == ledger.MaxScan {
			next = last
			return false, nil
		}
		read++
		last = binary.BigEndian.Uint64(key[len(key)-8:])
		item, v, err := pick(value)
		if v == keep {
			items = append(items, item)
		}
		return v != stop, err
	})
	if err != nil {
		return nil, 0, err
	}
	return items, next, nil
}
