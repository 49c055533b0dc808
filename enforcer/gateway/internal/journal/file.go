package journal

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"github.com/bursar-dev/bursar/client"
)

// The journal's file has one JSON object a line:
//
//	{"version":3}                       the first line; a file without it has version 1
//	{"begin":{…}}                       an event as it is true if nothing is ever heard of the call again
//	{"progress":"ID","usage":{…},"answer":"resp_…"}   what came of the answer until now
//	{"settle":{…}}                      the event as it will be sent, again and again under the same id
//	{"end":"ID"}                        the ledger has it, or the call cost nothing
//
// Version 2 added parts and price conditions to events, and version 3 subjects. Any change of these forms takes a new version.
const (
	version        = 3
	FileName       = "calls"
	usualLineBytes = 64 << 10 // bytes, of a usual event at most
)

// metadataStored marks, in the file alone, the event of a call whose response the provider keeps.
const metadataStored = "bursar.stored=response"

// line is one line of the file.
type line struct {
	Version  int           `json:"version,omitempty"`
	Begin    *client.Event `json:"begin,omitempty"`
	Settle   *client.Event `json:"settle,omitempty"`
	Progress string        `json:"progress,omitempty"`
	Usage    client.Usage  `json:"usage,omitempty"`
	Answer   string        `json:"answer,omitempty"`
	End      string        `json:"end,omitempty"`
}

func appendLine(to []byte, l line) []byte {
	// Strings, numbers and times of this century do not fail.
	switch {
	case l.Begin != nil:
		to, _ = l.Begin.AppendJSON(append(to, `{"begin":`...))
	case l.Settle != nil:
		to, _ = l.Settle.AppendJSON(append(to, `{"settle":`...))
	default:
		b, _ := json.Marshal(l)
		return append(append(to, b...), '\n')
	}
	return append(to, "}\n"...)
}

// appendEntry appends the lines that say all that is known of a call.
func appendEntry(to []byte, e *entry) []byte {
	if e.Settled {
		return appendLine(to, line{Settle: &e.Event})
	}
	begun := e.Event
	if e.Stored {
		begun.Metadata = map[string]string{metadataStored: "true"}
		maps.Copy(begun.Metadata, e.Event.Metadata)
	}
	to = appendLine(to, line{Begin: &begun})
	if e.Used != nil {
		to = appendLine(to, line{Progress: e.Event.ID, Usage: e.Used, Answer: e.Answer})
	}
	return to
}

// write hands a line to the kernel, with those that were pending.
func (j *Journal) write(l line) error {
	j.pending = appendLine(j.pending, l)
	return j.flush()
}

func (j *Journal) flush() error {
	if len(j.pending) == 0 {
		return j.failed
	}
	if j.failed == nil {
		n, err := j.file.Write(j.pending)
		j.size += int64(n)
		j.failed = err
	}
	j.pending = j.pending[:0]
	return j.failed
}

// rewrite replaces the file by one that has only the calls that have not ended.
func (j *Journal) rewrite() error { return j.replaceFile(false) }

// Scrub rewrites the file, so that it has nothing of calls that have ended.
func (j *Journal) Scrub() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	select {
	case <-j.stop:
		return errors.New("the journal is closed")
	default:
	}
	if err := j.replaceFile(true); err != nil { // Sync may have promised some of its lines
		return err
	}
	return j.syncName()
}

// syncName keeps a crash of the machine from bringing back a file that was replaced, which lacks all lines since.
func (j *Journal) syncName() (err error) {
	if j.renamed {
		err = SyncName(j.path)
		j.renamed = err != nil
	}
	return err
}

// SyncName makes a file's name outlive a crash of the machine.
func SyncName(path string) error {
	if runtime.GOOS == "windows" { // which cannot sync a folder
		return nil
	}
	folder, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer folder.Close()
	if err := folder.Sync(); !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) { // nor can some mounts
		return err
	}
	return nil
}

// replaceFile is rewrite. With synced, the new file is on the disk before it replaces the old one.
func (j *Journal) replaceFile(synced bool) error {
	next := j.path + ".next"
	f, err := os.OpenFile(next, os.O_CREATE|os.O_TRUNC|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	buf := appendLine(nil, line{Version: version})
	size, _ := w.Write(buf) // Flush has the error
	for _, e := range j.calls {
		buf = appendEntry(buf[:0], e)
		size += len(buf)
		w.Write(buf)
	}
	if err = w.Flush(); err == nil && synced {
		err = f.Sync()
	}
	if err == nil {
		err = os.Rename(next, j.path)
	}
	if err != nil {
		f.Close()
		return err
	}
	if j.file != nil {
		j.file.Close()
	}
	j.file, j.size, j.failed, j.pending = f, int64(size), nil, j.pending[:0]
	j.renamed = true
	return nil
}

// read reads what the process before has left. A last line without its end was never acted upon. A line
// that is no JSON is what a crash of the machine leaves; the node that held its reservation charges that call.
func (j *Journal) read() error {
	f, err := os.Open(j.path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	r := bufio.NewReaderSize(f, usualLineBytes)
	for n := 1; ; n++ {
		text, err := r.ReadBytes('\n')
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if !json.Valid(text) {
			j.log.Error("a line of the journal of calls is damaged and left out", "line", n)
			continue
		}
		if err := j.apply(text); err != nil {
			return fmt.Errorf("%s, line %d: %w. The file may have calls that are not in the ledger yet. If a newer Bursar wrote it, "+
				"run that version here until it has recorded them, stop it, and then delete the file. "+
				"Otherwise the line is damaged: keep a copy of the file, and delete that line", j.path, n, err)
		}
	}
}

// apply takes in one line, or says why this program does not understand it.
func (j *Journal) apply(text []byte) error {
	var l line
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	switch err := d.Decode(&l); {
	case l.Version > version:
		return fmt.Errorf("the journal has version %d, and this program reads up to %d", l.Version, version)
	case err != nil:
		return fmt.Errorf("the record has an unknown form (%w)", err)
	case l.Begin != nil:
		_, stored := l.Begin.Metadata[metadataStored]
		delete(l.Begin.Metadata, metadataStored)
		j.calls[l.Begin.ID] = &entry{Event: *l.Begin, Stored: stored}
	case l.Settle != nil:
		j.calls[l.Settle.ID] = &entry{Event: *l.Settle, Settled: true}
	case l.Progress != "":
		if e := j.calls[l.Progress]; e != nil && !e.Settled {
			e.Used, e.Answer = l.Usage, l.Answer
		}
	case l.End != "":
		delete(j.calls, l.End)
	case l.Version <= 0:
		return errors.New("the record has an unknown form")
	}
	return nil
}
