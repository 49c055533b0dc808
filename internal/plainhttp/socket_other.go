//go:build !unix

package plainhttp

import "errors"

const canPeek = false

func peek(uintptr) error { return errors.ErrUnsupported }
