package provider

import "strings"

// azureAPI is Azure OpenAI and Foundry. Their bodies are OpenAI's and Anthropic's, under other paths:
//
//	/openai/v1/chat/completions                     the body names the deployment
//	/openai/responses?api-version=…                 likewise
//	/openai/deployments/NAME/embeddings?api-version=…
//	/anthropic/v1/messages
type azureAPI struct{}

// Canonical returns OpenAI's or Anthropic's path for one of Azure's, and any other path as it is.
func Canonical(path string) string {
	canonical, _ := fromAzure(path)
	return canonical
}

func fromAzure(path string) (canonical, deployment string) {
	if rest, ok := strings.CutPrefix(path, "/openai/deployments/"); ok {
		deployment, rest, _ = strings.Cut(rest, "/")
		return "/v1/" + rest, deployment
	}
	for _, prefix := range [...]string{"/openai/v1/", "/openai/", "/anthropic/v1/"} {
		if rest, ok := strings.CutPrefix(path, prefix); ok {
			return "/v1/" + rest, ""
		}
	}
	return path, ""
}

func (a azureAPI) match(path string) *Endpoint {
	d, ok := a.owns(path)
	canonical, deployment := fromAzure(path)
	e := exactly(canonical)
	if !ok || e == nil || e.Dialect != d || strings.HasPrefix(path, "/openai/deployments/") && !FitsPath(deployment, "") {
		return nil
	}
	return e.in(CloudAzure, deployment)
}

func (azureAPI) owns(path string) (Dialect, bool) {
	if strings.HasPrefix(path, "/anthropic/") {
		return Anthropic, true
	}
	return OpenAI, strings.HasPrefix(path, "/openai/")
}

func (azureAPI) key(header Header, _ string) string { return header("Api-Key") }
