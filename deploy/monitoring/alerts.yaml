# Alert rules for Prometheus. Each alert has a section in docs/runbook.md.
# They expect scrape jobs whose names begin with "bursar", and tell clusters apart by namespace and job.
# Test a change with: promtool test rules *_test.yaml
groups:
  - name: bursar-availability
    rules:
      - alert: BursarUnreachable
        # A pod that cannot be scheduled has no address, and so no series of up at all.
        expr: |
          group by (namespace, job) (max_over_time(up{job=~"bursar.*"}[1h]))
            unless group by (namespace, job) (up{job=~"bursar.*"} == 1)
          or on () absent(bursar_raft_has_leader)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus reaches no Bursar node, or no gateway."
          runbook_url: docs/runbook.md#bursarunreachable

      - alert: BursarTargetDown
        expr: up{job=~"bursar.*"} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          runbook_url: docs/runbook.md#bursartargetdown

      - alert: BursarQuorumLost
        expr: max by (namespace, job) (bursar_raft_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no leader, so it refuses requests."
          runbook_url: docs/runbook.md#bursarquorumlost

      - alert: BursarEntryStuck
        expr: bursar_entry_applying_seconds > 10
        labels: {severity: critical}
        annotations:
          summary: "A log entry is stuck or has panicked on {{ $labels.instance }}; /readyz names it."
          runbook_url: docs/runbook.md#bursarentrystuck

      - alert: BursarNodeDown
        expr: max by (namespace, job) (sum without (status) (bursar_cluster_members{status=~"dead|drained"})) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Nodes that are dead or stopped: {{ $value }}."
          runbook_url: docs/runbook.md#bursarnodedown

      - alert: BursarNodeLost
        # A replacement is over before BursarNodeDown fires.
        expr: time() - max by (namespace, job) (bursar_node_lost_timestamp_seconds > 0) < 3600
        labels: {severity: warning}
        annotations:
          summary: "A node was lost, and the ledger may lack its last calls; `bursar doctor` names the seconds."
          runbook_url: docs/runbook.md#bursarnodelost

      - alert: BursarLeasesInDoubt
        # Those of a node that is down have BursarNodeDown.
        expr: |
          max by (namespace, job) (bursar_in_doubt{resets="false"}) > 0
            unless max by (namespace, job) (bursar_cluster_members{status=~"dead|drained"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "A removed node holds leases of credits, or of budgets that never reset."
          runbook_url: docs/runbook.md#bursarleasesindoubt

      - alert: BursarNotReady
        expr: bursar_ready == 0 or bursar_gateway_ready == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} serves no requests. Its /readyz says why."
          runbook_url: docs/runbook.md#bursarnotready

      - alert: BursarRequestsUnavailable
        expr: |
          sum by (namespace, job) (rate(bursar_checks_total{code="unavailable"}[5m]))
            > 0.01 * sum by (namespace, job) (rate(bursar_checks_total[5m]))
          or
          sum by (namespace, job) (rate(bursar_gateway_refusals_total{code="unavailable"}[5m])) > 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Requests get 503 because Bursar cannot decide them in time."
          runbook_url: docs/runbook.md#bursarrequestsunavailable

      - alert: BursarFailingOpen
        expr: increase(bursar_gateway_fail_open_calls_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} admits requests without checking budgets."
          runbook_url: docs/runbook.md#bursarfailingopen

      - alert: BursarProviderFailing
        expr: |
          sum by (namespace, job, provider) (rate(bursar_gateway_calls_total{provider!="(own)", status=~"0|40[123]|429|5.."}[5m]))
            > 0.25 * sum by (namespace, job, provider) (rate(bursar_gateway_calls_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Over a quarter of the requests to {{ $labels.provider }} fail."
          runbook_url: docs/runbook.md#bursarproviderfailing

  - name: bursar-ledger
    rules:
      - alert: BursarLedgerBehind
        expr: bursar_outbox_age_seconds > 60 or sum without (cause) (rate(bursar_ingest_refused_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} receives events faster than the cluster settles them."
          runbook_url: docs/runbook.md#bursarledgerbehind

      - alert: BursarCostUncertain
        expr: |
          sum by (namespace, job) (increase(bursar_ingest_unpriced_total[1h])) > 0
          or
          sum by (namespace, job) (increase(bursar_ingest_uncertain_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Some requests of the last hour have no price or an uncertain cost."
          runbook_url: docs/runbook.md#bursarcostuncertain

      - alert: BursarManyEstimates
        expr: |
          sum by (namespace, job) (increase(bursar_ingest_estimated_total[1h])) > 20
          and
          sum by (namespace, job) (increase(bursar_ingest_estimated_total[1h]))
            > 0.1 * sum by (namespace, job) (increase(bursar_ingest_events_total{outcome="accepted"}[1h]))
        labels: {severity: warning}
        annotations:
          summary: "The usage of over a tenth of the last hour's requests is estimated."
          runbook_url: docs/runbook.md#bursarmanyestimates

      - record: job:bursar_spend_usd:delta1h
        expr: max by (namespace, job) (bursar_spend_usd) - max by (namespace, job) (bursar_spend_usd offset 1h)

      - alert: BursarSpendSpike
        expr: |
          job:bursar_spend_usd:delta1h > 50
          and job:bursar_spend_usd:delta1h > 2 * max_over_time(job:bursar_spend_usd:delta1h[7d] offset 1h)
          and job:bursar_spend_usd:delta1h offset 1d
        labels: {severity: warning}
        annotations:
          summary: 'The last hour cost ${{ $value | printf "%.2f" }}, over twice the busiest hour of the week before.'
          runbook_url: docs/runbook.md#bursarspendspike

      - alert: BursarSpendAbsent
        expr: group by (namespace, job) (bursar_node_info) unless group by (namespace, job) (bursar_spend_usd)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus gets no spend from the nodes, so no alert about spend can fire."
          runbook_url: docs/runbook.md#bursarspendabsent

      - alert: BursarAlertsUndelivered
        expr: max by (namespace, job) (bursar_deliveries_oldest_pending_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A budget alert has been waiting for delivery for {{ $value | humanizeDuration }}."
          runbook_url: docs/runbook.md#bursaralertsundelivered

  - name: bursar-upkeep
    rules:
      - alert: BursarDiskLow
        expr: |
          bursar_disk_free_bytes < 2^30
          or
          bursar_disk_free_bytes < 10 * 2^30 and predict_linear(bursar_disk_free_bytes[6h], 24 * 3600) < 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk space left."
          runbook_url: docs/runbook.md#bursardisklow

      - alert: BursarDiskSlow
        expr: bursar_disk_write_seconds > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A durable write takes {{ $value | humanizeDuration }} on {{ $labels.instance }}."
          runbook_url: docs/runbook.md#bursardiskslow

      - alert: BursarDiskFailing
        expr: increase(bursar_journal_errors_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} refuses writes."
          runbook_url: docs/runbook.md#bursardiskfailing

      - alert: BursarClockSkew
        expr: |
          bursar_clock_ok == 0
          or max without (peer) (abs(bursar_clock_offset_seconds)) > 1
          or abs(bursar_gateway_clock_offset_seconds) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} disagrees with another machine's."
          runbook_url: docs/runbook.md#bursarclockskew

      - alert: BursarClusterTimeAhead
        expr: min by (namespace, job) (bursar_cluster_time_ahead_seconds) > 5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster's time is {{ $value | humanizeDuration }} ahead of the nodes' clocks, so it refuses requests."
          runbook_url: docs/runbook.md#bursarclustertimeahead

      - alert: BursarCertificateExpiring
        expr: bursar_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 30 days."
          runbook_url: docs/runbook.md#bursarcertificateexpiring

      - alert: BursarCertificateExpiring
        expr: bursar_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 7 days, or has expired."
          runbook_url: docs/runbook.md#bursarcertificateexpiring

      - alert: BursarMasterKeyWrong
        expr: bursar_secrets_readable == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot decrypt providers' credentials."
          runbook_url: docs/runbook.md#bursarmasterkeywrong

      - alert: BursarArchiveFailing
        expr: max by (namespace, job) (bursar_ledger_archive_failing) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The ledger's archive cannot be written, so sealing waits."
          runbook_url: docs/runbook.md#bursararchivefailing

      - alert: BursarSealingFailing
        expr: max by (namespace, job) (bursar_ledger_sealing_failing) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Ledger lines are not being sealed, so the replicated state grows."
          runbook_url: docs/runbook.md#bursarsealingfailing

      - alert: BursarSegmentsMissing
        expr: bursar_ledger_segments_missing > 0 and delta(bursar_ledger_segments_missing[10m]) >= 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks ledger segments, and is not catching up."
          runbook_url: docs/runbook.md#bursarsegmentsmissing

      - alert: BursarSegmentsShort
        expr: max by (namespace, job) (bursar_ledger_segments_short) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} ledger segments are short of verified copies."
          runbook_url: docs/runbook.md#bursarsegmentsshort

      - alert: BursarSegmentsUnavailable
        expr: max by (namespace, job) (bursar_ledger_segments_unavailable) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} ledger segments have no sound copy in the archive or on a running node."
          runbook_url: docs/runbook.md#bursarsegmentsunavailable

      # The gauge is NaN while the time is unknown, and NaN passes no comparison.
      - alert: BursarSegmentsUnchecked
        expr: >-
          count by (namespace, job) (bursar_ledger_segments_checked_timestamp_seconds)
          unless count by (namespace, job) (time() - bursar_ledger_segments_checked_timestamp_seconds < 36 * 3600)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The copies of the ledger's segments were not all checked in the last 36 hours, or that is unknown."
          runbook_url: docs/runbook.md#bursarsegmentsunchecked

      - alert: BursarScrubStuck
        expr: bursar_scrub_pending_seconds > 2 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has had erased or purged data on its disk for over two hours."
          runbook_url: docs/runbook.md#bursarscrubstuck

      - alert: BursarBackupMissing
        expr: time() - max by (namespace, job) (bursar_backup_last_success_timestamp_seconds) > 25 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "No backup has been stored for over a day."
          runbook_url: docs/runbook.md#bursarbackupmissing

      - alert: BursarBackupFailing
        expr: delta(max by (namespace, job) (bursar_backup_failures_total)[1h:1m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A backup failed in the last hour."
          runbook_url: docs/runbook.md#bursarbackupfailing

      - alert: BursarVersionsDiffer
        expr: count by (namespace) (count by (namespace, version) (bursar_build_info)) > 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "Nodes and gateways run {{ $value }} different versions."
          runbook_url: docs/runbook.md#bursarversionsdiffer
