package admin

import _ "github.com/bursar-dev/bursar/internal/seeded"
