// Package togateway converts the API's types to the gateway's. It is apart from package wire, because the data plane does
// not import the gateway.
//
//	provider.go   a provider
package togateway
