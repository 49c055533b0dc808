// Package dev is `bursar dev`: real nodes in one process, with a demo company that uses only the public APIs.
//
// It is not for: production, or generating the company's people, which bench/company does.
//
//	dev.go, gateway.go   the nodes and the gateway, from the start to the stop
//	owner.go             the owner's password
//	demo*.go             the demo's accounts, their outside services and their traffic
//	company.go           the generated people and their history
//	tour.go              one call for each feature
package dev
