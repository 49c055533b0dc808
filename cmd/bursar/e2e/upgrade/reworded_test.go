package upgrade

import (
	_ "embed"
	"strings"
)

// An audit entry's sentence is made when it is read, and no hash covers it. Each line has a sentence of a release, a tab,
// and the present one. Any other difference fails.
//
//go:embed reworded.tsv
var reworded string

// withPresentSentences gives each recorded entry its present sentence, if that change is listed.
func withPresentSentences(recorded, present any) any {
	sentences := map[any]string{}
	for _, entry := range entriesOf(present) {
		sentences[entry["hash"]], _ = entry["sentence"].(string)
	}
	for _, entry := range entriesOf(recorded) {
		was, _ := entry["sentence"].(string)
		now := sentences[entry["hash"]]
		if strings.Contains("\n"+reworded, "\n"+was+"\t"+now+"\n") {
			entry["sentence"] = now
		}
	}
	return recorded
}

// entriesOf returns the items of a response that have a sentence.
func entriesOf(response any) (entries []map[string]any) {
	page, _ := response.(map[string]any)
	items, _ := page["items"].([]any)
	for _, item := range items {
		if entry, _ := item.(map[string]any); entry["sentence"] != nil {
			entries = append(entries, entry)
		}
	}
	return entries
}
