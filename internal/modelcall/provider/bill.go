package provider

import "cmp"

// reported is what the usage objects of a response have said so far.
type reported struct {
	report      report // usage
	toolReport  report // tool_usage
	imageReport report // its image_gen
	imageModel  string
	iterations  []iteration
	listMarks   marks // of the iterations
	otherMarks  marks // of usage objects under unknown names

	billedTier string // as a cloud reports it; it wins over the one in the model's own usage

	intervened bool // a guardrail of Bedrock's has replaced the output

	refused bool
	refusal string // its category
	kept    [keptObjects][]byte
}

// readUsage reads the usage objects of a response or an event.
func (a *Answer) readUsage(r *Request, e envelope) {
	if !isNull(e.usage) {
		a.readMainUsage(r, e.usage)
	}
	if !isNull(e.toolUsage) {
		a.keepObject(keptTools, e.toolUsage)
		a.toolReport = readReport("tool_usage", toolUsageFields, e.toolUsage)
		if usage := a.toolReport.imageTool; usage != nil {
			a.imageReport = readReport("tool_usage.image_gen", usageFields, usage)
		}
		a.toolReport.usageParts, a.imageReport.usageParts = usageParts{}, usageParts{}
	}
	if !isNull(e.svgUsage) {
		a.keepObject(keptSVG, e.svgUsage)
		a.tools.svg = nil
		a.tools.readSVG(r, e.svgUsage)
	}
	if a.tools.images > 0 || a.imageReport.tokens() > 0 { // the response repeats the tools, with their defaults
		_ = elements(e.tools, func(tool []byte) bool {
			if string(typeOf(tool)) == "image_generation" {
				keep(&a.imageModel, member(tool, "model"))
			}
			return true
		})
	}
}

func (a *Answer) readMainUsage(r *Request, usage []byte) { a.readMainUsageBy(usageFields, r, usage) }

func (a *Answer) readMainUsageBy(table fields, r *Request, usage []byte) {
	now := readReport("usage", table, usage)
	if now.n == [slots]int64{} && now.marks == nil && now.iterations == nil && a.report.tokens() > 0 {
		return // zeros do not take back what was reported
	}
	a.keepObject(keptUsage, usage)
	keep(&a.Tier, now.tier)
	keep(&a.Speed, now.speed)
	keep(&a.Region, now.region)
	if now.iterations != nil {
		a.listMarks = nil
		a.iterations = readIterations(r.Endpoint, now.iterations, &a.listMarks)
		for _, it := range a.iterations {
			if it.kind == lastFallback {
				a.Model = cmp.Or(it.model, a.Model)
			}
		}
	}
	if r.Endpoint.CachesOnRequest() {
		a.report.update(now.counts)
		now.counts = a.report.counts
		now.marks.addAll(a.report.marks)
	}
	a.report = now
	a.report.usageParts = usageParts{}
}

// readStop reads Anthropic's stop_details.
func (a *Answer) readStop(details []byte) {
	if string(typeOf(details)) == "refusal" {
		a.refused, a.refusal = true, category(details)
	}
}

func (c *counts) hasInput() bool {
	return c.tokens() > c.n[slotOutput] || c.n[slotTotal] > c.n[slotOutput]
}

// believable reports whether the usage can be all that the call used. Some servers send zeros for what
// they do not count, so a zero is believed only if nothing shows that it is wrong. A guardrail's text does not:
// if it has blocked the prompt, no model ran.
func (a *Answer) believable(r *Request) bool {
	c := &a.report
	switch {
	case c.garbled:
		return false
	case r.Endpoint.Media() && c.tokens()+c.n[slotMillis]+c.n[slotInputAudio] > 0:
		return true
	case c.tokens() == 0 && len(a.iterations) > 0: // a request for a compaction alone
		return true
	case c.n[slotOutput] > 0 && c.n[slotCredits]+c.n[slotTicks]+c.n[slotDollars] > 0: // the bill is made of these numbers
		return true
	case r.InputImages() > 0 && c.has(slotInput): // an image without text has no tokens
		return true
	case !c.hasInput():
		return c.has(slotInput) && c.has(slotOutput) && c.n == [slots]int64{} && c.marks == nil &&
			(a.intervened || !a.hasOutput && a.made == 0) && !a.Broken && !r.Endpoint.Media()
	}
	return a.made == 0 || c.n[slotOutput]+c.n[slotReasoning] > 0 || c.n[slotTotal] > c.tokens()
}

// compose works out the usage, parts, cost and marks from all that has been read.
func (a *Answer) compose(r *Request) {
	var m marks
	a.Extra, a.Tier = nil, cmp.Or(a.billedTier, a.Tier)
	a.Usage = a.report.usage(r.Endpoint, cmp.Or(a.Model, r.Model), &m)
	if a.least = 0; a.Usage.Input == 0 {
		a.least = a.Usage.Output
	}
	a.Cost, a.CostStated = a.report.cost(r.CostInDollars, &m)
	a.CostStated = a.CostStated && (a.Told || a.Cost > 0 && a.Ended)
	m.addAll(a.listMarks)
	a.addIterations(r, &m)
	if a.refused && a.Told && a.Usage.Output == 0 && !billsRefusal(a.refusal, &m) {
		a.Usage = Usage{}
	}
	a.addTools(r, &m)
	if !a.Failed {
		a.Usage.InputImages = r.InputImages()
	}
	if !a.CostStated {
		a.markTerms(r, &m)
		m.addAll(a.otherMarks)
	}
	if a.Broken {
		m.add("response")
	}
	a.Uncertain = m
}

func (a *Answer) markTerms(r *Request, m *marks) {
	if tier, known := TierOf(cmp.Or(a.Tier, r.Tier)); !known {
		m.add("service_tier", tier)
	} else if a.Tier == tierOffPeak {
		m.add("service_tier", tierOffPeak)
	}
	speed := cmp.Or(a.Speed, r.Speed)
	if _, known := speeds[speed]; !known && !r.HasCompletionWindow() {
		m.add("speed", speed)
	}
	m.addAll(r.marks)
}
