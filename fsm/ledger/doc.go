// Package ledger reads an account's ledger lines and sums, whether they are stored or sealed.
//
//	credits.go
//	doubts.go
//	event_search.go
//	filter.go
//	names.go
//	query.go
//	reader.go
//	reader_sealed.go
//	rows.go
//	segment_build.go
//	segment_digest.go
//	segment_subtotal.go
//	snapshot.go
//	spellings.go
//	stand_in.go
//	sum.go
//	sum_buffer.go
//	sum_buffer_read.go
//	sum_range.go
//	unattributed.go
//	usage_count.go
//	usage_query.go
package ledger
