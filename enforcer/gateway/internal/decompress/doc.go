// Package decompress reads gzip and zstd bodies within a bodies.Lease. Their size is measured before it is allocated.
//
// Only the gateway needs it. It stands apart from package bodies so that users of package client do not compile zstd.
package decompress
