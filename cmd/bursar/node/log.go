package node

import (
	"io"
	"log/slog"
	"os"

	"github.com/mattn/go-isatty"

	"github.com/bursar-dev/bursar/internal/quiet"
)

// NewLogger returns the process's logger. It writes text for a person at a terminal, and JSON lines
// otherwise.
func NewLogger(w io.Writer, level slog.Leveler) *slog.Logger {
	options := &slog.HandlerOptions{Level: level}
	if IsTerminal(w) {
		return slog.New(quiet.Handler(slog.NewTextHandler(w, options)))
	}
	return slog.New(quiet.Handler(slog.NewJSONHandler(w, options)))
}

// LevelDefault is the --log-level with which the command decides.
const LevelDefault = "default"

// LogLevel returns the level for --log-level, or byDefault for levelDefault.
func LogLevel(flag string, byDefault slog.Level) slog.Level {
	level := byDefault
	if err := level.UnmarshalText([]byte(flag)); err != nil {
		return byDefault
	}
	return level
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}
