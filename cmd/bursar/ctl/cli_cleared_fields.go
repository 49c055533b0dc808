package ctl

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// A set command replaces its resource, though it may look like an edit. Scripts rely on that, so it only warns of
// what it has cleared. The read for that may fail, or be forbidden; the write reports what is wrong.

const readBeforeSetTimeout = 2 * time.Second

// entityBeforeSet returns an entity as it is, or an empty one.
func (s *Conn) entityBeforeSet(ctx context.Context, account, id string) client.Entity {
	ctx, cancel := context.WithTimeout(ctx, readBeforeSetTimeout)
	defer cancel()
	e, _ := s.Entity(ctx, account, id)
	return e
}

// providerBeforeSet returns a provider as it is, or an empty one.
func (s *Conn) providerBeforeSet(ctx context.Context, account, id string) client.Provider {
	ctx, cancel := context.WithTimeout(ctx, readBeforeSetTimeout)
	defer cancel()
	for p, err := range s.Providers(ctx, account) {
		if err != nil || p.ID == id {
			return p
		}
	}
	return client.Provider{}
}

// clearedOfEntity returns the flags that would have kept what old has and next lacks.
func clearedOfEntity(old, next client.Entity) (flags []string) {
	if old.Name != "" && next.Name == "" {
		flags = append(flags, "--name "+old.Name)
	}
	return append(flags, clearedPairs("--metadata", old.Metadata, next.Metadata)...)
}

// clearedOfProvider is clearedOfEntity for what decides where calls go and what they cost.
func clearedOfProvider(old, next client.Provider) (flags []string) {
	for flag, cleared := range map[string]bool{
		"--models " + strings.Join(old.Models, ","):         len(old.Models) > 0 && len(next.Models) == 0,
		"--apis " + strings.Join(old.APIs, ","):             len(old.APIs) > 0 && len(next.APIs) == 0,
		"--websockets " + strings.Join(old.WebSockets, ","): len(old.WebSockets) > 0 && len(next.WebSockets) == 0,
		"--region " + old.Region:                            old.Region != "" && next.Region == "",
		fmt.Sprint("--priority ", old.Priority):             old.Priority != 0 && next.Priority == 0,
		fmt.Sprint("--weight ", old.Weight):                 old.Weight != 0 && next.Weight == 0,
		"--aliases-only":                                    old.AliasesOnly && !next.AliasesOnly,
		"--translate":                                       old.Translate && !next.Translate,
		"--price-prefix " + old.PricePrefix:                 old.PricePrefix != "" && next.PricePrefix == "",
		"--price-factor " + old.PriceFactor:                 old.PriceFactor != "" && next.PriceFactor == "",
	} {
		if cleared {
			flags = append(flags, flag)
		}
	}
	slices.Sort(flags)
	return slices.Concat(flags, clearedPairs("--alias", old.Aliases, next.Aliases), clearedPairs("--price-as", old.PriceAs, next.PriceAs),
		clearedPairs("--quirk", old.Quirks, next.Quirks))
}

func clearedPairs(flag string, old, next map[string]string) (flags []string) {
	for _, name := range slices.Sorted(maps.Keys(old)) {
		if _, kept := next[name]; !kept {
			flags = append(flags, flag+" "+name+"="+old[name])
		}
	}
	return flags
}

func (s *Conn) warnOfCleared(flags []string) {
	for _, flag := range flags {
		fmt.Fprintf(s.warnings, "warning: cleared, because the command left it out: %s\n", visible(flag))
	}
}
