package period

import (
	"archive/zip"
	"bytes"
	"embed"
	"fmt"
	"io/fs"
	"sync"
	"time"
)

// Time zones must mean the same on every replica and on every machine, because periods are part of the replicated
// state. time.LoadLocation does not promise that: it reads the operating system's files, and then what the version of
// Go embeds. So the IANA database (public domain) is pinned here, and nothing else is ever consulted.
//
// The first file is as Go 1.26 ships it in lib/time. Each later one has the zones that its release has changed, and is
// written by internal/tools/timezones. Stored periods depend on all of them, so none is ever changed or removed.
//
//go:embed zoneinfo/*.zip
var zoneinfo embed.FS

// firstRelease of the database is in force until a cluster adopts another.
const firstRelease = "2025c"

// published has the date of each release in zoneinfo.
var published = map[string]time.Time{
	firstRelease: time.Date(2025, 12, 10, 0, 0, 0, 0, time.UTC),
	"2026f":      time.Date(2026, 10, 28, 0, 0, 0, 0, time.UTC), // as compiled in Python's package tzdata 2026.6, of that day
}

// releases has the zones of each release of the database.
var releases = sync.OnceValue(func() map[string]*zip.Reader {
	all := map[string]*zip.Reader{}
	for release := range published {
		data := intact(zoneinfo.ReadFile("zoneinfo/" + release + ".zip"))
		all[release] = intact(zip.NewReader(bytes.NewReader(data), int64(len(data))))
	}
	return all
})

func intact[T any](value T, err error) T {
	if err != nil {
		panic("the embedded time zone database is damaged: " + err.Error())
	}
	return value
}

// zoneFile returns a zone's TZif data, or nil if the release has none, or is newer than this program.
func zoneFile(release, name string) []byte {
	files := releases()[release]
	if files == nil {
		return nil
	}
	data, err := fs.ReadFile(files, name)
	if err != nil {
		return nil
	}
	return data
}

// zones caches the results of load: some 600 names, for each Rules that the process has met.
var zones sync.Map // Zone → *zone

// load returns the zone's clock. Names are case-sensitive; empty is UTC, and so is "UTC".
func (z Zone) load() (*zone, error) {
	if z.Name == "" || z.Name == "UTC" {
		return utc, nil
	}
	if known, ok := zones.Load(z); ok {
		return known.(*zone), nil
	}
	data := zoneFile(firstRelease, z.Name)
	if data == nil {
		return nil, fmt.Errorf("no time zone is called %q", z.Name)
	}
	loaded := parseZone(z.Name, data)
	for release, at := range z.Rules.adoptions() {
		switch data := zoneFile(release, z.Name); {
		case data == nil:
		case at == 0:
			loaded = parseZone(z.Name, data)
		default:
			loaded = loaded.updated(data, at)
		}
	}
	zones.Store(z, loaded)
	return loaded, nil
}

func parseZone(name string, data []byte) *zone {
	return &zone{loc: intact(time.LoadLocationFromTZData(name, data))}
}

// clock is load with UTC for an unknown name. Only what was never validated can have one.
func (z Zone) clock() *zone {
	if loaded, err := z.load(); err == nil {
		return loaded
	}
	return utc
}
