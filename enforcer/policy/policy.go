package policy

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/gaissmai/bart"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// Policy is the lists of an access.Policy, compiled. It is immutable.
type Policy struct {
	Parts     Parts // parts for which the policy has lists
	models    lists
	aliases   lists // the items of the model lists that begin with aliasPrefix
	members   lists
	providers lists
	tools     lists     // the allowlist keeps its case, so that no other tool passes for a listed one
	allow     addresses // nil: any
	block     addresses // nil: none

	fallbacks []fallback
}

type lists struct{ allow, block Names }

// addresses is a *bart.Lite. If Policy named that type, each package that uses a Policy would compile the
// library's generic code again.
type addresses interface{ Contains(netip.Addr) bool }

// Parts are the facts of a call that a policy looks at, one bit each.
type Parts uint8

// The parts.
const (
	Models Parts = 1 << iota
	IPs
	Members
	Tools
	Providers
	Tiers
)

// Facts are what policies look at. Names are folded; see Fold.
type Facts struct {
	Model  string     // as the call names it; empty: it names none
	Alias  string     // by which the caller has reached Model, not folded; empty: none
	Known  []string   // the names of that model that an administrator or the price book vouches for; see NameModel
	Others []string   // further names that it may have
	Of     string     // "provider/model", if the price book knows only the provider
	IP     netip.Addr // unmapped; the zero Addr: the call names none
	Member string     // empty: the call names none
	Tool   string     // SERVER/TOOL, not folded; with it, the lists of tools count and those of models do not

	Forwarded string // the addresses that IP claims to forward for, with commas between them; each must pass, too

	Addresses []string // all that Member has had, if they have changed theirs; a list may have any of them

	Provider string // id of the provider that the call is sent to; empty: it names none

	Premium string // the expensive tier that the call asks for; see PremiumTier

	AnyModel bool // the policy that is asked exempts the call's team from its lists of models
}

// Compile compiles a policy's lists. An invalid address, which the control plane refuses, matches
// nothing.
func Compile(p *access.Policy) *Policy {
	c := &Policy{
		members: lists{NewNames(p.Members.Allow), NewNames(p.Members.Block)},
		allow:   ranges(p.IPs.Allow), block: ranges(p.IPs.Block),
		fallbacks: compileFallbacks(p.Fallbacks),
	}
	c.models.allow, c.aliases.allow = modelsAndAliases(p.Models.Allow)
	c.models.block, c.aliases.block = modelsAndAliases(p.Models.Block)
	if len(p.Models.Allow)+len(p.Models.Block) > 0 {
		c.Parts |= Models
	}
	if c.allow != nil || c.block != nil {
		c.Parts |= IPs
	}
	if !c.members.allow.Empty() || !c.members.block.Empty() {
		c.Parts |= Members
	}
	if p.Tools != nil {
		c.Parts |= Tools
		c.tools = lists{newNames(p.Tools.Allow, true), NewNames(p.Tools.Block)}
	}
	if p.Providers != nil {
		c.Parts |= Providers
		c.providers = lists{NewNames(p.Providers.Allow), NewNames(p.Providers.Block)}
	}
	if p.ForbidPremiumTiers {
		c.Parts |= Tiers
	}
	return c
}

// aliasPrefix is client.AliasPrefix.
const aliasPrefix = "alias:"

// modelsAndAliases compiles a list of models. Aliases keep their case, because a gateway routes by it.
func modelsAndAliases(list []string) (models, aliases Names) {
	var named, aliased []string
	for _, x := range list {
		if alias, ok := strings.CutPrefix(x, aliasPrefix); ok {
			aliased = append(aliased, alias)
		} else {
			named = append(named, x)
		}
	}
	return newModelNames(named), newNames(aliased, true)
}

func ranges(list []string) addresses {
	if len(list) == 0 {
		return nil
	}
	t := new(bart.Lite)
	for _, x := range list {
		if r, err := ParseRange(x); err == nil {
			t.Insert(r)
		}
	}
	return t
}

