package rate

import _ "github.com/bursar-dev/bursar/internal/seeded"
