# Tests for promtool. Each case lists all alerts that fire, so an extra one fails it.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy cluster is quiet
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x90}
      - {series: 'up{job="bursar", instance="a"}', values: 1x90}
      - {series: 'bursar_ready{job="bursar", instance="a"}', values: 1x90}
      - {series: 'bursar_gateway_ready{job="bursar", instance="a"}', values: 1x90}
      - {series: 'bursar_cluster_members{job="bursar", instance="a", status="live"}', values: 3x90}
      - {series: 'bursar_cluster_members{job="bursar", instance="a", status="removed"}', values: 1x90}
      - {series: 'bursar_cluster_members{job="bursar", instance="a", status="dead"}', values: 0x90}
      - {series: 'bursar_checks_total{job="bursar", instance="a", code="ok"}', values: 0+6000x90}
      - {series: 'bursar_checks_total{job="bursar", instance="a", code="budget_exhausted"}', values: 0+6000x90}
      - {series: 'bursar_checks_total{job="bursar", instance="a", code="unavailable"}', values: 0+6x90}
      - {series: 'bursar_gateway_refusals_total{job="bursar", instance="a", code="budget_exhausted"}', values: 0+600x90}
      - {series: 'bursar_gateway_calls_total{job="bursar", instance="a", provider="openai", status="200"}', values: 0+60x90}
      - {series: 'bursar_gateway_calls_total{job="bursar", instance="a", provider="openai", status="400"}', values: 0+60x90}
      - {series: 'bursar_gateway_calls_total{job="bursar", instance="a", provider="openai", status="500"}', values: 0+6x90}
      - {series: 'bursar_gateway_calls_total{job="bursar", instance="a", provider="(own)", status="401"}', values: 0+60x90}
      - {series: 'bursar_gateway_fail_open_calls_total{job="bursar", instance="a"}', values: 7x90}
      - {series: 'bursar_outbox_age_seconds{job="bursar", instance="a"}', values: 1x90}
      - {series: 'bursar_ingest_unpriced_total{job="bursar", instance="a"}', values: 9x90}
      - {series: 'bursar_deliveries_oldest_pending_seconds{job="bursar", instance="a"}', values: 60x90}
      - {series: 'bursar_disk_free_bytes{job="bursar", instance="a"}', values: 5e9x90}
      - {series: 'bursar_disk_write_seconds{job="bursar", instance="a"}', values: 0.004x90}
      - {series: 'bursar_in_doubt{job="bursar", instance="a", capability="usd", resets="true"}', values: 5e9x90}
      - {series: 'bursar_journal_errors_total{job="bursar", instance="a"}', values: 0x90}
      - {series: 'bursar_clock_ok{job="bursar", instance="a"}', values: 1x90}
      - {series: 'bursar_clock_offset_seconds{job="bursar", instance="a", peer="b"}', values: -0.5x90}
      - {series: 'bursar_cluster_time_ahead_seconds{job="bursar", instance="a"}', values: 0x90}
      - {series: 'bursar_certificate_expiry_timestamp_seconds{job="bursar", instance="a", certificate="peer"}', values: 31536000x90}
      - {series: 'bursar_secrets_readable{job="bursar", instance="a"}', values: 1x90}
      - {series: 'bursar_backup_last_success_timestamp_seconds{job="bursar", instance="a"}', values: 60x90}
      - {series: 'bursar_backup_failures_total{job="bursar", instance="a"}', values: 2x90}
    promql_expr_test:
      - eval_time: 90m
        expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: []

  - name: nothing is scraped
    interval: 1m
    input_series:
      - {series: 'up{job="bursar", instance="a"}', values: 0x20}
    promql_expr_test:
      - eval_time: 1m
        expr: *firing
        exp_samples: []
      - eval_time: 3m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarUnreachable"}', value: 1}]

  - name: every gateway is down
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'up{job="bursar-gateway", instance="g"}', values: 0x20}
    promql_expr_test:
      - eval_time: 3m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarUnreachable"}', value: 1}]

  - name: the gateways' targets vanish, and so do those of one of two clusters
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{namespace="x", job="bursar", instance="a"}', values: 1x20}
      - {series: 'up{namespace="x", job="bursar", instance="a"}', values: 1x20}
      - {series: 'up{namespace="x", job="bursar-gateway", instance="g"}', values: 1x4 stale}
      - {series: 'up{namespace="y", job="bursar", instance="a"}', values: 1x4 stale}
    promql_expr_test:
      - eval_time: 6m
        expr: *firing
        exp_samples: []
      - eval_time: 8m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarUnreachable"}', value: 2}]

  - name: one node dies and stays away
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'up{job="bursar", instance="a"}', values: 1x20}
      - {series: 'up{job="bursar", instance="b"}', values: 0x20}
      - {series: 'bursar_cluster_members{job="bursar", instance="a", status="dead"}', values: 1x20}
    promql_expr_test:
      - eval_time: 4m
        expr: *firing
        exp_samples: []
      - eval_time: 11m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarNodeDown"}', value: 1}, {labels: '{alertname="BursarTargetDown"}', value: 1}]

  - name: a node is stopped and stays away
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_cluster_members{job="bursar", instance="a", status="drained"}', values: 1x20}
    promql_expr_test:
      - eval_time: 6m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarNodeDown"}', value: 1}]

  - name: one node without a leader is no lost quorum
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x5 0x5}
      - {series: 'bursar_raft_has_leader{job="bursar", instance="b"}', values: 0x11}
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples: []
      - eval_time: 8m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarQuorumLost"}', value: 1}]

  - name: a drain of eleven minutes is no fault
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_gateway_ready{job="bursar", instance="a"}', values: 0x20}
      - {series: 'bursar_ready{job="bursar", instance="b"}', values: 0x20}
    promql_expr_test:
      - eval_time: 11m
        expr: *firing
        exp_samples: []
      - eval_time: 16m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarNotReady"}', value: 2}]

  - name: checks time out
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_checks_total{job="bursar", instance="a", code="ok"}', values: 0+600x20}
      - {series: 'bursar_checks_total{job="bursar", instance="a", code="unavailable"}', values: 0+12x20}
    promql_expr_test:
      - eval_time: 7m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarRequestsUnavailable"}', value: 1}]

  - name: a gateway reaches no node
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_gateway_refusals_total{job="bursar", instance="a", code="unavailable"}', values: 0+12x20}
    promql_expr_test:
      - eval_time: 10m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarRequestsUnavailable"}', value: 1}]

  - name: a node is lost and replaced at once
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x70}
      - {series: 'bursar_node_lost_timestamp_seconds{job="bursar", instance="a"}', values: 0 0 120x68}
    promql_expr_test:
      - eval_time: 1m
        expr: *firing
        exp_samples: []
      - eval_time: 3m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarNodeLost"}', value: 1}]
      - eval_time: 65m
        expr: *firing
        exp_samples: []

  - name: a gateway fails open
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_gateway_fail_open_calls_total{job="bursar", instance="a"}', values: 0 0 3x18}
    promql_expr_test:
      - eval_time: 3m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarFailingOpen"}', value: 1}]
      - eval_time: 10m
        expr: *firing
        exp_samples: []

  - name: a provider refuses its key
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_gateway_calls_total{job="bursar", instance="a", provider="openai", status="200"}', values: 0+60x20}
      - {series: 'bursar_gateway_calls_total{job="bursar", instance="a", provider="openai", status="401"}', values: 0+30x20}
    promql_expr_test:
      - eval_time: 12m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarProviderFailing"}', value: 1}]

  - name: events wait or are refused
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_outbox_age_seconds{job="bursar", instance="a"}', values: 90x20}
      - {series: 'bursar_ingest_refused_total{job="bursar", instance="b", cause="backlog"}', values: 0+5x20}
    promql_expr_test:
      - eval_time: 9m
        expr: *firing
        exp_samples: []
      - eval_time: 12m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarLedgerBehind"}', value: 2}]

  - name: a model has no price
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_ingest_unpriced_total{job="bursar", instance="a"}', values: 0 0 1x18}
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarCostUncertain"}', value: 1}]

  - name: a cost is uncertain
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_ingest_uncertain_total{job="bursar", instance="a"}', values: 0 0 1x18}
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarCostUncertain"}', value: 1}]

  - name: some streams are abandoned
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_ingest_events_total{job="bursar", instance="a", outcome="accepted"}', values: 0+1000x20}
      - {series: 'bursar_ingest_estimated_total{job="bursar", instance="a"}', values: 0+50x20}
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples: []

  - name: much usage is estimated
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_ingest_events_total{job="bursar", instance="a", outcome="accepted"}', values: 0+1000x20}
      - {series: 'bursar_ingest_estimated_total{job="bursar", instance="a"}', values: 0+200x20}
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarManyEstimates"}', value: 1}]

  - name: alerts are not delivered
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_deliveries_oldest_pending_seconds{job="bursar", instance="a"}', values: 600+60x20}
    promql_expr_test:
      - eval_time: 9m
        expr: *firing
        exp_samples: []
      - eval_time: 12m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarAlertsUndelivered"}', value: 1}]

  - name: one disk is low and one fills
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_disk_free_bytes{job="bursar", instance="a"}', values: 5e8x20}
      - {series: 'bursar_disk_free_bytes{job="bursar", instance="b"}', values: 8e9-1e7x20}
    promql_expr_test:
      - eval_time: 18m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarDiskLow"}', value: 2}]

  - name: a disk refuses writes
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_journal_errors_total{job="bursar", instance="a"}', values: 0 0 1x18}
    promql_expr_test:
      - eval_time: 3m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarDiskFailing"}', value: 1}]

  - name: a slow disk, and a removed node's lease of credits
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x40}
      - {series: 'bursar_disk_write_seconds{job="bursar", instance="a"}', values: 0.3x40}
      - {series: 'bursar_cluster_members{job="bursar", instance="a", status="dead"}', values: 0x40}
      - {series: 'bursar_in_doubt{job="bursar", instance="a", capability="usd", resets="false"}', values: 5e9x40}
    promql_expr_test:
      - eval_time: 35m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarDiskSlow"}', value: 1}, {labels: '{alertname="BursarLeasesInDoubt"}', value: 1}]

  - name: clocks disagree
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_clock_ok{job="bursar", instance="a"}', values: 0x20}
      - {series: 'bursar_clock_offset_seconds{job="bursar", instance="b", peer="a"}', values: -2x20}
      - {series: 'bursar_gateway_clock_offset_seconds{job="bursar", instance="g"}', values: -2x20}
    promql_expr_test:
      - eval_time: 6m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarClockSkew"}', value: 3}]

  - name: one slow clock does not mean that the cluster's time is ahead
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_cluster_time_ahead_seconds{job="bursar", instance="a"}', values: 600x20}
      - {series: 'bursar_cluster_time_ahead_seconds{job="bursar", instance="b"}', values: 0x5 600x14}
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples: []
      - eval_time: 8m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarClusterTimeAhead"}', value: 1}]

  - name: certificates with 20 and 3 days left
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_certificate_expiry_timestamp_seconds{job="bursar", instance="a", certificate="peer"}', values: 1728000x20}
      - {series: 'bursar_certificate_expiry_timestamp_seconds{job="bursar", instance="a", certificate="https"}', values: 259200x20}
    promql_expr_test:
      - eval_time: 1m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarCertificateExpiring"}', value: 3}]

  - name: an entry is stuck on one node, and slow on another
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_entry_applying_seconds{job="bursar", instance="a"}', values: 2x20}
      - {series: 'bursar_entry_applying_seconds{job="bursar", instance="b"}', values: 0+60x20}
    promql_expr_test:
      - eval_time: 1m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarEntryStuck"}', value: 1}]

  - name: a node has the wrong master key
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_secrets_readable{job="bursar", instance="a"}', values: 0x20}
    promql_expr_test:
      - eval_time: 6m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarMasterKeyWrong"}', value: 1}]

  - name: a new node that learns of old failures is no failed backup
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_backup_failures_total{job="bursar", instance="a"}', values: 2x9 3x10}
      - {series: 'bursar_backup_failures_total{job="bursar", instance="b"}', values: _ _ 0 2x6 3x10}
    promql_expr_test:
      - eval_time: 8m
        expr: *firing
        exp_samples: []
      - eval_time: 12m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarBackupFailing"}', value: 1}]

  - name: one node's scrub is slow, and another's is stuck
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x20}
      - {series: 'bursar_scrub_pending_seconds{job="bursar", instance="a"}', values: 0+60x20}
      - {series: 'bursar_scrub_pending_seconds{job="bursar", instance="b"}', values: 7200+60x20}
    promql_expr_test:
      - eval_time: 15m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarScrubStuck"}', value: 1}]
