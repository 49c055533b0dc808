// Package attachment estimates the input tokens of a request's images and files. It does no I/O.
//
// Invariant: no file is an error, and reading one takes constant memory, and time in proportion to its size, up to a bound.
//
//	inline.go  files that a request has in base64
//	pdf.go     the pages of a PDF
//	audio.go   the length of a recording
//	request.go what package provider tells the meter
//	links.go   files that it names by an address or an id
package attachment
