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
//
// # Rare cases of a spreadsheet
//
//   - In a workbook, the first visible sheet with an email column is read, with its hidden rows. Without a known heading
//     for email, the column that contains addresses is read, but never a manager's, private or recovery address.
//   - The department is also used where a team's cell is empty. A row without an address is skipped and counted. With
//     remove-missing it is an error, because its member would be removed.
//   - An inactive row does not count if the person has another row. Somebody who is suspended both in the sheet and here
//     stays suspended, and remove-missing keeps a member whose former address is in the sheet.
//
// # Rare cases of teams and leavers
//
//   - If the inviter manages only part of the account, the team's limit and models apply once the invitation is accepted.
//     A removed member who is invited again keeps their old team, unless the inviter manages it.
//   - A call that runs during a move is charged once, to the old team, and does not count against the new team's default.
//     If a group causes a move between teams with their own defaults, only usage that one of the member's budgets has
//     counted is deducted.
//   - If only a lead had invited a person who never joined, canceling the invitation does not block calls that name them.
//   - If an invitation and its end date both came from below the account, and the invitation is not accepted yet, the
//     date only cancels it.
//   - A SCIM group's PATCH answers 204, or the group if the query has attributes. A group keeps its mappings when its
//     external id changes. The audit trail records that, a renaming, and a last owner whom the directory could not
//     deactivate.
package members
