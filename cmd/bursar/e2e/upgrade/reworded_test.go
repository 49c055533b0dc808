package upgrade

import (
	"regexp"
	"slices"
	"strings"
)

// An audit entry's sentence is made when it is read, and no hash covers it. Since the releases, sentences have gained
// values, and the words below have changed. Everything else that a recorded sentence says must stay, in its order.

var (
	rewordings = strings.NewReplacer(
		"Project admin", "Team admin", "the entity type", "the type", "an entity", "a part of the account",
		" requested ", " asked for ", "SCIM ", "The directory (SCIM) ", " the lifetime ", " the total ",
	)
	policyApplies = regexp.MustCompile(`changed where (.*) applies`)
)

// withPresentSentences gives each recorded entry its present sentence, if that says all that the recorded one did.
func withPresentSentences(recorded, present any) any {
	sentences := map[any]string{}
	for _, entry := range entriesOf(present) {
		sentences[entry["hash"]], _ = entry["sentence"].(string)
	}
	for _, entry := range entriesOf(recorded) {
		was, _ := entry["sentence"].(string)
		if now := sentences[entry["hash"]]; saysAll(now, was) {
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

// saysAll reports whether a sentence begins as a recorded one, and has all its further words in their order.
func saysAll(now, was string) bool {
	was = policyApplies.ReplaceAllString(rewordings.Replace(was), "changed where to apply $1")
	start, settings, _ := strings.Cut(strings.TrimSuffix(was, "."), ": ")
	rest, beginsAlike := strings.CutPrefix(strings.TrimSuffix(now, "."), start)
	if !beginsAlike {
		return false
	}
	isGap := func(r rune) bool { return strings.ContainsRune(" ,;:", r) }
	words := strings.FieldsFunc(rest, isGap)
	for _, word := range strings.FieldsFunc(settings, isGap) {
		at := slices.Index(words, word)
		if at < 0 {
			return false
		}
		words = words[at+1:]
	}
	return true
}
