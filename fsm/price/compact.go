package price

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// The compact form is the text in which the built-in catalog is kept, in the program, the log and
// the store. A line of words is followed by the models that it describes, each after a tab:
//
//	@openai in=2.5 read=1.25 out=10 in:batch=1.25 in>272=5 *fedramp=1.1
//		gpt-4o
//		gpt-4o-2024-08-06
//
// The first word is "@" and the provider. A price is short[>thousands][:tier]=USD with the short
// names of baseTable; tokens are priced by the million. "->name" is alias_of, "~name" an alias,
// "per_prompt" or "per_query" the unit of a search fee, "?key" a gap and "+key=value" a fact; see also offPeakWord, changeWord and retiresWord.
// Lines that begin with "#" are comments. A word that is not known is an error, so a text never changes its meaning.

// tokenShift is the power of ten by which the compact form multiplies the price of a token.
const tokenShift = 6

func (b base) perToken() bool { return strings.Contains(baseTable[b].name, "token") }

// AppendCompact appends entries in the compact form. It fails if the form cannot express a name.
func AppendCompact(dst []byte, entries []Entry) ([]byte, error) {
	names := map[string][]string{} // by their line of words
	for i := range entries {
		e := &entries[i]
		if strings.Contains(e.Provider+e.AliasOf+strings.Join(e.Aliases, ""), " ") {
			return nil, fmt.Errorf("model %q has a space in its provider or an alias", e.Name)
		}
		words := e.compactWords()
		names[words] = append(names[words], e.Name)
	}
	// By provider and first model, so that a new price moves few lines.
	order := slices.SortedFunc(maps.Keys(names), func(a, b string) int {
		return cmp.Or(cmp.Compare(before(a+" ", ' '), before(b+" ", ' ')), cmp.Compare(names[a][0], names[b][0]))
	})
	for _, words := range order {
		dst = fmt.Appendf(dst, "%s\n\t%s\n", words, strings.Join(names[words], "\n\t"))
	}
	return dst, nil
}

func (p Price) compactWord() string {
	word, value := baseTable[p.Field.base()].short, p.Value
	if p.Field.over() > 0 {
		word += ">" + strconv.Itoa(int(p.Field.over()))
	}
	if p.Field.tier() != Standard {
		word += ":" + p.Field.tier().String()
	}
	if p.Field.base().perToken() {
		shift := min(value.Scale, tokenShift)
		value = Decimal{Coef: value.Coef * pow10(int(tokenShift-shift)), Scale: value.Scale - shift}
	}
	return word + "=" + value.String()
}

func (e *Entry) compactWords() string {
	words := []string{"@" + e.Provider}
	for _, p := range e.Prices {
		words = append(words, p.compactWord())
	}
	if e.AliasOf != "" {
		words = append(words, "->"+e.AliasOf)
	}
	for _, alias := range e.Aliases {
		words = append(words, "~"+alias)
	}
	if e.SearchUnit != "" {
		words = append(words, e.SearchUnit)
	}
	if e.OffPeak != nil {
		words = append(words, e.OffPeak.compactWord())
	}
	for _, c := range e.Schedule {
		words = append(words, c.compactWord())
	}
	for _, key := range e.Gaps {
		words = append(words, "?"+key)
	}
	if e.RetiresOn != "" {
		words = append(words, retiresWord+e.RetiresOn)
	}
	for key, value := range e.Facts.pairs {
		words = append(words, "+"+key+"="+value)
	}
	return strings.Join(words, " ")
}

// ParseCompact reads the compact form. The entries are ascending by name, and NewLayer finds their
// other errors.
func ParseCompact(text string) ([]Entry, error) {
	entries := make([]Entry, 0, min(strings.Count(text, "\n\t"), MaxModels))
	seen := map[string]Price{} // most words come many times
	var group *Entry
	number := 0
	for line := range strings.Lines(text) {
		number++
		var err error
		switch line = strings.TrimSuffix(line, "\n"); {
		case line == "" || line[0] == '#':
		case line[0] == '@':
			group, err = parseWords(line[1:], seen)
		case line[0] == '\t' && group != nil:
			group.Name = line[1:]
			entries = append(entries, *group)
		default:
			err = errors.New("is neither a line of prices nor a model below one")
		}
		if err != nil {
			return nil, fmt.Errorf("line %d %w", number, err)
		}
	}
	slices.SortFunc(entries, byName)
	return entries, nil
}

func parseWords(line string, seen map[string]Price) (*Entry, error) {
	provider, words, _ := strings.Cut(line, " ")
	e := &Entry{Provider: provider, Prices: slices.Grow([]Price(nil), strings.Count(words, "="))}
	for word := range strings.FieldsSeq(words) {
		switch {
		case word == perPrompt || word == perQuery:
			e.SearchUnit = word
		case strings.HasPrefix(word, "->"):
			e.AliasOf = word[2:]
		case strings.HasPrefix(word, offPeakWord):
			if e.OffPeak = parseOffPeakWord(word[len(offPeakWord):]); e.OffPeak == nil {
				return nil, fmt.Errorf("has %.60q, which is no prices by the hour", word)
			}
		case strings.HasPrefix(word, changeWord):
			change, ok := parseChangeWord(word[len(changeWord):])
			if !ok {
				return nil, fmt.Errorf("has %.60q, which is no change of prices", word)
			}
			e.Schedule = append(e.Schedule, change)
		case strings.HasPrefix(word, retiresWord):
			e.RetiresOn = word[len(retiresWord):]
			if !isDay(e.RetiresOn) {
				return nil, fmt.Errorf("has %.60q, which is no day", word)
			}
		case word[0] == '~':
			e.Aliases = append(e.Aliases, word[1:])
		case word[0] == '?':
			e.Gaps = append(e.Gaps, word[1:])
		case word[0] == '+':
			key, value, _ := strings.Cut(word[1:], "=")
			fact := factOf(key, value)
			if fact == 0 {
				return nil, fmt.Errorf("has %.60q, which is no fact", word)
			}
			e.Facts = e.Facts.or(fact)
		default:
			p, ok := seen[word]
			if !ok {
				if p, ok = parseWord(word); !ok {
					return nil, fmt.Errorf("has %.60q, which is no price", word)
				}
				seen[word] = p
			}
			e.Prices = append(e.Prices, p)
		}
	}
	return e, nil
}

func parseWord(word string) (p Price, ok bool) {
	name, value, _ := strings.Cut(word, "=")
	name, tierName, hasTier := strings.Cut(name, ":")
	name, thousands, hasOver := strings.Cut(name, ">")
	tier, ok := TierOf([]byte(tierName))
	over, err := strconv.ParseUint(thousands, 10, 16)
	if hasTier && !ok || hasOver && err != nil {
		return p, false
	}
	for b := baseInput; b < bases; b++ {
		if baseTable[b].short != name {
			continue
		}
		if b.perToken() {
			value += "e-" + strconv.Itoa(tokenShift)
		}
		p.Field = newField(b, uint16(over), tier)
		p.Value, err = ParseDecimal(value)
		return p, err == nil && p.Field.valid()
	}
	return p, false
}
