package provider

import (
	"encoding/json"
	"regexp"
	"strings"
)

// interactions is the format of Gemini's Interactions API, by the types of google-genai 3.12.0. As in Gemini's other
// bodies, a name of a request may have either spelling.
type interactions struct{}

var interactionsPath = regexp.MustCompile(`^/(v1|v1beta|v1alpha|v1beta1)(?:/projects/([^/]+)/locations/([^/]+))?/interactions$`)

func matchInteractions(path string) *Endpoint {
	parts := interactionsPath.FindStringSubmatch(path)
	if parts == nil {
		return nil
	}
	e := &Endpoint{Path: "/interactions", Action: "interactions", Dialect: Gemini, Cloud: CloudGemini, kind: conversation, format: interactions{}}
	e.Version, e.Project, e.Location = parts[1], parts[2], parts[3]
	isPlace := FitsPath(e.Project, ":") && IsRegion(e.Location)
	switch {
	case e.Project != "" && !isPlace:
		return nil
	case e.Project != "", e.Version == "v1beta1":
		e.Cloud = CloudVertex
	}
	return e
}

func (e *Endpoint) isInteraction() bool { return e.format == interactions{} }

func refuseMode(param, why string) error {
	return refuse(param, "Bursar's gateway cannot price an interaction with %s: %s.", param, why)
}

func (f interactions) readRequest(r *Request) error {
	r.threaded = true
	return eachProtoField(r.body, func(name string, value []byte) error {
		switch name {
		case "agent", "agentConfig":
			return refuseMode("agent", "an agent chooses its own models and tools. Name a model instead")
		case "environment":
			return refuseMode(name, "the provider does not report what its sandbox costs. Leave it out")
		case "webhookConfig":
			return refuseMode("webhook_config", "its result would bypass the gateway. Use stream instead")
		case "background":
			if string(value) != "false" {
				return refuseMode(name, "it would keep running where no budget can stop it. Use stream instead")
			}
		case "serviceTier":
			r.Tier = strings.ToLower(unquote(value))
			if r.Tier == "deferred" {
				return refuseMode("service_tier", "the deferred tier reports its usage later. Use flex instead")
			}
		case "model":
			r.Model, r.modelValue = unquote(value), r.where(value)
		case "stream":
			r.Stream = isTrue(value)
		case "store":
			r.threaded = string(value) != "false"
		case "previousInteractionId":
			return r.readPrevious("previous_interaction_id", value)
		case "cacheControl": // it can only turn the cache off
			r.prompt.explicit = true
		case "input", "systemInstruction":
			r.Input += r.prompt.read(value, name == "input")
		case "tools":
			r.Input += r.prompt.read(value, false)
			return eachOf(value, func(tool []byte) error { return f.readTool(r, tool) })
		case "generationConfig":
			return eachProtoField(value, r.readGenerationConfig)
		case "responseModalities":
			return r.readGenerationConfig(name, value)
		case "responseFormat":
			r.Input += r.prompt.read(value, false)
			return eachOf(value, func(format []byte) error {
				r.makes.read(member(format, "type"))
				return r.readGenerationConfig("imageConfig", format)
			})
		}
		return nil
	})
}

// readTool gives a tool the name that it has in generateContent, where it is billed alike.
func (interactions) readTool(r *Request, tool []byte) error {
	v, err := pick("tools", tool, "type")
	if err != nil {
		return err
	}
	switch name := camelCase(unquote(v[0])); name {
	case "function":
	case "toolSearch":
		r.offer("tool_search")
	case "mcpServer":
		return r.readGeminiTool("mcpServers", nil)
	case "":
		return refuse("tools", "A tool has no type. Give each one, such as function or google_search.")
	default:
		return r.readGeminiTool(name, nil)
	}
	return nil
}

// errorEvent ends a stream as the API's own errors do.
func (interactions) errorEvent(k Kind, message string) []byte {
	failure := map[string]string{"code": strings.ToLower(googleWords[k].Status), "message": message}
	data, _ := json.Marshal(map[string]any{"event_type": "error", "error": failure}) // strings do not fail
	return []byte("event: error\ndata: " + string(data) + "\n\n")
}

// spelled returns a path with each name as the body spells it, so that an edit adds no second spelling.
func (r *Request) spelled(path ...string) []string {
	object := r.body
	for i, name := range path {
		var below []byte
		_ = members(object, func(raw, value []byte) bool { // what is no object has no members
			if written := string(unescaped(raw)); camelCase(written) == camelCase(name) {
				path[i], below = written, value
			}
			return true
		})
		object = below
	}
	return path
}
