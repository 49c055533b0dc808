package client

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"time"
)

// ChainHash computes the Hash that the line has if the line before it has the hash prev. prev is
// empty for the first line of a ledger. If the result differs from Hash, the line or the order of
// the lines is not what the server wrote. The hash covers every field but Hash, Node, the Assignment of
// Charges, and PriceAs, PriceSource and PriceRevision. docs/reference/cases/ledger.md describes it for other languages. The error is a hash that
// is not 64 hex digits.
func (l *LedgerLine) ChainHash(prev string) (string, error) {
	hash, err := l.chainHash(prev, l.Basis != "")
	if err == nil && l.Basis == BasisTold && l.Hash != nil && hash != *l.Hash {
		if legacy, _ := l.chainHash(prev, false); legacy == *l.Hash {
			return legacy, nil
		}
	}
	return hash, err
}

// chainHash computes a hash with the basis, or without it as the first release did.
func (l *LedgerLine) chainHash(prev string, withBasis bool) (string, error) {
	before := make([]byte, sha256.Size)
	if prev != "" {
		var err error
		if before, err = decodeHash(prev); err != nil {
			return "", fmt.Errorf("the hash before: %w", err)
		}
	}
	body, err := decodeHash(l.BodyHash)
	if err != nil {
		return "", fmt.Errorf("body_hash: %w", err)
	}
	c := content(before)
	c.number(1)
	c.text(l.Account)
	c.number(int64(l.Seq))
	c.text(l.Kind)
	c.text(l.EventID)
	c = append(c, body...)
	c.texts(l.Entities)
	c.texts(l.Chain)
	c.optional(l.Key)
	c.optional(l.Member)
	c.optional(l.Model)
	c.text(l.ServiceTier)
	if withBasis {
		c.text(l.Basis)
	}
	c.pricing(l.PriceVersion, l.PriceModel, l.PriceTerms, l.Unpriced)
	c.usage(l.Usage)
	c.time(l.At)
	c.time(l.ReceivedAt)
	c.time(l.SettledAt)
	c.number(int64(l.NodeNumber))
	c.number(int64(l.Index))
	c.optional(l.Reservation)
	c.flag(l.Overage)
	c.flag(l.Late)
	c.flag(l.Unattributed)
	c.pairs(l.Metadata)
	c.number(int64(len(l.Charges)))
	for _, charge := range l.Charges {
		c.number(int64(charge.AssignmentNumber))
		c.time(charge.PeriodStart)
		c.number(charge.Amount)
		c.number(charge.Drawn)
		c.number(int64(charge.DrawnOn))
	}
	if l.Corrects != nil {
		c.number(int64(*l.Corrects))
	} else {
		c.number(0)
	}
	c.optional(l.Correction)
	c.text(l.Reason)
	c.billing(l)
	if len(l.Subjects) > 0 {
		c.number(-1)
		c.pairs(l.Subjects)
	}
	sum := sha256.Sum256(c)
	return hex.EncodeToString(sum[:]), nil
}

func decodeHash(s string) ([]byte, error) {
	b, err := hex.DecodeString(s)
	if err == nil && len(b) != sha256.Size {
		err = fmt.Errorf("has %d bytes instead of %d", len(b), sha256.Size)
	}
	return b, err
}

// content collects what a hash covers.
type content []byte

func (c *content) pairs(m map[string]string) {
	c.number(int64(len(m)))
	for _, name := range slices.Sorted(maps.Keys(m)) {
		c.text(name)
		c.text(m[name])
	}
}

// billing adds the fields that few lines have, if the line has any of them.
func (c *content) billing(l *LedgerLine) {
	if l.RequestedModel == "" && l.Conditions.plain() && !l.CostStated && len(l.Uncertain)+len(l.ProviderUsage)+len(l.Parts) == 0 {
		return
	}
	c.text(l.RequestedModel)
	c.conditions(&l.Conditions)
	c.flag(l.CostStated)
	c.texts(l.Uncertain)
	c.number(int64(len(l.ProviderUsage)))
	for _, name := range slices.Sorted(maps.Keys(l.ProviderUsage)) {
		c.text(name)
		c.text(l.ProviderUsage[name].String())
	}
	c.number(int64(len(l.Parts)))
	for i := range l.Parts {
		p := &l.Parts[i]
		c.text(p.Model)
		c.text(p.ServiceTier)
		c.conditions(&p.Conditions)
		c.usage(p.Usage)
		c.pricing(p.PriceVersion, p.PriceModel, p.PriceTerms, p.Unpriced)
	}
}

func (c *content) conditions(x *Conditions) {
	for _, s := range [...]string{x.Speed, x.Region, x.Size, x.Quality, x.PriceFactor} {
		c.text(s)
	}
}

func (c *content) pricing(version *int64, model *string, terms []PriceTerm, unpriced bool) {
	if version != nil {
		c.number(*version)
	} else {
		c.number(0)
	}
	c.optional(model)
	c.number(int64(len(terms)))
	for _, t := range terms {
		c.text(t.Usage)
		c.text(t.Field)
		c.number(t.Quantity)
		c.number(int64(t.Decimals))
		c.text(t.Price)
	}
	c.flag(unpriced)
}

func (c *content) usage(usage map[string]int64) {
	c.number(int64(len(usage)))
	for _, capability := range slices.Sorted(maps.Keys(usage)) {
		c.text(capability)
		c.number(usage[capability])
	}
}

func (c *content) number(n int64) { *c = binary.BigEndian.AppendUint64(*c, uint64(n)) }

func (c *content) time(t time.Time) { c.number(t.UnixMilli()) }

func (c *content) text(s string) {
	c.number(int64(len(s)))
	*c = append(*c, s...)
}

func (c *content) optional(s *string) {
	if s == nil {
		c.text("")
		return
	}
	c.text(*s)
}

func (c *content) texts(list []string) {
	c.number(int64(len(list)))
	for _, s := range list {
		c.text(s)
	}
}

func (c *content) flag(f bool) {
	if f {
		c.number(1)
		return
	}
	c.number(0)
}
