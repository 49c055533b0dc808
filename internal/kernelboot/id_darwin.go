package kernelboot

import "syscall"

// ID returns the UUID of the present run, or "" if the system does not tell.
func ID() string {
	id, _ := syscall.Sysctl("kern.bootsessionuuid") // it is empty after an error
	return id
}
