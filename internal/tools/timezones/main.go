package main

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io/fs"
	"log"
	"os"
	"regexp"
	"time"

	"github.com/bursar-dev/bursar/fsm/period"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: go run ./internal/tools/timezones DIR")
	}
	if err := addRelease(os.DirFS(os.Args[1])); err != nil {
		log.Fatal(err)
	}
}

// The lines of tzdata.zi that have its release, and a zone's or a link's name.
var (
	versionLine = regexp.MustCompile(`^# version (\d{4}[a-z])\b`)
	nameLine    = regexp.MustCompile(`(?m)^(?:Z|L \S+) (\S+)`)
)

func addRelease(dir fs.FS) error {
	source, err := fs.ReadFile(dir, "tzdata.zi")
	if err != nil {
		return err
	}
	version := versionLine.FindStringSubmatch(string(source))
	if pinned := period.Newest().Release(); version == nil || version[1] <= pinned {
		return fmt.Errorf("tzdata.zi names no release after %s", pinned)
	}
	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	for _, line := range nameLine.FindAllStringSubmatch(string(source), -1) {
		if err := addIfChanged(archive, dir, line[1]); err != nil {
			return fmt.Errorf("%s: %w", line[1], err)
		}
	}
	if err := archive.Close(); err != nil {
		return err
	}
	return os.WriteFile("fsm/period/zoneinfo/"+version[1]+".zip", out.Bytes(), 0o644)
}

func addIfChanged(archive *zip.Writer, dir fs.FS, name string) error {
	pinned, err := period.Location(name)
	if err != nil {
		fmt.Println(name, "is new, and left out: replicas of the last release would refuse its name")
		return nil
	}
	data, err := fs.ReadFile(dir, name)
	if err != nil {
		return err
	}
	latest, err := time.LoadLocationFromTZData(name, data)
	if err != nil {
		return err
	}
	since, differs := firstDifference(pinned, latest)
	if !differs {
		return nil
	}
	fmt.Println(name, "differs from", since.UTC().Format(time.DateOnly))
	file, err := archive.Create(name)
	if err == nil {
		_, err = file.Write(data)
	}
	return err
}

// firstDifference compares the offsets at each change of either zone, and at least once a day.
func firstDifference(a, b *time.Location) (at time.Time, differs bool) {
	for at = time.Unix(0, 0); at.Year() < 2150; {
		_, offsetA := at.In(a).Zone()
		_, offsetB := at.In(b).Zone()
		if offsetA != offsetB {
			return at, true
		}
		next := at.Add(24 * time.Hour)
		for _, zone := range []*time.Location{a, b} {
			if _, end := at.In(zone).ZoneBounds(); end.After(at) && end.Before(next) {
				next = end
			}
		}
		at = next
	}
	return at, false
}
