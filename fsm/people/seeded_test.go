package people

import _ "github.com/bursar-dev/bursar/internal/seeded"
