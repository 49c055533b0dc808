package bill

import (
	"cmp"
	"fmt"
	"io"
)

// A small file can stand for a huge table: it may be compressed, cells may share a string or be merged, a pivot
// table's headings belong to every row, and a mapping may read a column many times.
//
// Invariant: a text counts against the file's one allowance each time that it is passed on.

// Without Options.MaxBytes a file may have any length, so its allowance grows as it is read.
const (
	firstAllowanceBytes = 32 << 20
	maxExpansion        = 2_000 // bytes for each byte of the file; gzip alone reaches about 1,000
)

// allowance counts the bytes that a file may still expand to.
type allowance struct {
	left     int64
	exceeded error
}

// newAllowance returns the allowance of a file, and the reader through which the file must be read.
func newAllowance(file io.Reader, o *Options) (*allowance, io.Reader) {
	if o.MaxBytes > 0 {
		why := fmt.Sprintf("The file unpacks to more than %d bytes. %s", o.MaxBytes, o.remedy())
		return &allowance{left: int64(o.MaxBytes), exceeded: &FormatError{Why: why}}, file
	}
	why := fmt.Sprintf("The file unpacks to more than %d times its size. Shorten any long text that is repeated in many cells.", maxExpansion)
	a := &allowance{left: firstAllowanceBytes, exceeded: &FormatError{Why: why}}
	return a, countingReader{file, func(n int) error {
		a.left += int64(n) * maxExpansion
		return nil
	}}
}

// remedy says what to do with a file that is too large for MaxBytes.
func (o *Options) remedy() string {
	return cmp.Or(o.IfTooLarge, "Split it, or compare it with the CLI, which reads larger files.")
}

// spend counts bytes. Errors: *FormatError.
func (a *allowance) spend(bytes int) error {
	a.left -= int64(bytes)
	if a.left < 0 {
		return a.exceeded
	}
	return nil
}

// spendColumns counts some fields of a row, each with its delimiter. Errors: *FormatError.
func (a *allowance) spendColumns(row []string, columns []int) error {
	bytes := len(columns)
	for _, column := range columns {
		if column < len(row) {
			bytes += len(row[column])
		}
	}
	return a.spend(bytes)
}

// countingReader reports the length of each read to count, whose error ends the reading.
type countingReader struct {
	r     io.Reader
	count func(bytes int) error
}

func (c countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	return n, cmp.Or(c.count(n), err)
}
