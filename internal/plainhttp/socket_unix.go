//go:build unix

package plainhttp

import "syscall"

const canPeek = true

// peek returns nil if a read of a socket would not wait, errEmpty if it would, or the socket's error.
func peek(fd uintptr) error {
	var one [1]byte
	for {
		switch _, _, err := syscall.Recvfrom(int(fd), one[:], syscall.MSG_PEEK); err {
		case syscall.EINTR:
		case syscall.EAGAIN:
			return errEmpty
		default:
			return err
		}
	}
}
