package vendorerror

import (
	"regexp"
	"strings"
)

// overflowWords are how providers say that the input is too long. The sources are the providers' own errors, as LiteLLM
// (exception_mapping_utils.py), pi (overflow.ts) and https://github.com/anomalyco/opencode/pull/45834 collect them.
var overflowWords = regexp.MustCompile(`(?i)` + strings.Join([]string{
	`context[_ ](length|window|size)[_ ](has been |is )?exceeded`, // OpenAI, Z.ai
	`exceed_context_size`,                           // llama.cpp
	`(prompt|input)( is)? too long`,                 // Anthropic, Bedrock, Ollama
	`maximum (context|prompt|input) (length|limit)`, // OpenAI, vLLM, Mistral, xAI
	`exceed(s|ed)? (the )?(available |model's |model |max |maximum )?context (window|size|limit|length)`,
	`(longer|greater) than the (model's |maximum )?(context|model) length`, // SGLang, LM Studio, vLLM
	`context (length|size) is only \d|context length of only \d`,           // vLLM, LM Studio
	`but the configured context size is`,                                   // DS4
	`tokens in request more than max tokens allowed|number of input tokens exceeds`,
	`(input|prompt) token count.{0,40}exceeds`, // Gemini, GitHub Copilot
	`input tokens exceed the configured limit`, // OpenAI
	`too many input tokens`,                    // Bedrock
	`exceeded model token limit`,               // Kimi
	`reduce the length of the messages`,        // Groq
	`range of input length should be`,          // DashScope
	`context window exceeds limit`,             // MiniMax
	`current length is \d+ while limit is`,     // Cerebras
	`tokens \+ .max_new_tokens. must be`,       // TGI, Together
	`(prompt|input)( length)?( \(?[\d,]+( tokens)?\)?)? exceeds (the )?max(imum)?( allowed)?( input| model)? length`,
}, "|"))

// SaysOverflow reports whether an error's words say that the input exceeds the context window.
func SaysOverflow(words string) bool { return overflowWords.MatchString(words) }
