# Tests for promtool of the rules that look back for hours. Each case lists all alerts that fire, so an extra one fails it.
rule_files: [alerts.yaml]
evaluation_interval: 10m
tests:
  - name: a day of $60 an hour, in which a node joins, then $600 an hour
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x1620}
      - {series: 'bursar_spend_usd{job="bursar", instance="a"}', values: 0+1x1560 1570+10x59}
      - {series: 'bursar_spend_usd{job="bursar", instance="b"}', values: _x1529 0 1530+1x30 1570+10x59}
    promql_expr_test:
      - eval_time: 26h
        expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: []
      - eval_time: 26h30m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarSpendSpike"}', value: 1}]
    alert_rule_test:
      - eval_time: 26h30m
        alertname: BursarSpendSpike
        exp_alerts:
          - exp_labels: {job: bursar, severity: warning}
            exp_annotations:
              summary: The last hour cost $330.00, over twice the busiest hour of the week before.
              runbook_url: docs/runbook.md#bursarspendspike

  - name: the scrape's token expires, while another cluster's works
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x90}
      - {series: 'bursar_node_info{job="bursar", instance="a"}', values: 1x90}
      - {series: 'bursar_spend_usd{job="bursar", instance="a"}', values: 5x35 stale}
      - {series: 'bursar_node_info{job="bursar-other", instance="b"}', values: 1x90}
      - {series: 'bursar_spend_usd{job="bursar-other", instance="b"}', values: 5x90}
    promql_expr_test:
      - eval_time: 40m
        expr: *firing
        exp_samples: []
      - eval_time: 70m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarSpendAbsent"}', value: 1}]

  - name: backups stop and an upgrade is left unfinished
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x1620}
      - {series: 'bursar_backup_last_success_timestamp_seconds{job="bursar", instance="a"}', values: 60x1620}
      - {series: 'bursar_build_info{job="bursar", instance="a", version="1"}', values: 1x1620}
      - {series: 'bursar_build_info{job="bursar", instance="b", version="2"}', values: 1x1620}
    promql_expr_test:
      - eval_time: 5h
        expr: *firing
        exp_samples: []
      - eval_time: 25h
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarVersionsDiffer"}', value: 1}]
      - eval_time: 26h30m
        expr: *firing
        exp_samples: [{labels: '{alertname="BursarBackupMissing"}', value: 1}, {labels: '{alertname="BursarVersionsDiffer"}', value: 1}]

  - name: sealing and the archive fail, one node lacks segments, and another is catching up
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x60}
      - {series: 'bursar_ledger_archive_failing{job="bursar", instance="a"}', values: 0x25 1x35}
      - {series: 'bursar_ledger_sealing_failing{job="bursar", instance="a"}', values: 0x25 1x35}
      - {series: 'bursar_ledger_segments_missing{job="bursar", instance="a"}', values: 0x25 2x35}
      - {series: 'bursar_ledger_segments_missing{job="bursar", instance="b"}', values: 900-10x60}
    promql_expr_test:
      - eval_time: 20m
        expr: *firing
        exp_samples: []
      - eval_time: 50m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BursarArchiveFailing"}', value: 1}
          - {labels: '{alertname="BursarSealingFailing"}', value: 1}
          - {labels: '{alertname="BursarSegmentsMissing"}', value: 1}

  - name: segments become short of copies, one is lost, and nobody knows when all were checked
    interval: 1m
    input_series:
      - {series: 'bursar_raft_has_leader{job="bursar", instance="a"}', values: 1x120}
      - {series: 'bursar_ledger_segments_short{job="bursar", instance="a"}', values: 0x5 9x10 0x10 3x95}
      - {series: 'bursar_ledger_segments_short{job="bursar", instance="b"}', values: 'NaN+0x120'}
      - {series: 'bursar_ledger_segments_unavailable{job="bursar", instance="a"}', values: 0x40 1x80}
      - {series: 'bursar_ledger_segments_checked_timestamp_seconds{job="bursar", instance="a"}', values: 0x40 NaN+0x80}
    promql_expr_test:
      - eval_time: 35m
        expr: *firing
        exp_samples: []
      - eval_time: 110m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="BursarSegmentsShort"}', value: 1}
          - {labels: '{alertname="BursarSegmentsUnavailable"}', value: 1}
          - {labels: '{alertname="BursarSegmentsUnchecked"}', value: 1}
