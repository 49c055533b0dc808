package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
)

const (
	module      = "github.com/bursar-dev/bursar"
	releasesDir = "testdata/releases"
	surfaceFile = "surface.txt"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage, from the repository's root: go run ./internal/tools/compat NAME SOURCE_DIR")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := record(ctx, os.Args[1], os.Args[2])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "compat:", err)
		os.Exit(1)
	}
}

// describe builds and runs the source in dir. It writes the requests that were refused to log.
func describe(ctx context.Context, dir string, log io.Writer) (surface, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	src, err := loadSource(ctx, dir)
	if err != nil {
		return nil, err
	}
	s := surface{}
	src.describe(s)
	return s, describeProgram(ctx, s, dir, log)
}

func record(ctx context.Context, name, dir string) error {
	releases := filepath.Join("internal", "tools", "compat", releasesDir)
	if _, err := os.Stat(releases); err != nil {
		return fmt.Errorf("run this from the repository's root: %w", err)
	}
	s, err := describe(ctx, dir, os.Stderr)
	if err != nil {
		return err
	}
	docs, err := readManual(dir)
	if err != nil {
		return err
	}
	docs.keepShown(s)
	release := filepath.Join(releases, name)
	if err := os.CopyFS(filepath.Join(release, "example"), os.DirFS(filepath.Join(dir, "client", "example"))); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(release, surfaceFile), []byte(s.String()), 0o644)
}

// below returns an import path without the module's.
func below(path string) string { return strings.TrimPrefix(path, module+"/") }
