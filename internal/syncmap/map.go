package syncmap

import "sync"

// Map holds a sync.Map. The zero value is an empty map.
type Map struct {
	made   sync.Once
	hidden any
}

// Of returns the sync.Map that m holds. As a method it would lead every user of Map to sync.Map.
func Of(m *Map) *sync.Map {
	m.made.Do(func() { m.hidden = new(sync.Map) })
	return m.hidden.(*sync.Map)
}
