package cli

import _ "github.com/bursar-dev/bursar/internal/test/seeded"
