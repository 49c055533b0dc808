package gateway

import (
	"bytes"
	"encoding/json"
	"mime"
	"mime/multipart"
	"slices"

	"github.com/bursar-dev/bursar/internal/modelcall/failover"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// upload stores a file. A batch runs where its file is stored, so a batch's file passes over the providers whose budgets
// have no room for it.
func (g *Gateway) upload(c *objectCall) error {
	if at, ok := g.roomForUpload(c); ok {
		c.to = []route{at}
	}
	return g.create(c)
}

// roomForUpload returns the provider that takes over a batch's file. It refuses nothing: the batch's submission does that.
func (g *Gateway) roomForUpload(c *objectCall) (at route, takesOver bool) {
	to := slices.DeleteFunc(slices.Clone(c.to), func(t route) bool { return t.Kind != KindOpenAI })
	if len(to) < 2 {
		return route{}, false
	}
	file := uploadedFile(c.r.Header.Get("Content-Type"), c.body)
	if !looksLikeBatch(file) {
		return route{}, false
	}
	limits, err := g.askProviderBudgets(c.r.Context(), c.who.Account)
	if err != nil || !limits {
		return route{}, false
	}
	all, err := readUploadedBatch(file)
	if err != nil || c.memory.Grow(int64(len(all))*batchRequestBytes) != nil {
		return route{}, false
	}
	to, _ = g.placeBatch(c, all, to) // after an error there are no providers
	said := modelsOf(all)
	for i, at := range to {
		draft, err := g.draftBatch(c, all, at, &failover.Choice{Tags: true, HasOthers: true, Counted: true})
		if err == nil {
			err = draft.Fits(c.r.Context())
		}
		if !isProvidersBudget(err) {
			return at, err == nil && i > 0
		}
		restoreModels(all, said)
	}
	return route{}, false
}

// uploadedFile returns as much of an upload's file as the body has, or nil. It is part of the body's memory.
func uploadedFile(contentType string, body []byte) []byte {
	_, params, _ := mime.ParseMediaType(contentType) // without a boundary there are no parts
	delimiter := []byte("\r\n--" + params["boundary"])
	form := multipart.NewReader(bytes.NewReader(body), params["boundary"])
	for raw := range bytes.SplitSeq(body, delimiter) {
		part, err := form.NextRawPart()
		if err != nil {
			return nil
		}
		if part.FormName() == "file" {
			_, file, _ := bytes.Cut(raw, []byte("\r\n\r\n"))
			return file
		}
	}
	return nil
}

// readUploadedBatch reads a batch's file by the endpoint that its first line names.
func readUploadedBatch(file []byte) ([]provider.BatchRequest, error) {
	line, _, _ := bytes.Cut(bytes.TrimSpace(file), []byte("\n"))
	var first struct{ URL string }
	if err := json.Unmarshal(line, &first); err != nil {
		return nil, err
	}
	body, _ := json.Marshal(map[string]string{"input_file_id": "uploaded", "endpoint": first.URL}) // strings do not fail
	order, err := provider.ReadBatchOrder(body)
	if err != nil {
		return nil, err
	}
	return provider.ReadBatchFile(order.Endpoint, file)
}
