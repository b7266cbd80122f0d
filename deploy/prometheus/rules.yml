# Alerts for a Raftway fleet. Each `runbook` names the section that says what to do.
# They fit any names of jobs, but RaftwayDown needs jobs that begin with "raftway", as in prometheus.yml.
groups:
  - name: raftway-nodes
    rules:
      - alert: RaftwayDown
        expr: up{job=~"raftway.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not answer'
          runbook: docs/operate/monitoring.md#raftwaydown

      - alert: RaftwayNoLeader
        expr: max by (job) (raftway_raft_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No node knows a leader: nothing can be written'
          runbook: docs/operate/monitoring.md#raftwaynoleader

      - alert: RaftwayManyElections
        expr: max by (job) (changes(raftway_raft_term[1h])) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} elections in an hour'
          runbook: docs/operate/monitoring.md#raftwaymanyelections

      - alert: RaftwayNodeNotReady
        expr: raftway_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not follow the cluster'
          runbook: docs/operate/monitoring.md#raftwaynodenotready

      - alert: RaftwayMemberSilent
        expr: max by (job, member) (raftway_member_healthy) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'No node hears {{ $labels.member }}'
          runbook: docs/operate/monitoring.md#raftwaymembersilent

      - alert: RaftwayDiskAlmostFull
        expr: raftway_disk_free_bytes < 4 * raftway_disk_reserve_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has {{ $value | humanize1024 }}B left'
          runbook: docs/operate/monitoring.md#raftwaydiskalmostfull

      - alert: RaftwayDiskFull
        expr: raftway_disk_free_bytes < raftway_disk_reserve_bytes
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} refuses writes: its disk is full'
          runbook: docs/operate/monitoring.md#raftwaydiskfull

      - alert: RaftwayDiskSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(raftway_disk_sync_seconds_bucket[5m]))) > 0.1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Writes to the log of {{ $labels.instance }} take {{ $value | humanizeDuration }}'
          runbook: docs/operate/monitoring.md#raftwaydiskslow

      - alert: RaftwayDataDamaged
        expr: raftway_scrub_damaged == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has damaged data that it could not heal'
          runbook: docs/operate/monitoring.md#raftwaydatadamaged

      - alert: RaftwayConfigDiffers
        expr: raftway_members_differ > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} sees a member with another config at the same revision'
          runbook: docs/operate/monitoring.md#raftwayconfigdiffers

      - alert: RaftwayBackupMissing
        expr: time() - raftway_backup_last_success_timestamp_seconds > 2 * raftway_backup_interval_seconds
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'No good backup in {{ $labels.to }} for {{ $value | humanizeDuration }}'
          runbook: docs/operate/monitoring.md#raftwaybackupmissing

      - alert: RaftwayGatewaysBehind
        expr: max by (job) (raftway_gateways_behind) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} gateways do not serve the newest config'
          runbook: docs/operate/monitoring.md#raftwaygatewaysbehind

      - alert: RaftwayServiceDown
        expr: |
          max by (job, group) (raftway_service_ready_replicas) == 0
            and sum by (job, group) (raftway_service_calls_per_second{outcome="failed"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'The service {{ $labels.group }} has no ready replica, and calls to it fail'
          runbook: docs/operate/monitoring.md#raftwayservicedown

  # Nodes and gateways report the same certificate, so these alerts have no job or instance.
  - name: raftway-certificates
    rules:
      # Automatic renewals start when a third of the lifetime is left.
      - alert: RaftwayCertificateExpiring
        expr: |
          min by (kind, name, use) (
            0 < raftway_certificate_expiry_timestamp_seconds - time()
              < clamp_max(raftway_certificate_lifetime_seconds / 5, 30 * 86400)
          )
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.kind }}/{{ $labels.name }} ({{ $labels.use }}) expires in {{ $value | humanizeDuration }}'
          runbook: docs/operate/monitoring.md#raftwaycertificateexpiring

      - alert: RaftwayCertificateExpired
        expr: min by (kind, name, use) (raftway_certificate_expiry_timestamp_seconds) <= time()
        labels:
          # A list of authorities often keeps an expired one that nothing needs.
          severity: '{{ if match "(ca|authorities)$" $labels.use }}warning{{ else }}critical{{ end }}'
        annotations:
          summary: '{{ $labels.kind }}/{{ $labels.name }} ({{ $labels.use }}) has expired'
          runbook: docs/operate/monitoring.md#raftwaycertificateexpired

  - name: raftway-gateways
    rules:
      - alert: RaftwayGatewayAlone
        expr: raftway_gateway_control_plane_connected == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} reaches no node, and serves its last config'
          runbook: docs/operate/monitoring.md#raftwaygatewayalone

      - alert: RaftwayAlarm
        expr: raftway_alarms > 0 or raftway_gateway_alarms > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has {{ $value }} alarms'
          runbook: docs/operate/monitoring.md#raftwayalarm

      - alert: RaftwayQuarantine
        expr: raftway_gateway_quarantined > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot use {{ $value }} definitions'
          runbook: docs/operate/monitoring.md#raftwayquarantine

      # The part after `unless` leaves out the API with the most failures, which RaftwayApiFails reports. Sidecars count their
      # outbound calls as the API `none`, so it also leaves out the calls to the service with the most failures.
      - alert: RaftwayManyErrors
        expr: |
          sum by (job) (rate(raftway_gateway_requests_total{class="5xx"}[5m]))
            / sum by (job) (rate(raftway_gateway_requests_total[5m])) > 0.05
          unless
          sum by (job) (rate(raftway_gateway_route_requests_total{class="5xx"}[5m]))
            - sum by (job) (
              max by (job) (sum by (job, api) (rate(raftway_gateway_route_requests_total{class="5xx",api!~"none|other"}[5m])))
              or clamp_max(
                sum by (job, api) (rate(raftway_gateway_route_requests_total{class="5xx",api="none"}[5m])),
                scalar(max(sum by (job, group) (max without (instance) (raftway_service_calls_per_second{outcome="failed"}))) or vector(0))
              )
            )
            < 0.05 * (
              sum by (job) (rate(raftway_gateway_route_requests_total[5m]))
                - sum by (job) (
                  max by (job) (sum by (job, api) (rate(raftway_gateway_route_requests_total{class="5xx",api!~"none|other"}[5m])))
                  or clamp_max(
                    sum by (job, api) (rate(raftway_gateway_route_requests_total{class="5xx",api="none"}[5m])),
                    scalar(max(sum by (job, group) (max without (instance) (raftway_service_calls_per_second{outcome="failed"}))) or vector(0))
                  )
                )
            )
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value | humanizePercentage }} of all requests fail'
          runbook: docs/operate/monitoring.md#raftwaymanyerrors

      # A wrong allow list or Plan, or a deleted API, causes no 5xx.
      - alert: RaftwayManyRefusals
        expr: |
          (sum by (job) (rate(raftway_gateway_requests_total{class="4xx"}[5m])) > 1)
            / sum by (job) (rate(raftway_gateway_requests_total[5m]))
          - sum by (job) (rate(raftway_gateway_requests_total{class="4xx"}[1h] offset 10m))
            / sum by (job) (rate(raftway_gateway_requests_total[1h] offset 10m))
          > 0.2
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The share of 4xx responses has risen by {{ $value | humanizePercentage }} of all requests'
          runbook: docs/operate/monitoring.md#raftwaymanyrefusals

      - alert: RaftwayApiFails
        expr: |
          sum by (job, group, api) (
            rate(raftway_gateway_route_requests_total{class="5xx"}[5m]) * on (job, instance) group_left (group) raftway_gateway_info
          ) / sum by (job, group, api) (
            rate(raftway_gateway_route_requests_total[5m]) * on (job, instance) group_left (group) raftway_gateway_info
          ) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests to {{ $labels.api }} fail in the group {{ $labels.group }}'
          runbook: docs/operate/monitoring.md#raftwayapifails

      - alert: RaftwayTargetDown
        expr: |
          max by (job, group, upstream, target) (
            raftway_gateway_target_workers_up * on (job, instance) group_left (group) raftway_gateway_info
          ) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'No gateway of the group {{ $labels.group }} sends requests to {{ $labels.target }} of {{ $labels.upstream }}'
          runbook: docs/operate/monitoring.md#raftwaytargetdown

      - alert: RaftwayBreakerOpen
        expr: |
          max by (job, group, upstream) (
            raftway_gateway_upstream_breaker * on (job, instance) group_left (group) raftway_gateway_info
          ) == 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The breaker of {{ $labels.upstream }} is open in the group {{ $labels.group }}'
          runbook: docs/operate/monitoring.md#raftwaybreakeropen

      - alert: RaftwayOverloaded
        expr: |
          rate(raftway_gateway_shed_total[5m]) + rate(raftway_gateway_clients_refused_total[5m]) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} refuses clients because it is overloaded'
          runbook: docs/operate/monitoring.md#raftwayoverloaded

      - alert: RaftwayWorkersCrash
        expr: increase(raftway_gateway_worker_restarts_total[1h]) > 2
        labels: { severity: warning }
        annotations:
          summary: 'Workers of {{ $labels.instance }} crash'
          runbook: docs/operate/monitoring.md#raftwayworkerscrash

      - alert: RaftwayRecordsLost
        expr: |
          rate(raftway_gateway_records_dropped_total[5m]) > 0
            or rate(raftway_gateway_undelivered_records_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} loses access records'
          runbook: docs/operate/monitoring.md#raftwayrecordslost
