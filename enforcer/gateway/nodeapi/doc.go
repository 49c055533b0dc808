// Package nodeapi has what only a gateway asks of a node: the JSON of the routes below /v1/gateway/, which the node's
// server shares, and the methods that send it through a client.Client. Applications need none of it.
//
// Nodes are upgraded before gateways. So a node must go on serving these routes as the last release's gateway calls them.
//
//	client.go    Client, and the query that most routes take
//	setup.go     an account's providers, sinks, services, settings and entities
//	callers.go   tokens, and the requests of a key's holder
//	objects.go   stored responses, files and other objects
//	approval.go  calls that wait for an approval, and their cancellation
//	reports.go   refusals, exposed keys and the health of providers
package nodeapi
