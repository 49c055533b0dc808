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
func (m *Map[K, V]) Get(account string, key K) (value V, ok bool) {
	value, ok = m.accounts[account][key]
	return value, ok
}

// Put sets an entry of the account, and keeps the map within maxEntries.
func (m *Map[K, V]) Put(account string, key K, value V, maxEntries int) {
	if _, known := m.accounts[account][key]; !known {
		if m.entries >= maxEntries {
			m.evictFor(account)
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
func (m *Map[K, V]) Delete(account string, key K) {
	own := m.accounts[account]
	if _, known := own[key]; !known {
		return
	}
	m.entries--
	if delete(own, key); len(own) == 0 {
		delete(m.accounts, account)
	}
}

// DeleteFunc removes the entries whose values match.
func (m *Map[K, V]) DeleteFunc(match func(V) bool) {
	for account, own := range m.accounts {
		for key, value := range own {
			if match(value) {
				m.Delete(account, key)
			}
		}
	}
}

// evictFor removes a random entry of the largest among the account and a random sample of others.
func (m *Map[K, V]) evictFor(account string) {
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
		m.Delete(largest, key)
		return
	}
}
