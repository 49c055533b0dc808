// Package console serves the web console: one page and its scripts, which are built from web/ and
// committed in dist/, so that a machine with Go alone has them.
//
// The console asks the control plane for everything, as any caller does, with the token of who has signed in: this
// package holds no data and decides nothing. It is what the browser may do that is decided here (policy): run the
// console's own scripts, talk to this node, and nothing else.
//
// Names in dist/ have no hashes, so a rebuild changes files and moves none; a browser asks each time
// whether a file is still the same (ETag). built-from is a checksum of web/: a test compares it, so
// that a forgotten build is noticed without Node.
//
//	cd admin/console/web
//	npm ci
//	npm run build   # types from the OpenAPI document (without anyOf, which openapi-typescript makes unknown), tsc, vite
//	npm run lint    # ESLint, and Prettier for the files that .prettierignore does not list
//	npm run format  # formats those files
//	npm run dev     # the source, live, against BURSAR_ADMIN (http://127.0.0.1:7080)
//
// Files: console.go (Handler) · web/src: main.tsx, router.tsx, api/ (the typed client, exact amounts),
// parts/ (what pages are made of), charts/, pages/ (one a screen, named as in the menu) · test/: the
// console in a real browser against a real cluster.
//
// # What the pages show
//
//   - Amounts are in cents, and less than half a cent is <$0.01. Single calls and prices have more digits.
//   - A key is at its limit from 99.5%, or once that limit has refused its latest call.
//   - A member's page has their hard dollar budget with the least remaining, and their last call if that was within 31
//     days. A member counts as stopped only if none of their keys works, and no new one would.
//   - Home lists up to 300 models, from the member's past calls, the providers' settings, and the price book's entries
//     for those providers. The gateway's /v1/models may list more.
//   - A forecast leaves out the days before the first usage.
//   - A task of Overview saves several changes in turn. If one fails, the earlier ones stay, and the form can be sent
//     again.
//   - An embedded view says that calls are refused, and names nothing above its customer.
package console
