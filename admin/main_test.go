package admin

import (
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
)

func TestMain(m *testing.M) { admintest.Main(m, New, Holders, Document) }
