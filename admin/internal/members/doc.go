// Package members serves who belongs to an account and may do what: members, roles, access tokens and SCIM.
//
// The rules of permissions are in package fsm/people. Package signin finds out who somebody is.
//
// Of the packages beside it, it may import api.
//
//	routes.go           the handlers and their routes
//	member.go           members and invitations
//	invitation.go       the mail that invites
//	mail.go             sending links, and what a response says of them
//	move.go             moving members, and who is in a team
//	import*.go          members from a spreadsheet: its rows and teams, the differences, their writes and mail
//	role.go             roles
//	role_choices.go     the roles that a caller may give
//	role_warnings.go    what a new role means for its team
//	role_explain.go     why a member may or may not do something
//	token.go            access tokens of the cluster
//	me.go               what the caller may do
//	scim_directory.go   connecting a directory
//	scim*.go            the users and groups that it sends; package scim speaks the protocol
package members
