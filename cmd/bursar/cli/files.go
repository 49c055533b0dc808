package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

// ToStdio is the file name that means standard output or input.
const ToStdio = "-"

// OpenInput opens a text file named on the command line ("-" for standard input). It decodes gzip and UTF-16 to UTF-8.
func OpenInput(name string) (io.ReadCloser, error) {
	f, err := OpenBytes(name)
	if err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{input.Text(f), f}, nil
}

// OpenBytes opens a file named on the command line ("-" for standard input) without decoding the content.
func OpenBytes(name string) (io.ReadCloser, error) {
	if name == ToStdio {
		return io.NopCloser(os.Stdin), nil
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, CannotOpen(name, err)
	}
	return f, nil
}

// ReadInput returns the text of a file named on the command line. A file of more than limit bytes is an error.
func ReadInput(name string, limit int) ([]byte, error) {
	f, err := OpenBytes(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return input.ReadAll(f, limit)
}

// ReadSecret reads a secret from the file that a flag names. It returns "" if the file name is empty.
func ReadSecret(flag, file string) (string, error) {
	if file == "" {
		return "", nil
	}
	f, err := OpenBytes(file)
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	defer f.Close()
	secret, err := input.Secret(f)
	if err != nil {
		return "", UsageError{fmt.Errorf("%s %s: %w", flag, file, err)}
	}
	return secret, nil
}

// openError is an error from opening a file. The message already includes the file's name.
type openError struct{ error }

// CannotOpen converts an error from os.Open into a usage error that names the file.
func CannotOpen(name string, err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return UsageError{openError{message.New("There is no file %q.", name)}}
	}
	if failed, ok := errors.AsType[*os.PathError](err); ok {
		err = failed.Err
	}
	return UsageError{openError{message.New("The file %q cannot be opened: %w.", name, err)}}
}

// InFile prefixes an error with a file's name or flag, unless the error already names the file.
func InFile(where string, err error) error {
	if errors.As(err, new(openError)) {
		return err
	}
	return UsageError{fmt.Errorf("%s: %w", where, err)}
}

// NotThere returns an error if a download cannot be saved at path: the folder is missing, or the file already exists
// and force is false.
func NotThere(path string, force bool) error {
	folder := filepath.Dir(path)
	if _, err := os.Stat(folder); errors.Is(err, os.ErrNotExist) {
		return UsageError{message.New("There is no folder %q. Create it first.", folder)}
	}
	if _, err := os.Lstat(path); err == nil && !force {
		return UsageError{message.New("%s already exists. To replace it, add --force.", path)}
	}
	return nil
}
