package bursartest

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

const module = "github.com/bursar-dev/bursar"

// built is the program that this process has built, or has found up to date.
var built struct {
	sync.Mutex
	path string
}

func findProgram(ctx context.Context) (string, error) {
	if named := os.Getenv("BURSAR_PROGRAM"); named != "" {
		return named, nil
	}
	built.Lock()
	defer built.Unlock()
	if built.path != "" {
		return built.path, nil
	}
	listed, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", module).Output()
	if source := strings.TrimSpace(string(listed)); err == nil && source != "" {
		built.path, err = build(ctx, source)
		return built.path, err
	}
	installed, err := exec.LookPath("bursar")
	if err != nil {
		return "", fmt.Errorf("the go command finds no source of %s, so install bursar or name it in BURSAR_PROGRAM: %w", module, err)
	}
	return installed, nil
}

// build runs in Bursar's own module, because the caller's go.sum lacks what only the server imports.
//
// The tests of several packages may build at once, so each writes under a name of its own. That begins as a link to the
// last build, which the go command leaves alone if it is up to date, and otherwise replaces.
func build(ctx context.Context, source string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("there is no place for the bursar program, so name one in BURSAR_PROGRAM: %w", err)
	}
	dir := filepath.Join(cache, "bursartest", fmt.Sprintf("%.8x", sha256.Sum256([]byte(source))))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	const name = "bursar.exe" // Windows needs the ending, and no other system minds it
	program, draft := filepath.Join(dir, name), filepath.Join(dir, rand.Text()+name)
	_ = os.Link(program, draft) // it only saves time
	defer os.Remove(draft)
	cmd := exec.CommandContext(ctx, "go", "build", "-mod=readonly", "-buildvcs=false", "-ldflags=-w", "-o", draft, "./cmd/bursar")
	cmd.Dir = source
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	if output, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("the build in %s has failed: %w\n%s", source, err, output)
	}
	if isSameFile(program, draft) {
		return program, nil
	}
	return program, os.Rename(draft, program)
}

func isSameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
