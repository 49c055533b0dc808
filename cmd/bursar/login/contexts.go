package login

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/bursar-dev/bursar/internal/durable"
	"github.com/bursar-dev/bursar/internal/filelock"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Context is a cluster with a default account, and the way to authenticate there.
type Context struct {
	Admin     string `json:"admin"` // URL of the control plane
	Gateway   string `json:"gateway,omitempty"`
	Account   string `json:"account,omitempty"`
	TokenFile string `json:"token_file,omitempty"` // holds an access token, in place of a login
	Login     *Login `json:"login,omitempty"`
	LoggedOut bool   `json:"logged_out,omitempty"` // it is kept for the next login

	GatewayOnly bool `json:"gateway_only,omitempty"` // a login that names no address asks for no more than the last
}

// Login is the state of a login.
type Login struct {
	URL       string `json:"url"` // at which it began
	TokenURL  string `json:"token_url"`
	RevokeURL string `json:"revoke_url"`
	Email     string `json:"email"`
	Entity    string `json:"entity,omitempty"` // where its calls are charged; empty: it makes none

	AccessToken  string    `json:"access_token"`            // for the gateway
	ControlToken string    `json:"control_token,omitempty"` // for the control plane
	RefreshToken string    `json:"refresh_token"`
	ExpiresAt    time.Time `json:"expires_at"` // of the first two
}

// Contexts is the content of the file.
type Contexts struct {
	Current  string              `json:"current,omitempty"`
	Contexts map[string]*Context `json:"contexts"`
}

// Store is the directory that has the file.
type Store string

// EnvDir names the variable that moves the directory.
const EnvDir = "BURSAR_CONFIG_DIR"

// DefaultStore returns the user's store. It is empty if the user has no home.
func DefaultStore() Store {
	if dir := os.Getenv(EnvDir); dir != "" {
		return Store(dir)
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	return Store(filepath.Join(dir, "bursar"))
}

// Path returns where the file is.
func (s Store) Path() string { return filepath.Join(string(s), "contexts.json") }

// Read returns the contexts, of which there are none without a file. It refuses a file that others can read.
func (s Store) Read() (*Contexts, error) {
	all := &Contexts{Contexts: map[string]*Context{}}
	info, err := os.Stat(s.Path())
	if s == "" || errors.Is(err, fs.ErrNotExist) {
		return all, nil
	}
	if err != nil {
		return nil, err
	}
	if info.Mode().Perm()&0o077 != 0 && runtime.GOOS != "windows" { // where the profile's directory is private
		return nil, message.New("Other users of this machine can access your credentials. Run: chmod 600 %s", s.Path())
	}
	text, err := os.ReadFile(s.Path())
	if err != nil {
		return nil, err
	}
	damaged := json.Unmarshal(text, all) != nil || all.Contexts == nil
	for _, c := range all.Contexts {
		damaged = damaged || c == nil
	}
	if damaged { // the parser's error could quote a token
		return nil, message.New("%s is damaged. Delete it, and log in again.", s.Path())
	}
	return all, nil
}

// lockPoll is how often a command asks for the lock that another has.
const lockPoll = 20 * time.Millisecond

// Update changes the contexts under the lock. It writes nothing if change fails.
func (s Store) Update(ctx context.Context, change func(*Contexts) error) error {
	if s == "" {
		return message.New("There is no home directory to store the login in. Set %s to a directory.", EnvDir)
	}
	if err := os.MkdirAll(string(s), 0o700); err != nil {
		return err
	}
	lock, err := os.OpenFile(s.Path()+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	defer lock.Close()
	for err = filelock.Try(lock); errors.Is(err, filelock.ErrLocked) && pause.For(ctx, lockPoll); {
		err = filelock.Try(lock)
	}
	if err != nil {
		return fmt.Errorf("locking %s: %w", s.Path(), err)
	}
	all, err := s.Read()
	if err == nil {
		err = change(all)
	}
	if err != nil {
		return err
	}
	return s.write(all)
}

func (s Store) write(all *Contexts) error {
	text, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		return err
	}
	return durable.WritePrivate(s.Path(), append(text, '\n'))
}
