package fair

// evictionSample is the number of accounts that are compared to find a large one.
const evictionSample = 8

// Map is a cache with entries by account. When it is full, a new entry replaces one of its own account, or of an
// account that has more. So callers who choose the keys evict only their own entries.
//
// The zero value is ready. It is not safe for concurrent use.
type Map[K comparable, V any] struct {
	accounts map[string]map[K]V // without empty ones
	entries  int
}

// Get returns an entry of the account.
func Get[K comparable, V any](m *Map[K, V], account string, key K) (value V, ok bool) {
	value, ok = m.accounts[account][key]
	return value, ok
}

// Put sets an entry of the account, and keeps the map within maxEntries.
func Put[K comparable, V any](m *Map[K, V], account string, key K, value V, maxEntries int) {
	if _, known := m.accounts[account][key]; !known {
		if m.entries >= maxEntries {
			evictFor(m, account)
		}
		m.entries++
	}
	if m.accounts == nil {
		m.accounts = map[string]map[K]V{}
	}
	if m.accounts[account] == nil {
		m.accounts[account] = map[K]V{}
	}
	m.accounts[account][key] = value
}

// Delete removes an entry of the account, if it has one.
func Delete[K comparable, V any](m *Map[K, V], account string, key K) {
	own := m.accounts[account]
	if _, known := own[key]; !known {
		return
	}
	m.entries--
	if delete(own, key); len(own) == 0 {
		delete(m.accounts, account)
	}
}

// deleteFunc removes the entries whose values match.
func deleteFunc[K comparable, V any](m *Map[K, V], match func(V) bool) {
	for account, own := range m.accounts {
		for key, value := range own {
			if match(value) {
				Delete(m, account, key)
			}
		}
	}
}

// evictFor removes a random entry of the largest among the account and a random sample of others.
func evictFor[K comparable, V any](m *Map[K, V], account string) {
	largest, sampled := account, 0
	for other, entries := range m.accounts {
		if len(entries) > len(m.accounts[largest]) {
			largest = other
		}
		if sampled++; sampled == evictionSample {
			break
		}
	}
	for key := range m.accounts[largest] {
		Delete(m, largest, key)
		return
	}
}
