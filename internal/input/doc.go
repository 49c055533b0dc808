// Package input reads files as people save them. Every command and upload opens its input here, so
// that a file from Windows, a spreadsheet or an archive means what a clean one does.
//
// What cannot be read for certain is refused, and a limit refuses a file and never cuts it off.
//
//	text.go    gzip, encodings and line ends, as a stream; size limits
//	yaml.go    one YAML document, with the text of its scalars
//	yaml_tree.go the same, for a reader that walks it
//	yaml_expand.go aliases and large maps, in linear time
//	json.go    one JSON value, and whole numbers as other programs write them
//	explain.go decoders' errors, without Go's types
//	secret.go  files that hold one secret, and references to the environment
//	json_node.go JSON where YAML may stand
//	help.go    an account's help text and link
//	shell.go   commands that people paste
//	null.go    null among numbers
//	header.go, url.go the names of headers and the addresses that people give
package input
