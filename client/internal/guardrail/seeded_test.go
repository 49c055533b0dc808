package guardrail

import _ "github.com/bursar-dev/bursar/internal/seeded"
