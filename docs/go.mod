// This folder has no code. Go leaves a folder with a go.mod out of the module above it, so a program that imports
// the client does not download the manual and its screenshots.
module github.com/bursar-dev/bursar/docs