// ParseRange reads an address or a CIDR range. The result has the form in which addresses of calls
// are compared.
func ParseRange(text string) (netip.Prefix, error) {
	r, err := netip.ParsePrefix(text)
	if err != nil {
		a, aerr := netip.ParseAddr(text)
		if aerr != nil || a.Zone() != "" {
			return r, message.New("%q is not an IP address or range. Enter one such as 203.0.113.7 or 10.0.0.0/8.", text)
		}
		r = netip.PrefixFrom(a, a.BitLen())
	}
	if a := r.Addr(); a.Is4In6() {
		if r.Bits() < 96 {
			return r, message.New("%q has too short a prefix for an IPv4 range in IPv6 notation. Write the range in IPv4 notation, such as 10.0.0.0/8, or 0.0.0.0/0 for all IPv4 addresses.", text)
		}
		r = netip.PrefixFrom(a.Unmap(), r.Bits()-96)
	}
	return r.Masked(), nil
}

// Verdict is what a policy's lists say about a call.
type Verdict uint8

// The verdicts.
const (
	Passes Verdict = iota
	ModelBlocked
	ModelNotAllowed
	ModelMissing
	IPBlocked
	IPNotAllowed
	IPMissing
	MemberBlocked
	MemberNotAllowed
	MemberMissing
	ToolBlocked
	ToolNotAllowed
	_ // each part has three verdicts
	ProviderBlocked
	ProviderNotAllowed
	ProviderMissing
	TierBlocked
)

// Part returns the part because of which a call is refused.
func (v Verdict) Part() Parts { return 1 << ((v - 1) / 3) }

// Judge says whether the lists let a call pass. It allocates nothing.
func (p *Policy) Judge(f *Facts) Verdict {
	asksAboutProvider := f.Model == "" && f.Provider != ""        // as before an upload
	if v := p.judgeProvider(f); v != Passes && f.Provider != "" { // first, so that a gateway goes on to a provider that is allowed
		return v
	}
	if p.Parts&Models != 0 && f.Tool == "" && !asksAboutProvider && !f.AnyModel {
		if v := p.judgeModel(f); v != Passes {
			return v
		}
	}
	if p.Parts&IPs != 0 {
		if v := p.judgeAddresses(f); v != Passes {
			return v
		}
	}
	if p.Parts&Members != 0 {
		switch l := &p.members; {
		case f.Member != "" && l.block.Has(f.Member), slices.ContainsFunc(f.Addresses, l.block.Has):
			return MemberBlocked
		case l.allow.Empty():
		case f.Member == "":
			return MemberMissing
		case !l.allow.Has(f.Member) && !slices.ContainsFunc(f.Addresses, l.allow.Has):
			return MemberNotAllowed
		}
	}
	switch l := &p.tools; {
	case p.Parts&Tools == 0 || f.Tool == "" || NamesServer(f.Tool):
	case l.block.hasFolded(f.Tool):
		return ToolBlocked
	case !l.allow.Empty() && !l.allow.Has(f.Tool):
		return ToolNotAllowed
	}
	if p.Parts&Tiers != 0 && f.Premium != "" {
		return TierBlocked
	}
	return p.judgeProvider(f)
}

// judgeProvider lets pass what is sent to no provider: a call of a tool, and a check that names no model.
func (p *Policy) judgeProvider(f *Facts) Verdict {
	switch l := &p.providers; {
	case p.Parts&Providers == 0:
	case f.Provider != "" && l.block.hasFolded(f.Provider):
		return ProviderBlocked
	case l.allow.Empty():
	case f.Provider != "" && !l.allow.hasFolded(f.Provider):
		return ProviderNotAllowed
	case f.Provider == "" && f.Model != "" && f.Tool == "":
		return ProviderMissing
	}
	return Passes
}

// NamesServer reports whether a check's tool is SERVER/ alone. Such a check is of a message that calls no tool.
func NamesServer(tool string) bool { return tool != "" && strings.IndexByte(tool, '/') == len(tool)-1 }

