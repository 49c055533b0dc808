// Package tokenizer counts the tokens of a text as OpenAI's models do. It neither encodes nor decodes, and a
// special token such as <|endoftext|> is ordinary text to it.
//
// The library github.com/tiktoken-go/tokenizer does the same, but its vocabularies are Go source, which is slow
// to compile and large in a program. So only the tests use it: they compare the vocabularies and the counts
// with its own.
//
// A vocabulary's file is gzip of its tokens in the order of their ranks, each after a byte with its length.
// `go test ./internal/tokenizer -update` writes the files from the library.
//
//	vocabulary.go  the vocabularies, and how a text is split into pieces
//	merge.go       how many tokens a piece is
package tokenizer
