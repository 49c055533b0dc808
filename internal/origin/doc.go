// Package origin says where a request has come from: how the links begin that a server gives to its caller (origin.go),
// and which addresses an IP rule judges (addresses.go).
package origin
