// This folder has no Go code. Go leaves a folder with a go.mod out of the module above it, so a program that imports
// the client does not download the console's source. The program embeds ../dist.
module github.com/bursar-dev/bursar/admin/console/web
