package login

import (
	"os"
	"os/exec"
	"runtime"
)

// OpenBrowser opens a web page with the program in $BROWSER, or else with the system's. It reports whether it
// has started one; over SSH and without a display it does not try.
func OpenBrowser(page string) bool {
	var command []string
	switch {
	case os.Getenv("BROWSER") != "":
		command = []string{os.Getenv("BROWSER")}
	case os.Getenv("SSH_CONNECTION") != "":
		return false
	case runtime.GOOS == "darwin":
		command = []string{"open"}
	case runtime.GOOS == "windows":
		command = []string{"rundll32", "url.dll,FileProtocolHandler"}
	case os.Getenv("DISPLAY")+os.Getenv("WAYLAND_DISPLAY") != "":
		command = []string{"xdg-open"}
	default:
		return false
	}
	cmd := exec.Command(command[0], append(command[1:], page)...)
	if cmd.Start() != nil {
		return false
	}
	go cmd.Wait() // a browser may outlive the login
	return true
}
