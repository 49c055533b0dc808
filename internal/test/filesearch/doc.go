// Package filesearch finds a text in the files of a data directory or an archive, also where they are compressed.
// Tests use it to show that erased data has left a disk.
//
// It reads bytes, not databases, so it also sees what a database has deleted and still keeps: overwritten rows of a
// Pebble table, old write-ahead logs and manifests, and free pages of a bbolt file.
package filesearch
