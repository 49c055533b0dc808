package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

func main() {
	only := flag.String("only", "", "plant only the bugs whose name matches this regular expression")
	list := flag.Bool("list", false, "say what each bug breaks and which test has to find it, and plant none")
	flag.Parse()
	pattern, err := regexp.Compile(*only)
	if err != nil || flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	root, err := moduleRoot(ctx)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	chosen := matching(pattern)
	if *list {
		for _, b := range chosen {
			fmt.Printf("%s\n    %s\n    %s: %s\n", b.name, b.breaks, b.pkg(), b.test)
		}
		return
	}
	caught, err := plantAll(ctx, root, chosen)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	fmt.Printf("%d of %d planted bugs were caught\n", caught, len(chosen))
	if caught < len(chosen) || caught == 0 {
		os.Exit(1)
	}
}

// matching returns the bugs whose name matches.
func matching(pattern *regexp.Regexp) []bug {
	return slices.DeleteFunc(slices.Clone(bugs), func(b bug) bool { return !pattern.MatchString(b.name) })
}

// plantAll prints a line for each bug, and returns how many were caught.
func plantAll(ctx context.Context, root string, chosen []bug) (caught int, err error) {
	dir, err := os.MkdirTemp("", "bursar-mutants-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	p, err := newPlanter(root, dir, chosen)
	if err != nil {
		return 0, err
	}
	for _, b := range chosen {
		began := time.Now()
		found, err := p.plant(ctx, &b)
		verdict := "caught"
		switch {
		case ctx.Err() != nil:
			return caught, ctx.Err()
		case err != nil:
			verdict = "NOT SHOWN: " + err.Error()
		case !found:
			verdict = "SURVIVED"
		default:
			caught++
		}
		fmt.Printf("%-44s %-58s %5.1fs  %s\n", b.name, b.test, time.Since(began).Seconds(), verdict)
	}
	return caught, nil
}

// moduleRoot returns the directory that the paths of the bugs start from.
func moduleRoot(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}").Output()
	return strings.TrimSpace(string(out)), err
}

// bug is one planted bug.
type bug struct {
	name   string
	breaks string // the rule that is broken, and what that costs
	file   string // from the module's root
	old    string // occurs exactly once in the file
	new    string
	test   string // that has to fail; a function of the file's package, or of in
	in     string // folder of the test, where it is not the file's
}

func (b *bug) pkg() string {
	if b.in != "" {
		return "./" + b.in
	}
	return "./" + filepath.ToSlash(filepath.Dir(b.file))
}

// mutate returns the file with the bug in it.
func (b *bug) mutate(root string) ([]byte, error) {
	data, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(b.file)))
	if err != nil {
		return nil, err
	}
	if n := strings.Count(string(data), b.old); n != 1 {
		return nil, fmt.Errorf("%s has the text %d times, want once: %s", b.file, n, b.old)
	}
	return []byte(strings.Replace(string(data), b.old, b.new, 1)), nil
}
