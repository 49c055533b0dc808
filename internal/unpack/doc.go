// Package unpack reads records that were packed by hand: integers in little-endian order, and bytes.
// It also guards the decoder of msgpack against lengths that are wrong.
package unpack
