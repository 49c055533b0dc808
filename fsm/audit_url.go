package fsm

import (
	"encoding/json"

	"github.com/bursar-dev/bursar/internal/secreturl"
)

// SecretURL is a URL that may hold a token, as a field of an audit document of type map[string]any.
// The trail has only its mask.
type SecretURL struct {
	URL    string
	Sealed string // the whole URL in encrypted form, if URL is a mask already; it is only compared
}

// MarshalJSON writes the URL whole, for replay.AuditKeepsURLs.
func (u SecretURL) MarshalJSON() ([]byte, error) { return json.Marshal(u.URL) }

// maskURLs changes the documents of one entry in place. Two masks may look alike, so a new url adds the field url_changed.
func maskURLs(from, to any) {
	before, _ := from.(map[string]any)
	after, _ := to.(map[string]any)
	for name, value := range before {
		if old, isURL := value.(SecretURL); isURL && after != nil && after[name] != old {
			after[name+"_changed"] = true
		}
	}
	for _, document := range []map[string]any{before, after} {
		for name, value := range document {
			if u, isURL := value.(SecretURL); isURL {
				document[name] = secreturl.Mask(u.URL)
			}
		}
	}
}
