// Package accounts serves accounts and their trees of entities.
//
// Of the packages beside it, it may import api, budgets and keys.
//
//	routes.go           the handlers and their routes
//	account.go          accounts and their settings
//	account_delete.go   closing an account; the nodes' scrubs
//	entity.go           creating and moving entities
//	entity_archive.go   archiving them, and the plans that outlast that
//	entity_sync.go      making a subtree equal to a list
//	entity_sign_up.go   the customer and the first plan that such a sync may add
//	entity_observe.go   who may have an entity observe
//	catalog.go          entity types and capabilities
//	search.go           finding entities, keys and events
//	erasure.go          pseudonyms, and erasing a person
package accounts
