// Package guardrail has an outside service judge the texts of a call, and applies its verdict. It detects nothing
// itself, and knows no API's schema: every string is a text, unless exempt.go says otherwise.
//
// # Invariants
//
//   - A body without a finding passes byte for byte. A mask changes only the bytes that differ.
//   - No text of a stream passes before a guardrail has seen it.
//   - Only a valid verdict lets a text pass, unless the guardrail fails open or observes.
//   - Between calls it keeps hashes, offsets and the service's replacements. No error has a text or a part of one,
//     except Error.Reason, which is for the caller alone.
//
// # Files
//
//	screen.go     the guardrails of one call, and their modes
//	verdict.go    verdicts for many texts: batches, and the memory of earlier ones
//	memory.go     what verdicts and masks take of the account's memory
//	service.go    LiteLLM's generic guardrail API
//	bedrock.go    Bedrock's ApplyGuardrail
//	document.go   the texts of a body, and the body with changed texts
//	json.go       the walk over JSON
//	exempt.go     what is no text
//	token.go      the texts in a reasoning token
//	edit.go       differences between texts, and their places in JSON strings
//	stream.go     which events of a stream are held, and when they are scanned
//	event.go      server-sent events and AWS's frames
package guardrail
