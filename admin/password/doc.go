// Package password hashes people's passwords, and says which are good enough.
//
// Hashing takes 19 MiB and some 50 ms of a processor on purpose, so that a stolen hash is dear to guess
// at. The same processors decide about AI calls. So a node hashes at most two passwords at once, and rests
// between them. It rests longer while it has many checks to decide.
//
//	how a hash is written, and compared   hash.go
//	how many at once                      queue.go
//	which passwords are good              rule.go, common.go
//
// # What people meet
//
//   - A new password is refused if it is one of the 30,000 commonest, a run of neighbouring keys, a repetition, "bursar",
//     or the person's name, address or account's name, in any letter case. One of 12 or more characters is also refused
//     if it joins two of those.
//   - A node takes about five sign-ins by password a second, or one while it decides more than 1,000 checks a second for
//     each processor.
package password
