package apply

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"reflect"
	"strings"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// writeForApply writes an exported configuration as YAML, and returns the text of each file written. A configuration
// too large for apply is split into account.yaml, account-2.yaml and so on.
func (b *specBuilder) writeForApply(name string, file fileObject) [][]byte {
	texts, err := textsWithin(MaxConfiguration, file)
	b.fail(err)
	names := []string{name}
	for i, text := range texts {
		if i > 0 {
			names = append(names, fmt.Sprintf("%s-%d.yaml", strings.TrimSuffix(name, ".yaml"), i+1))
		}
		b.fail(b.write(names[i], func(w io.Writer) error { _, err := w.Write(text); return err }))
	}
	if len(names) > 1 {
		b.notApplied("the settings that did not fit into %s; to restore them, also apply %s", name, strings.Join(names[1:], ", then "))
	}
	return texts
}

// textsWithin encodes a configuration as YAML documents of at most limit bytes, which must be applied in order. A
// single entry is never split, even if the entry exceeds the limit.
func textsWithin(limit int, file fileObject) ([][]byte, error) {
	var text bytes.Buffer
	if err := writeYAML(&text, file); err != nil {
		return nil, err
	}
	entries := countEntries(file)
	if text.Len() <= limit || entries < 2 {
		return [][]byte{text.Bytes()}, nil
	}
	var texts [][]byte
	// Aim to fill each document to 7/8 of the limit, to leave room for entries larger than average.
	parts := text.Len()/(limit-limit/8) + 1
	for each := (entries + parts - 1) / parts; entries > 0; entries -= each {
		var part fileObject
		part, file = cutEntries(file, each)
		part[partOfExport] = true
		more, err := textsWithin(limit, part)
		if err != nil {
			return nil, err
		}
		texts = append(texts, more...)
	}
	return texts, nil
}

// countEntries returns the number of entries in an exported configuration, or in that configuration's only account.
func countEntries(o fileObject) (n int) {
	for _, k := range Kinds() {
		switch value := o[k.key]; {
		case value == nil:
		case k.key == "accounts":
			n += countEntries(o.list(k.key)[0])
		case k.isSingle:
			n++
		default:
			n += reflect.ValueOf(value).Len()
		}
	}
	return n
}

// cutEntries splits an exported configuration, or its only account, after the first n entries in the order that apply
// writes them. The account's own settings go into the first part.
func cutEntries(o fileObject, n int) (first, rest fileObject) {
	first, rest = maps.Clone(o), fileObject{}
	rest.set("id", o["id"])
	for _, k := range Kinds() {
		value := o[k.key]
		entries := countEntries(fileObject{k.key: value})
		switch {
		case entries <= n:
		case n == 0:
			rest[k.key] = value
			delete(first, k.key)
		case k.key == "accounts":
			head, tail := cutEntries(o.list(k.key)[0], n)
			first[k.key] = []fileObject{head}
			rest[k.key] = []fileObject{tail}
		case k.key == "buyers":
			first[k.key], rest[k.key] = cutMap(value.(map[string]fileObject), n)
		default:
			first[k.key] = o.list(k.key)[:n]
			rest[k.key] = o.list(k.key)[n:]
		}
		n = max(0, n-entries)
	}
	return first, rest
}

func cutMap(all map[string]fileObject, n int) (first, rest map[string]fileObject) {
	first, rest = map[string]fileObject{}, maps.Clone(all)
	for _, key := range sorting.Keys(all)[:n] {
		first[key] = all[key]
		delete(rest, key)
	}
	return first, rest
}
