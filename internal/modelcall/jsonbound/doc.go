// Package jsonbound decodes JSON from outside with a bound on what that allocates.
//
// A bound on bytes is not enough: each "0," in a list takes two bytes to send, and from 16 bytes to hundreds to hold.
// So the values of a document are counted before it is decoded.
package jsonbound
