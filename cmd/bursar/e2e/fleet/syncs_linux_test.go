package fleet

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The structures of seccomp_unotify(2).
type (
	notification struct {
		id uint64
		_  [72]byte
	}
	response struct {
		id    uint64
		_     int64
		_     int32
		flags uint32
	}
)

// withSlowSyncs calls launch. Each sync of the process that it starts first waits for delay. It needs Linux 5.5.
func withSlowSyncs(t *testing.T, delay *atomic.Int64, launch func()) {
	listener := make(chan int)
	go func() {
		runtime.LockOSThread() // the filter is this thread's and its children's; the thread ends with the goroutine
		fd := filterSyncs()
		if fd >= 0 {
			launch()
		}
		listener <- fd
		<-t.Context().Done() // the child dies with the thread that has started it
	}()
	fd := <-listener
	if fd < 0 {
		t.Skip("this kernel cannot delay a child's syncs")
	}
	go func() {
		defer unix.Close(fd)
		for t.Context().Err() == nil {
			waiting := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
			var n notification
			if _, _ = unix.Poll(waiting, 100); waiting[0].Revents&unix.POLLIN != 0 && ioctl(fd, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&n)) {
				time.AfterFunc(time.Duration(delay.Load()), func() {
					ioctl(fd, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&response{id: n.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}))
				})
			}
		}
	}()
}

// filterSyncs makes this thread's syncs wait for a listener, which it returns; -1 if it cannot.
func filterSyncs() int {
	rules := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the call's number
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	if unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != nil {
		return -1
	}
	program := unix.SockFprog{Len: uint16(len(rules)), Filter: &rules[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return -1
	}
	return int(fd)
}

func ioctl(fd int, request uintptr, arg unsafe.Pointer) (ok bool) {
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(arg))
	return errno == 0
}
