package gateway

import "testing"

func TestAnotherAzureResourceIsAnotherServer(t *testing.T) {
	azure, vertex := Provider{Kind: "azure", Project: "ours"}, Provider{Kind: "vertex", Project: "ours"}
	if !azure.Moved("azure", "", "theirs") || azure.Moved("azure", "", "ours") || vertex.Moved("vertex", "", "theirs") {
		t.Error("only Azure's project names a host")
	}
}
