// This folder has no Go code. Go leaves a folder with a go.mod out of the module above it, so a program that imports
// the Go client does not download it.
module github.com/bursar-dev/bursar/client/python
