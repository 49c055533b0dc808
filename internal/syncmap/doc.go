// Package syncmap holds a sync.Map behind a type that does not name it.
//
// A sync.Map is made of generic code. If an exported name leads to a field of that type, then every importer compiles
// the generic code again. A test in internal/test/archtest finds such fields.
package syncmap
