package gateway

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/batchplan"
)

// A batch has up to three files in the folder "batches". Each is written whole, synced and renamed, and none
// has content or secrets.
//
//	ID.plan     a batchplan.Plan: how each request is priced
//	ID.state    a batchRecord; without it the others are left over
//	ID.charges  one batchplan.Charge a line, once the results are read
//
// Any change of these forms takes a new version.
const (
	batchVersion = 1

	extPlan    = ".plan"
	extState   = ".state"
	extCharges = ".charges"
)

// batchRecord is how far a batch has come.
type batchRecord struct {
	Version    int               `json:"version"`
	ID         string            `json:"id"`
	Account    string            `json:"account"`
	Provider   string            `json:"provider"`
	Scope      string            `json:"scope"`
	Path       string            `json:"path"` // openAIBatches or anthropicBatches
	APIVersion string            `json:"api_version,omitempty"`
	Betas      []string          `json:"betas,omitempty"`
	Requests   int64             `json:"requests"`
	Metadata   map[string]string `json:"metadata"` // of its ledger lines
	Holds      []batchplan.Hold  `json:"holds"`
	Sent       time.Time         `json:"sent,omitzero"`    // zero: the provider certainly does not have it
	Remote     string            `json:"remote,omitempty"` // its id at the provider; empty: unknown
	Hidden     bool              `json:"hidden,omitempty"` // see tagFound
}

// batchDir is the folder of a gateway's batches.
type batchDir string

func batchDirIn(dir string) batchDir { return batchDir(filepath.Join(dir, "batches")) }

func (d batchDir) path(id, ext string) string { return filepath.Join(string(d), id+ext) }

// write replaces a file by what fill writes, unless that fails.
func (d batchDir) write(id, ext string, fill func(*json.Encoder) error) error {
	return replaceFile(d.path(id, ext), fill)
}

func (d batchDir) save(r *batchRecord) error {
	r.Version = batchVersion
	return d.write(r.ID, extState, func(to *json.Encoder) error { return to.Encode(r) })
}

func (d batchDir) writePlan(b *batchplan.Plan) error {
	return d.write(b.ID, extPlan, func(to *json.Encoder) error { return to.Encode(b) })
}

func (d batchDir) read(id, ext string, into any) error {
	text, err := os.ReadFile(d.path(id, ext))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

func (d batchDir) has(id, ext string) (bool, error) {
	_, err := os.Stat(d.path(id, ext))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// eachCharge calls f with each of a batch's charges and its size in bytes.
func (d batchDir) eachCharge(id string, f func(c batchplan.Charge, size int) error) error {
	file, err := os.Open(d.path(id, extCharges))
	if err != nil {
		return err
	}
	defer file.Close()
	for from := json.NewDecoder(file); ; {
		var c batchplan.Charge
		start := from.InputOffset()
		if err := from.Decode(&c); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		if err := f(c, int(from.InputOffset()-start)); err != nil {
			return err
		}
	}
}

// remove forgets a batch. The state goes first, so that the results are never read a second time.
func (d batchDir) remove(id string) error {
	for _, ext := range []string{extState, extCharges, extPlan} {
		if err := os.Remove(d.path(id, ext)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// records returns the batches that a gateway has left, and the files that belong to none.
func (d batchDir) records() (all []batchRecord, leftOver []string, err error) {
	entries, err := os.ReadDir(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	for _, e := range entries {
		id, ext, _ := strings.Cut(e.Name(), ".")
		if live, err := d.has(id, extState); err == nil && !live {
			leftOver = append(leftOver, filepath.Join(string(d), e.Name()))
		}
		if "."+ext != extState {
			continue
		}
		var r batchRecord
		if err := d.read(id, extState, &r); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", d.path(id, extState), err)
		}
		if r.Version != batchVersion {
			return nil, nil, fmt.Errorf("%s has version %d, and this program reads %d. Run the Bursar that wrote it until its batches are charged", d.path(id, extState), r.Version, batchVersion)
		}
		all = append(all, r)
	}
	return all, leftOver, err
}
