package providers

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
)

// keptSecrets are the stored secrets of a provider, a sink or a service that is tested or edited. The zero value has none.
type keptSecrets struct {
	of                            stored.Service
	moved                         bool // the request has another address than the stored one
	credentialField, headersField string
}

func secretsOfProvider(old *stored.Provider, kind, baseURL, project string) keptSecrets {
	if old == nil {
		return keptSecrets{}
	}
	return keptSecrets{
		of:    stored.Service{Account: old.Account, Sealed: old.Sealed, SealedHeaders: old.SealedHeaders, Headers: old.Headers},
		moved: old.Moved(kind, baseURL, project), credentialField: stored.CredentialField(old.ID), headersField: stored.ProviderHeadersField(old.ID),
	}
}

func secretsOfMCPServer(old *stored.MCPServer, x *client.MCPServer) keptSecrets {
	if old == nil {
		return keptSecrets{}
	}
	return keptSecrets{of: old.Service, moved: x.URL != old.URL, credentialField: stored.MCPCredentialField(old.ID), headersField: stored.MCPHeadersField(old.ID)}
}

func secretsOfGuardrail(old *stored.Guardrail, x *client.Guardrail) keptSecrets {
	if old == nil {
		return keptSecrets{}
	}
	moved := x.URL != old.URL || x.Type != old.Type || x.Region != old.Region
	return keptSecrets{of: old.Service, moved: moved, credentialField: stored.GuardrailCredentialField(old.ID), headersField: stored.GuardrailHeadersField(old.ID)}
}

func secretsOfSink(old *stored.Sink, x *client.Sink) keptSecrets {
	if old == nil {
		return keptSecrets{}
	}
	return keptSecrets{of: stored.Service{Account: old.Account, SealedHeaders: old.Sealed, Headers: old.Headers}, moved: old.Moved(x.URL), headersField: stored.HeadersField(old.ID)}
}

// addTo fills in the secrets that a test leaves out. As in a PUT, they never go to another server: a test would hand
// them to whoever chooses it.
func (k keptSecrets) addTo(vault *api.Vault, credential *string, headers *map[string]string) (err error) {
	if *credential == "" && len(k.of.Sealed) > 0 {
		if k.moved {
			return api.InvalidField("credential", "You changed the server or the kind of service, so the saved credential cannot be reused. Enter the credential again.")
		}
		if *credential, err = vault.Open(k.of.Sealed, k.of.Account, k.credentialField); err != nil {
			return err
		}
	}
	if *headers == nil {
		*headers, err = k.headers(vault)
	}
	return err
}

func (k keptSecrets) headers(vault *api.Vault) (headers map[string]string, err error) {
	if len(k.of.Headers) == 0 {
		return nil, nil
	}
	if k.moved {
		return nil, api.InvalidField("headers", "You changed the server or the kind of service, so the saved headers cannot be reused. Enter the headers again (%s), or remove them.", strings.Join(k.of.Headers, ", "))
	}
	text, err := vault.Open(k.of.SealedHeaders, k.of.Account, k.headersField)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal([]byte(text), &headers)
	return headers, err
}

// fillHeaders gives the headers that an edit keeps their stored values.
func (k keptSecrets) fillHeaders(vault *api.Vault, headers map[string]string) error {
	if !slices.Contains(slices.Collect(maps.Values(headers)), change.KeptSecret) {
		return nil
	}
	old, err := k.headers(vault)
	for name, value := range headers {
		if value == change.KeptSecret {
			headers[name] = old[name]
		}
	}
	return err
}
