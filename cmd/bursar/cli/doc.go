// Package cli has what all commands share: connections, flags, edits and output.
//
//	amount.go
//	changes.go
//	commandline.go
//	completion.go
//	completion_ids.go
//	connect.go
//	context.go
//	dates.go
//	edit.go
//	edit_lists.go
//	edit_stored.go
//	errors.go
//	fields.go
//	files.go
//	lists.go
//	output.go
//	output_terminal.go
//	progress.go
//	short_forms.go
//	subject.go
package cli
