// Command timezones adds a release of the IANA time zone database to fsm/period/zoneinfo. Run it at the top of the
// repository, with a directory of compiled zones that has the file tzdata.zi, such as /usr/share/zoneinfo:
//
//	go run ./internal/tools/timezones DIR
//
// It writes the zones whose offsets from 1970 on differ from the newest pinned ones. docs/contributing/releases.md has
// the further steps.
package main
