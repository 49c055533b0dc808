// Package people keeps in the replicated state who works with Bursar. It is a module of package fsm,
// which explains how a command is carried out.
//
// A person signs in, with one email in the whole cluster. A member is a person in an account. A member
// has roles, each at one entity. A role allows actions at entities of its tier, which is an entity type.
//
// The log has decisions and no attempts. Random numbers, password hashes, encryption and signatures are
// made before a command is proposed, because the state machine has none of them. Applying the command
// checks every condition again, because the state may have changed since.
//
// Invariants:
//   - One function decides whether a member may do something: State.Judge. Applying a command asks it, too.
//   - One function says what a sign-in lacks, to enter an account or to change how one signs in: State.Lacks.
//   - Nobody gives more than he holds himself at the same entity, unless he appoints from the tier above.
//   - Only somebody with authority over every role of a member suspends them, or revokes their keys, in the whole account.
//   - An account that has had an active owner always has one.
//   - Nothing that a member asked for takes effect after the change that took his right to it: his commands
//     name the rights by which they were judged (schema.Actor.Basis), and are refused if these have changed.
//   - A suspension, a removal and a sign-out by an account's admin close that account to the sessions and
//     tokens that the person has. His other accounts are not theirs to close.
//   - Whatever else ends a person's sessions raises his epoch. A session or a personal token of another epoch is
//     good for nothing. So one entry ends all of them, on every node that has applied it.
//   - A one-time code, a recovery code, a passkey's challenge and an invitation work once: the entry that
//     accepts one also spends it.
//
// Files:
//
//	the module and its rows            state.go, signing.go, purge.go, sandbox.go
//	commands                           command.go
//	who may do what                    judge.go, allocate.go, own.go, permission*.go, role.go, backend.go
//	who belongs to an account          member.go, find.go, invite.go, change_member.go, suspension.go, put_role.go
//	acting in one's part alone         part.go
//	a member's team, and moves         team.go, move.go
//	memberships that end on a date     end_date.go
//	further roles, and their ends      further_role.go
//	who signs in, and with what        person.go, factor.go, session.go, own_token.go, expiry.go, reset_time.go
//	signing in, also from elsewhere    signin.go, reset.go, provider.go, signin_oidc.go, require.go
//	what a sign-in must still show     lack.go
//	whom tokens and logins stand for   trusted.go
//	what a company's directory says    scim.go, scim_command.go, scim_rename.go
//	a new address or name              address.go
//	erasing a removed member           erase.go
//	the first owner, and operators     setup.go, operators.go
package people
