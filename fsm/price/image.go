package price

import (
	"slices"
	"strings"
)

// The price map has the price of an image by size and quality as an entry of its own, named
// "[provider/][quality/]WIDTH-x-HEIGHT/model".

// sized is such an entry.
type sized struct {
	quality       string // empty: any
	width, height int64
	model         *Model
}

var qualities = []string{"standard", "hd", "low", "medium", "high"}

// maxSide bounds the pixels of an image's side.
const maxSide = 1 << 16

func (l *layer) indexSized(m *Model) {
	if model, s := splitSized(m.Name); s.width > 0 {
		s.model = m
		l.sized[model] = append(l.sized[model], s)
	}
}

// splitSized returns an entry's name without its size and quality, and those. Most entries have none.
func splitSized(name string) (model string, s sized) {
	if !strings.Contains(name, "-x-") {
		return name, s
	}
	parts := strings.Split(name, "/")
	for i, part := range parts[:len(parts)-1] {
		if s.width, s.height = parseSize(part); s.width == 0 {
			continue
		}
		from := i
		if i > 0 && slices.Contains(qualities, parts[i-1]) {
			from, s.quality = i-1, parts[i-1]
		}
		return strings.Join(slices.Delete(parts, from, i+1), "/"), s
	}
	return name, s
}

// WithoutSize returns the name of an entry's model: dall-e-3 for hd/1024-x-1024/dall-e-3.
func WithoutSize(name string) string {
	model, _ := splitSized(name)
	return model
}

// parseSize reads "1792x1024" or "1792-x-1024". It returns zeros for anything else.
func parseSize[T Text](size T) (width, height int64) {
	number := func(at int) (n int64, end int) {
		for end = at; end < len(size) && size[end] >= '0' && size[end] <= '9' && n <= maxSide; end++ {
			n = 10*n + int64(size[end]-'0')
		}
		return n, end
	}
	width, at := number(0)
	switch rest := size[at:]; {
	case len(rest) > 3 && equal(rest[:3], "-x-"):
		at += 3
	case len(rest) > 1 && rest[0] == 'x':
		at++
	}
	height, end := number(at)
	if end != len(size) || min(width, height) == 0 || max(width, height) > maxSide {
		return 0, 0
	}
	return width, height
}

// imagePrice is what one generated image costs: units at a price.
type imagePrice struct {
	model *Model
	price *fixedPrice // nil: there is none
	usage Usage       // OutputImages or OutputPixels
	units int64
}

// perImage returns the price of one image with that many pixels, 0 if unknown. The map has some
// prices of generated images under input_cost_per_image and input_cost_per_pixel, and zeros in the
// fields that do not count.
func (m *Model) perImage(tier Tier, pixels int64) (found imagePrice) {
	for _, b := range [...]base{baseOutputImage, baseInputImage, baseOutputPixel, baseInputPixel} {
		p := imagePrice{model: m, price: m.findBase(b, tier, 0), usage: OutputImages, units: 1}
		if b == baseOutputPixel || b == baseInputPixel {
			p.usage, p.units = OutputPixels, pixels
		}
		if p.price == nil || p.units == 0 || b == baseInputImage && m.find(OutputImageTokens, tier, 0) != nil {
			continue
		}
		if found = p; p.price.value.Coef != 0 || b == baseOutputImage {
			break
		}
	}
	return found
}

func (p imagePrice) nano() int64 {
	if p.price == nil {
		return -1
	}
	var s sum
	s.add(p.price.hi, p.price.lo, p.units, 0)
	nano, err := s.nano()
	if err != nil {
		return MaxCost
	}
	return nano
}

// findSized returns a model's entries by size, and which name of the call found them. m is the
// model's own entry or nil; a layer below it has no say.
func findSized[T Text](b *Book, m *Model, c *Call[T], found int) (list []sized, name int) {
	names := c.names() // that a further layer is asked for
	for _, l := range b.stack() {
		for i := range names {
			sizes := l.sized[string(c.name(i))]
			if sizes == nil || !c.mayFind(i, sizes[0].model) {
				continue
			}
			entry := sizes[0].model
			byLayer := !b.exactFirst || entry.isForEverySeller()
			isEarlyEnough := m == nil || i <= found
			switch {
			case byLayer && isEarlyEnough, byLayer && entry.layer > m.layer:
				return sizes, i
			case !isEarlyEnough:
				continue
			}
			list, name, names = sizes, i, i
			break
		}
		if m == nil || l.names[m.Name] != m {
			continue
		}
		if list == nil {
			return l.sized[m.Name], found
		}
		break
	}
	return list, name
}

// chooseImage returns the price of one image of a call. If no entry has its size and quality, it
// returns the highest price that may apply, and sure is false.
func chooseImage[T Text](b *Book, m *Model, list []sized, c *Call[T]) (best imagePrice, sure bool) {
	width, height := parseSize(c.Size)
	own := m.perImage(c.Tier, width*height)
	plain := len(c.Quality) == 0 || equal(c.Quality, "standard")
	if len(list) == 0 || own.price != nil && plain && len(c.Size) == 0 {
		return own, true
	}
	const ( // how well an entry fits
		other = iota
		sameSize
		anyQuality
		same
	)
	bestFit := other
	for _, s := range list {
		fit := sameSize
		switch {
		case s.width != width || s.height != height:
			fit = other
		case equal(c.Quality, s.quality) || plain && s.quality == "standard":
			fit = same
		case s.quality == "":
			fit = anyQuality
		}
		p := b.dated(s.model, c.At).perImage(c.Tier, s.width*s.height)
		if p.price != nil && (fit > bestFit || fit == bestFit && p.nano() > best.nano()) {
			best, bestFit = p, fit
		}
	}
	if bestFit < anyQuality && own.price != nil {
		return own, false
	}
	return best, bestFit >= anyQuality
}
