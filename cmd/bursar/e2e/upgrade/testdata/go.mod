// This folder has no code. Go leaves a folder with a go.mod out of the module above it, so a program that imports
// the client does not download the recorded releases, which are most of the repository's size.
module github.com/bursar-dev/bursar/cmd/bursar/e2e/upgrade/testdata