// judgeModel looks at all names of the model; see NameModel.
func (p *Policy) judgeModel(f *Facts) Verdict {
	l := &p.models
	open := l.allow.Empty() && p.aliases.allow.Empty()
	switch {
	case f.Model == "":
		if open {
			return Passes
		}
		return ModelMissing
	case l.block.mayName(f):
		return ModelBlocked
	case !l.block.Empty() && hidesModel(f) && !l.allow.Has(f.Model):
		return ModelBlocked
	case f.Alias != "" && p.aliases.block.Has(f.Alias):
		return ModelBlocked
	case f.Alias != "" && !p.aliases.allow.Empty(): // two aliases may stand for one model, under different credentials
		if !p.aliases.allow.Has(f.Alias) {
			return ModelNotAllowed
		}
	case !open && !l.allow.surelyNames(f):
		return ModelNotAllowed
	}
	return Passes
}

// hidesModel reports whether the call names a preset, and nobody has said which model that runs.
func hidesModel(f *Facts) bool { return modelname.IsPreset(f.Model) && len(f.Known) == 0 }

// Detail explains in words why a call with these facts was refused.
func (v Verdict) Detail(f *Facts) string {
	switch v {
	case ProviderBlocked:
		return fmt.Sprintf("provider %q is blocked", f.Provider)
	case ProviderNotAllowed:
		return fmt.Sprintf("provider %q is not among those allowed", f.Provider)
	case ProviderMissing:
		return "the call names no provider, and only certain providers are allowed"
	case TierBlocked:
		return fmt.Sprintf("the service tier or speed %q is not allowed. Use the standard tier, or turn off fast mode", f.Premium)
	case ModelBlocked:
		if hidesModel(f) {
			return fmt.Sprintf("the preset %q could run a model that is blocked. Name the model too, as in MODEL@preset/NAME", f.Model)
		}
		return fmt.Sprintf("model %q is blocked", cmp.Or(f.Alias, f.Model))
	case ModelNotAllowed:
		return fmt.Sprintf("model %q is not among those allowed", cmp.Or(f.Alias, f.Model))
	case ModelMissing:
		return "the call names no model, and only certain models are allowed"
	case IPBlocked:
		return fmt.Sprintf("%s is blocked", f.address())
	case IPNotAllowed:
		return fmt.Sprintf("%s is not among those allowed", f.address())
	case IPMissing:
		return "the call names no IP address, and only certain addresses are allowed. Send the caller's address in the field ip"
	case MemberBlocked:
		return fmt.Sprintf("member %q is denied", f.Member)
	case MemberNotAllowed:
		return fmt.Sprintf("member %q is not among those allowed", f.Member)
	case ToolBlocked:
		return describeTool(f.Tool) + " is blocked"
	case ToolNotAllowed:
		return describeTool(f.Tool) + " is not among the allowed tools"
	case MemberMissing:
		return "the call names no member, and only certain members are allowed"
	}
	return ""
}

func describeTool(tool string) string {
	if tool == access.HostedMCP {
		return "an MCP server that the provider calls (" + tool + ")"
	}
	return fmt.Sprintf("tool %q", tool)
}

// judgeAddresses judges the caller's address, and each that it forwards for.
func (p *Policy) judgeAddresses(f *Facts) Verdict {
	verdict := p.judgeAddress(f.IP)
	for rest := f.Forwarded; rest != "" && verdict == Passes; {
		var text string
		text, rest, _ = strings.Cut(rest, ",")
		hop, err := netip.ParseAddr(text)
		if err != nil || hop.IsUnspecified() { // it stands for addresses that are not known
			return IPNotAllowed
		}
		verdict = p.judgeAddress(hop.Unmap())
	}
	return verdict
}

func (p *Policy) judgeAddress(a netip.Addr) Verdict {
	switch {
	case p.block != nil && a.IsValid() && p.block.Contains(a):
		return IPBlocked
	case p.allow != nil && !a.IsValid():
		return IPMissing
	case p.allow != nil && !p.allow.Contains(a):
		return IPNotAllowed
	}
	return Passes
}

// address names the call's addresses in a refusal.
func (f *Facts) address() string {
	if f.Forwarded == "" {
		return "address " + f.IP.String()
	}
	return fmt.Sprintf("address %s, or one that it forwards for (%s),", f.IP, f.Forwarded)
}
