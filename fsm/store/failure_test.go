package store

import (
	"errors"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestOnlyDamageGetsTheRemedyAndOnlyOnce(t *testing.T) {
	onFile := func(err error) error { return &fs.PathError{Op: "open", Path: "file", Err: err} }
	for err, want := range map[error]int{
		errors.New("a wrong sum"):          1,
		Damaged(errors.New("a wrong sum")): 1,
		onFile(syscall.ENOENT):             1,
		onFile(syscall.EIO):                1,
		onFile(syscall.EACCES):             0,
		onFile(syscall.ENOSPC):             0,
		onFile(syscall.EMFILE):             0,
		schema.UnknownFormat("file", 99):   0,
	} {
		if got := Damaged(err); strings.Count(got.Error(), "bursar salvage") != want || !errors.Is(got, err) {
			t.Errorf("%v: want the remedy %d times", got, want)
		}
	}
}
