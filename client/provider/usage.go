package provider

// Usage is what a call used, by the names of the price book.
type Usage struct {
	Input           int64 // all of it, the parts below included
	Cached          int64 // read from a cache
	CacheCreation   int64 // written to one
	CacheCreation1h int64 // of that, to one that lasts an hour
	InputAudio      int64
	InputImage      int64
	Output          int64 // all of it, the parts below included
	Reasoning       int64
	OutputAudio     int64
	OutputImage     int64
	Images          int64 // made, where they are billed by the piece
	Characters      int64 // spoken, where they are billed by the piece
	Millis          int64 // of a recording, where it is billed by its duration
	Searches        int64 // of the web, by the provider
}

// Amounts returns u by capability, with one request and without zeros.
func (u Usage) Amounts() map[string]int64 {
	m := map[string]int64{"requests": 1}
	for _, a := range []struct {
		name   string
		amount int64
	}{
		{"input_tokens", u.Input}, {"cached_tokens", u.Cached},
		{"cache_creation_tokens", u.CacheCreation}, {"cache_creation_1h_tokens", u.CacheCreation1h},
		{"input_audio_tokens", u.InputAudio}, {"input_image_tokens", u.InputImage},
		{"output_tokens", u.Output}, {"reasoning_tokens", u.Reasoning},
		{"output_audio_tokens", u.OutputAudio}, {"output_image_tokens", u.OutputImage},
		{"output_images", u.Images}, {"search_queries", u.Searches},
		{"input_characters", u.Characters}, {"input_seconds", u.Millis},
	} {
		if a.amount > 0 {
			m[a.name] = a.amount
		}
	}
	return m
}

// first returns the first number of those members of b that are there.
func first(b []byte, names ...string) int64 {
	for _, name := range names {
		if v := member(b, name); !isNull(v) {
			return integer(v)
		}
	}
	return 0
}

// openAIUsage reads the usage object of chat, completions, responses, embeddings and images.
func openAIUsage(b []byte) Usage {
	in := member(b, "prompt_tokens_details")
	if in == nil {
		in = member(b, "input_tokens_details")
	}
	out := member(b, "completion_tokens_details")
	if out == nil {
		out = member(b, "output_tokens_details")
	}
	return Usage{
		Input:         first(b, "prompt_tokens", "input_tokens"),
		Cached:        first(in, "cached_tokens"),
		CacheCreation: first(in, "cache_write_tokens"),
		InputAudio:    first(in, "audio_tokens"),
		InputImage:    first(in, "image_tokens"),
		Output:        first(b, "completion_tokens", "output_tokens"),
		Reasoning:     first(out, "reasoning_tokens"),
		OutputAudio:   first(out, "audio_tokens"),
		OutputImage:   first(out, "image_tokens"),
	}
}

// anthropicUsage adds a usage object of messages to what was told before. The last event of a
// stream repeats only a part of it.
func anthropicUsage(b []byte, before Usage) Usage {
	u := before
	fresh := before.Input - before.Cached - before.CacheCreation
	_ = members(b, func(name, value []byte) bool {
		if isNull(value) {
			return true
		}
		switch string(name) {
		case "input_tokens":
			fresh = integer(value)
		case "cache_read_input_tokens":
			u.Cached = integer(value)
		case "cache_creation_input_tokens":
			u.CacheCreation = integer(value)
		case "cache_creation":
			u.CacheCreation1h = integer(member(value, "ephemeral_1h_input_tokens"))
		case "output_tokens":
			u.Output = integer(value)
		case "server_tool_use":
			u.Searches = integer(member(value, "web_search_requests"))
		}
		return true
	})
	u.Input = fresh + u.Cached + u.CacheCreation
	return u
}
