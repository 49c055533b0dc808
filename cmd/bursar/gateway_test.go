package main

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAGatewayNeedsADataDirAndNamesItsPresentJournal(t *testing.T) {
	for _, variable := range []string{"HOME", "XDG_CACHE_HOME", "LocalAppData"} {
		t.Setenv(variable, t.TempDir())
	}
	cache, _ := os.UserCacheDir()
	journal := filepath.Join(cache, "bursar", "gateway")
	for _, hasJournal := range []bool{false, true} {
		if hasJournal {
			if err := os.MkdirAll(filepath.Join(journal, "batches"), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		_, err := new(gatewayCmd).options(slog.New(slog.DiscardHandler))
		if said := fmt.Sprint(err); !strings.Contains(said, "Give one with --data-dir") || strings.Contains(said, journal) != hasJournal {
			t.Errorf("with a journal: %v: %s", hasJournal, said)
		}
	}
}
