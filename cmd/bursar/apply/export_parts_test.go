package apply

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestALargeExportIsWrittenInPartsThatHaveEachEntryInOrder(t *testing.T) {
	own := fileObject{"id": "acme", "name": "Acme", "retention": fileObject{"days": 90}}
	buyers := map[string]fileObject{}
	for i := range 40 {
		id := fmt.Sprint("e", 10+i)
		buyers[id] = fileObject{"name": id}
		own["entities"] = append(own.list("entities"), fileObject{"id": id, "type": "team"})
		own["keys"] = append(own.list("keys"), fileObject{"name": "ci", "entity": id})
	}
	own["buyers"] = buyers
	file := fileObject{"entity_types": []fileObject{{"id": "team"}, {"id": "user"}}, "accounts": []fileObject{own}}

	entries := func(limit int) (all []string) {
		texts, err := textsWithin(limit, file)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range texts {
			part, err := decodeText(t, offline(), string(text))
			if err != nil || len(text) > limit || part.isPart() != (len(texts) > 1) {
				t.Fatalf("limit %d: %v in a part of %d bytes:\n%s", limit, err, len(text), text)
			}
			for _, x := range part.EntityTypes {
				all = append(all, "type "+x.ID)
			}
			for _, a := range part.Accounts {
				if a.Name != "" {
					all = append(all, "name of "+a.ID)
				}
				for _, e := range a.Entities {
					all = append(all, "entity "+e.ID+" of "+a.ID)
				}
				for i := range 40 {
					if buyer, has := a.Buyers[fmt.Sprint("e", 10+i)]; has {
						all = append(all, "buyer "+buyer.Name)
					}
				}
				for _, k := range a.Keys {
					all = append(all, "key of "+k.Entity)
				}
				if a.Retention != nil {
					all = append(all, "retention")
				}
			}
		}
		return all
	}
	whole := entries(MaxConfiguration)
	if len(whole) != 2+1+3*40+1 {
		t.Fatalf("the whole file has %d entries", len(whole))
	}
	for limit := 110; limit < 5000; limit *= 2 {
		if diff := cmp.Diff(whole, entries(limit)); diff != "" {
			t.Errorf("parts of %d bytes (-whole +parts):\n%s", limit, diff)
		}
	}
}
