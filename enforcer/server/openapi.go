package server

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp"
	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const pathDocument = "/openapi.json"

// The parsers are written by hand, so the document is, too. Tests hold each to the other.
//
//go:embed openapi.yaml
var documentSource string

// documentLimits fills in the document's ${names}.
var documentLimits = map[string]any{
	"amount":            schema.MaxAmount,
	"bodyKiB":           maxBodyBytes >> 10,
	"capabilities":      schema.MaxCallUsage,
	"chargeIDBytes":     maxChargeIDBytes,
	"checks":            maxChecks,
	"conditionBytes":    client.MaxConditionBytes,
	"defaultWait":       enforcer.DefaultWait.Milliseconds(),
	"entities":          schema.MaxCallEntities,
	"events":            enforcer.MaxIngestEvents,
	"futureMinutes":     int(schema.MaxFuture / time.Minute),
	"headerKiB":         maxHeaderBytes >> 10,
	"idBytes":           schema.MaxIDBytes,
	"keyBytes":          maxKeyBytes,
	"listBodyKiB":       maxListBodyBytes >> 10,
	"memberBytes":       maxMemberBytes,
	"metadataBytes":     schema.MaxMetadataBytes,
	"metadataPairs":     schema.MaxMetadataPairs,
	"minChargeIDBytes":  minChargeIDBytes,
	"minTTL":            schema.MinReserveTTL.Milliseconds(),
	"modelBytes":        maxModelBytes,
	"parts":             client.MaxParts,
	"pastDays":          int(schema.MaxPast / (24 * time.Hour)),
	"priceNames":        client.MaxPriceNames,
	"problems":          maxProblems,
	"providerNameBytes": client.MaxProviderNameBytes,
	"providerUsage":     client.MaxProviderUsage,
	"readSeconds":       int(readTimeout / time.Second),
	"step":              maxStep,
	"subjectNameBytes":  schema.MaxSubjectNameBytes,
	"subjectValueBytes": schema.MaxSubjectValueBytes,
	"subjects":          schema.MaxSubjects,
	"subjectsWithTool":  schema.MaxSubjects + 1,
	"timeHeader":        client.HeaderTime,
	"ttl":               schema.MaxReserveTTL.Milliseconds(),
	"uncertain":         client.MaxUncertain,
	"wait":              enforcer.MaxWait.Milliseconds(),
}

// Document returns the data plane's OpenAPI document, in JSON.
func Document() []byte { return slices.Clone(document()) }

var document = sync.OnceValue(func() []byte {
	var pairs []string
	for name, value := range documentLimits {
		pairs = append(pairs, "${"+name+"}", fmt.Sprint(value))
	}
	var d map[string]any
	if err := yaml.Unmarshal([]byte(strings.NewReplacer(pairs...).Replace(documentSource)), &d); err != nil {
		panic("server: openapi.yaml: " + err.Error())
	}
	for _, s := range d["components"].(map[string]any)["schemas"].(map[string]any) {
		schema := s.(map[string]any)
		if codes, ok := schema["x-enumDescriptions"].(map[string]any); ok {
			schema["enum"] = sorting.Keys(codes)
		}
	}
	text, err := json.Marshal(d)
	if err != nil {
		panic("server: openapi.yaml: " + err.Error())
	}
	return text
})

// serveDocument needs no token, as on the control plane.
func serveDocument(ctx *fasthttp.RequestCtx) *problem {
	if !ctx.IsGet() && !ctx.IsHead() {
		return methodProblem(ctx, "GET, HEAD")
	}
	ctx.SetContentType(typeJSON)
	ctx.Response.SetBodyRaw(document())
	return nil
}
