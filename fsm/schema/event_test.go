package schema

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

func TestSameBodyKnowsEveryFormOfAHash(t *testing.T) {
	forms := func(body int) (usual, split, stored [32]byte) {
		usual = sha256.Sum256(fmt.Append(nil, "with a name", body))
		split = SplitBodyHash(usual, sha256.Sum256(fmt.Append(nil, "without", body)))
		return usual, split, StoredBodyHash(split)
	}
	usual, split, stored := forms(1)
	if !SameBody(usual, split) || !SameBody(stored, split) || !SameBody(split, stored) {
		t.Error("a copy of an event is not recognized")
	}
	a, b, c := forms(2)
	for _, one := range [][32]byte{usual, split, stored} {
		for _, other := range [][32]byte{a, b, c, {}} {
			if SameBody(one, other) {
				t.Errorf("%x and %x are taken for one body", one, other)
			}
		}
	}
}
