package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"log"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
)

// secondsFrom1885 to 1970 are what time.Now adds to the system's seconds.
const secondsFrom1885 = 2_682_288_000

func main() {
	log.SetFlags(0)
	if len(os.Args) < 3 {
		log.Fatal("usage: go build '-toolexec=shiftclock SECONDS'")
	}
	seconds, err := strconv.ParseInt(os.Args[1], 10, 32)
	if err != nil || secondsFrom1885+seconds > math.MaxUint32 {
		log.Fatalf("shiftclock: %q is no number of seconds within 50 years", os.Args[1])
	}
	if err := run(seconds, os.Args[2], os.Args[3:]); err != nil {
		log.Fatal("shiftclock: ", err)
	}
}

func run(seconds int64, tool string, args []string) error {
	cmd, links := exec.Command(tool, args...), filepath.Base(tool) == "link"
	cmd.Stdin, cmd.Stderr = os.Stdin, os.Stderr
	if links && slices.Contains(args, "-V=full") { // the build cache must not take a shifted program for a plain one
		version, err := cmd.Output()
		fmt.Printf("%s X:shift%d\n", bytes.TrimSpace(version), seconds)
		return err
	}
	cmd.Stdout = os.Stdout
	if err := cmd.Run(); err != nil || !links {
		return err
	}
	return shift(args[slices.Index(args, "-o")+1], seconds)
}

// addition returns MOVL $constant, SI and ADDQ AX, SI.
func addition(constant int64) []byte {
	return append(binary.LittleEndian.AppendUint32([]byte{0xbe}, uint32(constant)), 0x48, 0x01, 0xc6)
}

func shift(path string, seconds int64) error {
	program, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	plain := addition(secondsFrom1885)
	if n := bytes.Count(program, plain); n != 1 {
		return fmt.Errorf("%s has the expected instructions %d times; compare `go tool objdump -s '^time.Now$'`", path, n)
	}
	copy(program[bytes.Index(program, plain):], addition(secondsFrom1885+seconds))
	return os.WriteFile(path, program, 0)
}
