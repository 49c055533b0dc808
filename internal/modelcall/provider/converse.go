package provider

import (
	"bytes"
	"cmp"
)

// converse is the format of Bedrock's Converse API.
type converse struct{}

var converseDecisive = []string{"inferenceConfig", "serviceTier", "performanceConfig", "toolConfig", "additionalModelRequestFields"}

func (converse) readRequest(r *Request) error {
	r.Stream = r.Endpoint.streams
	return r.eachParameter(converseDecisive, func(name string, value []byte) error {
		switch name {
		case "messages", "system", "outputConfig", "promptVariables":
			r.Input += r.prompt.read(value, name == "messages")
		case "toolConfig":
			r.Input += r.prompt.read(value, false)
			return eachOf(member(value, "tools"), func(tool []byte) error {
				if hosted := unquote(at(tool, "systemTool", "name")); hosted != "" {
					r.Tools = addOnce(r.Tools, Tool{Type: plainName(hosted)}, maxTools)
				}
				return nil
			})
		case "inferenceConfig":
			v, err := pick(name, value, "maxTokens")
			r.Limit = max(r.Limit, integer(v[0]))
			return err
		case "serviceTier":
			v, err := pick(name, value, "type")
			r.Tier = unquote(v[0])
			return err
		case "performanceConfig":
			v, err := pick(name, value, "latency")
			r.Speed = cmp.Or(speedOf(unquote(v[0])), r.Speed)
			return err
		case "guardrailConfig":
			r.marks.add(markGuardrail)
		case "additionalModelRequestFields":
			return r.readModelFields(value)
		}
		return nil
	})
}

// readModelFields reads the parameters that Bedrock hands to the model, such as Claude's thinking and tools.
func (r *Request) readModelFields(object []byte) error {
	return eachField(object, decisive, func(name string, value []byte) error {
		switch name {
		case "model", "stream", "stream_options":
			return refuse("additionalModelRequestFields", "additionalModelRequestFields has %q, which the URL already determines. Leave it out.", name)
		case "service_tier", "speed":
			if isEmpty(value) { // it must not take back what serviceTier or performanceConfig says
				return nil
			}
		}
		return r.readField(name, value)
	})
}

func (c converse) readAnswer(a *Answer, r *Request, body []byte) {
	output, err := c.open(a, body)
	a.Broken, a.hasOutput = err != nil, !isEmpty(output)
	if a.Broken && output == nil {
		output = append(body[:len(body):len(body)], ` "`...) // closes a string that was cut
	}
	if a.report.n[slotOutput] == 0 || !a.believable(r) {
		a.sayConverse(output)
	}
	if len(r.Tools) > 0 {
		_ = elements(at(output, "message", "content"), func(block []byte) bool { a.readToolUse(member(block, "toolUse")); return true })
	}
	a.Told = a.believable(r)
}

// open reads a response, or the metadata at the end of a stream.
func (converse) open(a *Answer, body []byte) (output []byte, err error) {
	err = members(body, func(name, value []byte) bool {
		switch string(name) {
		case "output":
			output = value
		case "usage":
			a.readConverseUsage(value)
		case "stopReason":
			a.readStopReason(value)
		case "serviceTier":
			keep(&a.Tier, member(value, "type"))
		case "performanceConfig":
			a.Speed = speedOf(shortString(member(value, "latency")))
		case "trace":
			a.Model = BedrockModel(shortString(at(value, "promptRouter", "invokedModelId")))
		}
		return true
	})
	return output, err
}

func (c converse) readEvent(s *Stream, name, d []byte) {
	r := s.request
	switch string(name) {
	case "contentBlockStart":
		s.hasOutput = s.hasOutput || !isOpening(member(d, "start"))
		s.sayConverse(member(d, "start"))
		if s.readToolUse(at(d, "start", "toolUse")) {
			s.compose(r)
		}
	case "contentBlockDelta":
		delta := member(d, "delta")
		s.hasOutput = s.hasOutput || !isOpening(delta)
		s.Thinking = bytes.Contains(delta, []byte(`"reasoningContent"`))
		s.sayConverse(delta)
	case "contentBlockStop":
		s.Thinking = false
	case "messageStop":
		s.hasOutput = true
		s.readStopReason(member(d, "stopReason"))
		s.Final = true // only the usage follows, and a budget must not cut that off
	case "metadata":
		_, err := c.open(&s.Answer, d)
		s.Ended, s.Broken, s.Told = true, err != nil, s.believable(r)
		s.compose(r)
	}
}

func (a *Answer) readStopReason(reason []byte) {
	a.intervened = string(reason) == `"guardrail_intervened"`
}

func (a *Answer) sayConverse(b []byte) {
	_ = eachString(b, func(name, s []byte) {
		switch string(name) {
		case "role", "signature", "toolUseId", "redactedContent", "bytes":
		default:
			a.say(s)
		}
	})
}

// readToolUse reports whether a tool ran at AWS. No usage has its fee.
func (a *Answer) readToolUse(use []byte) bool {
	hosted := string(typeOf(use)) == "server_tool_use"
	if hosted {
		a.tools.marks.add("tool", unquote(member(use, "name")))
	}
	return hosted
}

var converseFields = fields{
	"inputTokens": amount(slotInput), "outputTokens": amount(slotOutput), "totalTokens": amount(slotTotal),
	"cacheReadInputTokens": amount(slotCached), "cacheReadInputTokenCount": amount(slotCached),
	"cacheWriteInputTokens": amount(slotWritten), "cacheWriteInputTokenCount": amount(slotWritten),
}

func (a *Answer) readConverseUsage(usage []byte) {
	a.readUsageWith("usage", converseFields, usage, func(now *report, name, value []byte) bool {
		if string(name) != "cacheDetails" {
			return false
		}
		_ = elements(value, func(detail []byte) bool {
			switch ttl, tokens := unquote(member(detail, "ttl")), member(detail, "inputTokens"); {
			case ttl == "5m" || !isNonZero(tokens):
			case ttl == "1h":
				now.readAmount(slotWritten1h, tokens, path{}.with(name))
			default:
				now.marks.add("usage.cacheDetails", ttl)
			}
			return true
		})
		return true
	})
}

// readUsageWith reads a usage object by a table. special gets each member first, and reports whether it took it.
func (a *Answer) readUsageWith(root string, table fields, usage []byte, special func(now *report, name, value []byte) bool) {
	a.keepObject(keptUsage, usage)
	now := &a.report
	*now = report{root: root}
	err := members(usage, func(name, value []byte) bool {
		if !isNull(value) && (special == nil || !special(now, name, value)) {
			now.read(table[string(name)], value, path{}.with(name))
		}
		return true
	})
	if err != nil {
		now.garbled = true
		now.marks.add(root)
	}
}
