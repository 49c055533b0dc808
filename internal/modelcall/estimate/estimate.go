package estimate

import (
	"maps"
	"slices"
	"strconv"
)

const (
	// Metadata is the name of the estimate in an event's metadata.
	Metadata = "bursar.estimate"
	// MaxBytes bounds the text, so that it fits beside the metadata of a gateway's caller.
	MaxBytes = 448

	input  = "input_tokens"
	output = "output_tokens"
)

// Format returns the text for a call's own usage and that of its parts. It leaves out what is beyond MaxBytes.
func Format(parts ...map[string]int64) string {
	text := make([]byte, 0, MaxBytes)
	fits := 0
	add := func(separator, name string, amount int64) {
		text = append(append(text, separator...), name...)
		text = strconv.AppendInt(append(text, '='), amount, 10)
		if len(text) <= MaxBytes {
			fits = len(text)
		}
	}
	separator := ""
	for _, usage := range parts {
		add(separator, input, usage[input])
		add(",", output, usage[output])
		for _, name := range slices.Sorted(maps.Keys(usage)) {
			// Customers may read metadata, and must not learn the cost.
			if usage[name] > 0 && !slices.Contains([]string{input, output, "requests", "usd"}, name) {
				add(",", name, usage[name])
			}
		}
		separator = ";"
	}
	return string(text[:fits])
}

// maxPairs bounds an event's metadata.
const maxPairs = 32

// Noted returns a call's metadata with an estimate, or with none for "". It does not change the given map.
func Noted(metadata map[string]string, text string) map[string]string {
	if metadata[Metadata] == text {
		return metadata
	}
	noted := make(map[string]string, len(metadata)+1)
	maps.Copy(noted, metadata)
	noted[Metadata] = text
	if text == "" {
		delete(noted, Metadata)
	}
	MakeRoom(noted)
	return noted
}

// MakeRoom takes a gateway's own pairs out of metadata that the ledger would refuse, the estimate last.
func MakeRoom(metadata map[string]string) {
	for _, name := range []string{"answer", "provider_thread", Metadata} {
		if len(metadata) > maxPairs {
			delete(metadata, name)
		}
	}
}
