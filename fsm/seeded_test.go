package fsm

import _ "github.com/bursar-dev/bursar/internal/seeded"
