package doctor

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// fakeNode is a ready control plane with a clock that is off by skew.
func fakeNode(t *testing.T, metrics string, skew time.Duration) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Date", time.Now().Add(skew).UTC().Format(http.TimeFormat))
		if r.URL.Path != "/metrics" {
			io.WriteString(w, `{"status":"ok"}`)
			return
		}
		for line := range strings.Lines(metrics + "\nbursar_node_info{node=\"n\"} 1") {
			name, _, _ := strings.Cut(strings.ReplaceAll(line, "{", " "), " ")
			io.WriteString(w, "# TYPE "+name+" gauge\n"+line)
		}
		io.WriteString(w, "\n")
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func copies(short, unavailable int, checked any) string {
	return fmt.Sprintf("bursar_ledger_segments 9\nbursar_ledger_segments_short %d\nbursar_ledger_segments_unavailable %d\nbursar_ledger_segments_checked_timestamp_seconds %v",
		short, unavailable, checked)
}

// These faults need a wrong clock, a full disk or another release, which a test of real nodes cannot arrange.
func TestFaultsInMetricsAreFound(t *testing.T) {
	for _, c := range []struct {
		metrics string
		skew    time.Duration
		want    string
	}{
		{"bursar_clock_ok 0", 0, "FAIL  clocks        n: This node's clock disagrees"},
		{"bursar_cluster_time_ahead_seconds 7200", 0, "FAIL  clocks        n: The cluster's time is 2h0m0s ahead"},
		{"bursar_clock_ok 1", time.Hour, "WARN  clocks        n: This node's clock differs by"},
		{`bursar_peer_round_trip_seconds{peer="m"} 0.1`, 0, "ok    distance      The slowest network round trip between nodes takes 100.0 ms, from n to m"},
		{`bursar_peer_round_trip_seconds{peer="m"} 0.2`, 0, "WARN  distance      The slowest network round trip between nodes takes 200.0 ms"},
		{"bursar_disk_free_bytes 1e8", 0, "FAIL  disk          n: The data directory has only 95 MiB free"},
		{"bursar_disk_write_seconds 0.3", 0, "WARN  disk          n: The disk is slow: a durable write takes 300ms"},
		{`bursar_cluster_info{cluster="b"} 1`, 0, "FAIL  cluster       The nodes belong to different clusters: a has n; b has n"},
		{"bursar_disk_free_bytes 5e8", 0, "WARN  disk"},
		{"bursar_secrets_readable 0", 0, "FAIL  master-key"},
		{"bursar_secrets_readable 1", 0, "WARN  master-key"},
		{`bursar_certificate_expiry_timestamp_seconds{certificate="peer"} 86400`, 0, "FAIL  certificates  n: The peer certificate expired on 1970-01-02"},
		{"bursar_ledger_segments NaN\nbursar_ledger_segments_short NaN", 0, "WARN  history       Bursar could not check that the ledger's files have enough copies"},
		{copies(2, 0, time.Now().Unix()), 0, "WARN  history       Too few nodes have a verified copy of 2 of the ledger's files, and the archive has none (total files: 9). All files were checked in the last"},
		{copies(2, 1, time.Now().Unix()), 0, "FAIL  history       Too few nodes have a verified copy of 2 of the ledger's files, and the archive has none"},
		{copies(0, 0, "NaN"), 0, "WARN  history       Every ledger file has a verified copy in the archive or on a majority of the nodes (total files: 9). It is not known when all the files were last checked"},
		{copies(0, 0, time.Now().Add(-48*time.Hour).Unix()), 0, "WARN  history       Every ledger file has a verified copy in the archive or on a majority of the nodes (total files: 9). All files were checked in the last 48h"},
		{copies(0, 0, time.Now().Unix()), 0, "ok    history       Every ledger file has a verified copy in the archive or on a majority of the nodes (total files: 9)"},
		{"bursar_build_info{version=\"v2\x1b[2J\"} 1", 0, "WARN  versions      The nodes run different releases: v1 and v2 [2J"},
	} {
		other := fakeNode(t, "bursar_secrets_readable 1\nbursar_master_key_loaded 1\nbursar_cluster_info{cluster=\"a\"} 1\n"+`bursar_build_info{version="v1"} 1`, 0)
		var got strings.Builder
		Cluster(t.Context(), Options{Admin: []string{fakeNode(t, c.metrics, c.skew), other}}).Print(&got)
		if !strings.Contains(got.String(), c.want) {
			t.Errorf("%s: want %q in\n%s", c.metrics, c.want, &got)
		}
	}
}
