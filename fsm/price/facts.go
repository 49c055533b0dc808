package price

import (
	"iter"
	"slices"
	"strconv"
	"strings"
)

// Facts is what a price map says about a model besides money: its output limit, and which features it has or lacks.
// Translation between APIs needs them; no cost depends on them.
//
// The low 24 bits are the limit. Then each of features has two: one for true and one for false.
type Facts uint64

const (
	fieldMaxOutput = "max_output_tokens"
	limitBits      = 24
	maxOutputLimit = 1<<limitBits - 1
)

// features are the keys of a price map that Facts keeps. Their places are stored, so add new ones at the end.
var features = [(64 - limitBits) / 2]string{
	"supports_reasoning", "supports_adaptive_thinking", "thinking_always_on", "supports_sampling_params", "supports_forced_tool_use",
	"supports_assistant_prefill", "supports_prompt_caching", "supports_none_reasoning_effort",
	"supports_minimal_reasoning_effort", "supports_xhigh_reasoning_effort", "supports_max_reasoning_effort",
	"supports_media_in_tool_response", "supports_bedrock_converse_tool_result_images", "supports_bedrock_converse_cache_point",
	"supports_native_structured_output",
}

// MaxOutput returns the most tokens of one response, or 0 if that is not known.
func (f Facts) MaxOutput() int64 { return int64(f & maxOutputLimit) }

// Features yields the keys that are known, each with its value.
func (f Facts) Features() iter.Seq2[string, bool] {
	return func(yield func(string, bool) bool) {
		for i, key := range features {
			if bits := f >> (limitBits + 2*i) & 3; bits != 0 && key != "" && !yield(key, bits == 1) {
				return
			}
		}
	}
}

// or fills in from other what f does not know.
func (f Facts) or(other Facts) Facts {
	if f.MaxOutput() == 0 {
		f |= other & maxOutputLimit
	}
	for i := range features {
		if mask := Facts(3) << (limitBits + 2*i); f&mask == 0 {
			f |= other & mask
		}
	}
	return f
}

// with adds what a further key of an entry says. A feature that one key grants and another denies is granted.
func (f Facts) with(other Facts) Facts {
	const trueBits Facts = 0x55_5555_5555 << limitBits
	f |= other
	return f &^ ((f & trueBits) << 1)
}

// factOf returns what one key of a price map says with its JSON value, or 0. Maps have all sorts of values for these
// keys, which is no reason to refuse their prices.
func factOf(key, value string) Facts {
	if key == fieldMaxOutput {
		n, _ := strconv.ParseUint(strings.TrimSuffix(value, ".0"), 10, 64)
		return Facts(min(n, maxOutputLimit))
	}
	if key == "supports_bedrock_native_structured_output_by_default" && value == "true" {
		key = "supports_native_structured_output" // which such an entry may have as false
	}
	i := slices.Index(features[:], key)
	switch {
	case i < 0 || key == "":
	case value == "true":
		return 1 << (limitBits + 2*i)
	case value == "false":
		return 2 << (limitBits + 2*i)
	}
	return 0
}

// IsFact reports whether Facts keeps a key of a price map with that JSON value.
func IsFact(key, value string) bool { return factOf(key, value) != 0 }

// pairs yields the keys and JSON values from which factOf makes f.
func (f Facts) pairs(yield func(key, value string) bool) {
	if n := f.MaxOutput(); n > 0 && !yield(fieldMaxOutput, strconv.FormatInt(n, 10)) {
		return
	}
	for key, has := range f.Features() {
		if !yield(key, strconv.FormatBool(has)) {
			return
		}
	}
}

// FactsOf returns the facts of a model that has several names. Each fact is from the highest layer that has it,
// and there from the first name.
func FactsOf(b *Book, names []string) (f Facts) {
	for _, l := range b.stack() {
		for _, name := range names {
			m, _ := closest(l, name)
			for hops := 0; m != nil && hops < maxAliasHops; hops++ {
				if f = f.or(m.entry.Facts); m.entry.AliasOf == "" {
					break
				}
				if !slices.Contains(names, m.entry.AliasOf) { // so that the lower layers are asked for it, too
					names = append(slices.Clip(names), m.entry.AliasOf)
				}
				m = l.names[m.entry.AliasOf]
			}
		}
	}
	return f
}

// DropFacts takes the facts out of entries.
func DropFacts(entries []Entry) {
	for i := range entries {
		entries[i].Facts = 0
	}
}
