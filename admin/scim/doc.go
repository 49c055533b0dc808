// Package scim serves the protocol of SCIM 2.0 (RFC 7644) for resources that its caller keeps.
//
// It is not for: authentication, storage, or what a user or a group means. Bulk requests, sorting and
// entity tags are not supported, and discovery says so.
//
// A directory sends all that it knows of a person, and an error would hold back the rest. So an attribute
// that the resource type does not list is accepted and dropped, and a Handler never sees it.
//
//	server.go      routing, bodies and responses
//	error.go       errors
//	schema.go      resource types, their attributes, and the checking of values
//	discovery.go   /ServiceProviderConfig, /ResourceTypes and /Schemas
//	list.go        queries and pages, by GET and by POST .search
//	project.go     attributes and excludedAttributes
//	patch.go       the operations of a PATCH
//	parse.go       the grammar of filters and paths
//	filter.go      whether a resource matches a filter
package scim
