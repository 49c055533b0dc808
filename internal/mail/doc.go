// Package mail sends mails in plain text: invitations and alerts.
//
// A mail server elsewhere must speak TLS, or nothing is sent. Subjects and addresses may come from
// strangers: a line break in one never begins another header.
//
// Without a mail server, as in `bursar dev`, mails can be printed. A nil *Sender sends nothing, so a
// caller needs no case of its own for a cluster without mail: it asks Delivers, and shows the link itself.
//
//	mail.go    sending
//	retry.go   waiting for a connection, and trying again
//	server.go  the mail server
//	words.go   times and links, as every mail writes them
package mail
