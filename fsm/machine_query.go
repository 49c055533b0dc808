package fsm

import (
	"encoding/binary"
	"maps"
	"slices"
)

// Queries read the store page by page, in key order. Each page is one consistent point. after is
// exclusive, and empty at the start; next is empty at the end. Queries take no lock that applying
// waits for. A page has at most MaxPage items, whatever limit says, and at least one if there is
// any.

// MaxPage is the most items one query returns.
const MaxPage = 1_000

func pageSize(limit int) int { return min(max(limit, 1), MaxPage) }

// page reads a page of the keys that begin with prefix. The rest of such a key is an id, which
// after and next refer to. The id in after need not exist any more. If pick returns false, the
// value is left out. At most maxScan values are read, so a page may be short, or empty, and still
// have a next.
func page[T any](m *Machine, prefix []byte, after string, limit int, pick func(value []byte) (T, bool, error)) (items []T, next string, err error) {
	if err := CheckCursor(after); err != nil {
		return nil, "", err
	}
	limit = pageSize(limit)
	lower, upper := prefixRange(prefix)
	if after != "" {
		lower = append(slices.Concat(prefix, []byte(after)), 0)
	}
	var last string // of the keys read
	read := 0
	err = m.scan(lower, upper, false, func(key, value []byte) (bool, error) {
		if len(items) == limit || read == maxScan {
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
	if after != "" && !ValidID(after) {
		return Invalid("after", "The cursor does not belong to this list. Start again from the first page.")
	}
	return nil
}

// maxScan bounds how many stored values one filtered query reads.
const maxScan = 10_000

// all picks every value.
func all[T any](value []byte) (item T, keep bool, err error) {
	err = DecodeValue(value, &item)
	return item, err == nil, err
}

// ListAccounts lists accounts by id.
func (m *Machine) ListAccounts(after string, limit int) (items []Account, next string, err error) {
	return page(m, []byte{tableAccount}, after, limit, all[Account])
}

// ListEntityTypes lists entity types by id.
func (m *Machine) ListEntityTypes(after string, limit int) (items []EntityType, next string, err error) {
	return page(m, []byte{tableEntityType}, after, limit, all[EntityType])
}

// ListCapabilities lists capabilities by id, built-in ones included.
func (m *Machine) ListCapabilities(after string, limit int) (items []Capability, next string, err error) {
	caps := map[string]Capability{}
	for _, c := range builtinsAt(m.Version()) {
		caps[c.ID] = c
	}
	// It reads all of them, at most MaxCapabilities, because built-in ones are not stored.
	lower, upper := tableRange(tableCapability)
	err = m.scan(lower, upper, false, func(_, value []byte) (bool, error) {
		c, _, err := all[Capability](value)
		caps[c.ID] = c
		return true, err
	})
	if err != nil {
		return nil, "", err
	}
	limit = pageSize(limit)
	for _, id := range slices.Sorted(maps.Keys(caps)) {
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
func (m *Machine) Assignment(account, id string) (Assignment, error) {
	var num uint64
	ok, err := m.get(assignmentIDKey(account, id), &num)
	var a Assignment
	if ok {
		ok, err = m.get(assignmentKey(num), &a)
	}
	if err == nil && !ok {
		return Assignment{}, notFound("There is no budget with the ID %[2]q.", account, id)
	}
	return a, err
}

// ListTokens lists tokens by id: all of them, or those of one account.
func (m *Machine) ListTokens(account, after string, limit int) (items []Token, next string, err error) {
	return page(m, []byte{tableToken}, after, limit, func(value []byte) (Token, bool, error) {
		k, ok, err := all[Token](value)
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
	limit = pageSize(limit)
	var last uint64
	read := 0
	err = m.scanRows(lower, upper, reverse, func(key, value []byte) (bool, error) {
		if len(items) == limit || read == maxScan {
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
