package access

import "hash/fnv"

// namesakes counts the keys of each name and member, in the whole account and at each entity. It holds checksums, so
// that it stays small beside the keys. A collision only makes a name look shared. No log entry reads it.
type namesakes map[uint64]int32

// checksumOfName returns where a key counts at an entity, or with "" in its account.
func checksumOfName(k *Key, entity string) uint64 {
	sum := fnv.New64a()
	sum.Write([]byte(k.Account + "\x00" + k.Member + "\x00" + entity + "\x00" + k.Name))
	return sum.Sum64()
}

// hasChosenName reports whether somebody has made the key under its name. Logins and runs all have the same names.
func (k *Key) hasChosenName() bool { return k.Parent == "" && !k.SignIn }

// add counts a key once more or once less. k may be nil.
func (n namesakes) add(k *Key, by int32) {
	if k == nil || !k.hasChosenName() {
		return
	}
	for _, entity := range []string{"", k.Entity} {
		at := checksumOfName(k, entity)
		if n[at] += by; n[at] == 0 {
			delete(n, at)
		}
	}
}

// HasNamesake reports whether another key has a key's name and member: anywhere in the account, and at its entity.
// Revoked keys count, because the ledger and the audit trail still name them.
func (s *State) HasNamesake(k *Key) (inAccount, atEntity bool) {
	if !k.hasChosenName() {
		return false, false
	}
	return s.namesakes[checksumOfName(k, "")] > 1, s.namesakes[checksumOfName(k, k.Entity)] > 1
}
