// Package s3mock is an S3 server for tests, on loopback. It refuses what Amazon S3 documents that it refuses: a
// wrong signature, headers that must be signed and are not, a body that does not match its digests, and
// parts that are too small. It shares no code with the client that it tests.
//
// Files:
//
//	server.go     objects, multipart uploads and lists
//	signature.go  Signature Version 4
package s3mock
