// Package change compares, merges and words settings. It is pure: documents go in, and documents or text come out.
// Previews, edits, the audit trail, `bursar apply`, its dry run and exports all use it, and know no field themselves.
//
// A setting is declared once, as a field of a wire type in package client. Its Go type gives its Shape, and its tags
// say the rest:
//
//	identity:" per |key"   it tells an item from the others of its list. In the item's name it follows the text
//	                       before the bar; the value after the bar is left out of the name
//	unit:"capability"      an amount of the capability beside it or around it. Others: usd; key, where a map's keys are
//	                       capabilities; ms; percent
//	unset:"hard"           what the server gives it if a write leaves it out. "=limit" is the field beside it, "=account"
//	                       the account's id, and "kind: bedrock=drain cancel" goes by the field kind
//	omitted:"stays"        a PUT that leaves it out keeps it, by KeepOmitted. Null clears it, and apply and --replace send that
//	omitted:"kept"         its handler keeps it too, but edits and files repeat it, so only the reference marks it
//	replace:"keeps"        beside omitted: apply and --replace keep it too, and its handler sees to that
//	stored:"no"            it only says how to write, so it is no difference
//	empty:"meant"          a change that follows from its empty value is what the write is for, and gets no warning
//	merge:"add"            an edit adds to the list, and does not replace it. "whole": an edit replaces the object
//	shownBy:"header_names" it is a secret, of which responses have only that other field
//	secret:"url"           a URL whose path or query may be a token; see secret_url.go. Only for a resource's own fields
//	address:"member"       it takes any of a member's addresses, and the server stores the first. "subject": after member:
//	managedBy:"source"     the list's items that have that field are kept by something else, so no write lists them
//	label:"alerts"         what people call it, if not its name. %s stands for the label of the object that has it
//	item:"per-member"      a word before the name of each budget in the list
//	rule:"block"           the list blocks or allows what it names
//	cleared:"…"            a sentence that says what follows if a write clears it
//	lost:"is no longer …"  what a warning says of the resource if a write clears it. %s stands for the former value
//	entity:"team"           it names an entity, which errors call so. below:"under": only one below the resource's field under counts
//	file:"rates"           its key in a file of apply, which also takes its name and an alias:"metric". "-": none
//
// By its Shape alone, an edit replaces a value and a plain list, adds to a map, and changes the items of a list by
// their identity. The routes' generated test holds each declared default to what the server does.
//
//	setting.go    reading the declarations
//	object.go     documents
//	secret_url.go URLs that may hold a token
//	identity.go   the names of budgets and other items, and which stored one a write means
//	entity.go    the entities that a resource names, and what remains of it without one
//	diff.go       the differences of two documents, and the losses among them
//	merge.go      edits: by the names of fields, from an earlier form, and of the fields that a PUT leaves out
//	remove.go     taking a field or an item out of a resource, as commands name it
//	words.go      values for commands, and for people
package change
