package gateway

import (
	"testing"

	"github.com/bursar-dev/bursar/internal/test/suite"
)

func TestMain(m *testing.M) {
	suite.CollectLessOften()
	suite.Overlap()
	m.Run()
}
