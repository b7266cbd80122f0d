# Unit tests of rules.yml: promtool test rules rules.test.yml
rule_files: [rules.yml]
evaluation_interval: 1m

tests:
  - name: a healthy fleet raises no alarm
    interval: 1m
    input_series:
      - { series: 'up{job="raftway-nodes",instance="n1"}', values: '1x60' }
      - { series: 'raftway_raft_has_leader{job="raftway-nodes",instance="n1"}', values: '1x60' }
      - { series: 'raftway_raft_term{job="raftway-nodes",instance="n1"}', values: '2x30 3x30' }
      - { series: 'raftway_ready{job="raftway-nodes",instance="n1"}', values: '0 1x59' }
      - {
          series: 'raftway_member_healthy{job="raftway-nodes",instance="n1",member="n2"}',
          values: '1x60',
        }
      - {
          series: 'raftway_disk_free_bytes{job="raftway-nodes",instance="n1"}',
          values: '1000000000x60',
        }
      - {
          series: 'raftway_disk_reserve_bytes{job="raftway-nodes",instance="n1"}',
          values: '67108864x60',
        }
      - { series: 'raftway_gateways_behind{job="raftway-nodes",instance="n1"}', values: '0 3 0x58' }
      - {
          series: 'raftway_gateway_requests_total{job="raftway-gateways",instance="gw1",class="2xx"}',
          values: '0+600x60',
        }
      - {
          series: 'raftway_gateway_requests_total{job="raftway-gateways",instance="gw1",class="5xx"}',
          values: '0+6x60',
        }
      - {
          series: 'raftway_gateway_control_plane_connected{job="raftway-gateways",instance="gw1"}',
          values: '1 0 1x58',
        }
    alert_rule_test:
      - { eval_time: 55m, alertname: RaftwayDown }
      - { eval_time: 55m, alertname: RaftwayNoLeader }
      - { eval_time: 55m, alertname: RaftwayManyElections }
      - { eval_time: 55m, alertname: RaftwayNodeNotReady }
      - { eval_time: 55m, alertname: RaftwayMemberSilent }
      - { eval_time: 55m, alertname: RaftwayDiskAlmostFull }
      - { eval_time: 55m, alertname: RaftwayGatewaysBehind }
      - { eval_time: 55m, alertname: RaftwayManyErrors }
      - { eval_time: 55m, alertname: RaftwayGatewayAlone }

  - name: a member is silent only if no node hears it
    interval: 1m
    input_series:
      - { series: 'raftway_member_healthy{job="nodes",instance="n1",member="n2"}', values: '0x20' }
      - { series: 'raftway_member_healthy{job="nodes",instance="n3",member="n2"}', values: '1x20' }
      - { series: 'raftway_member_healthy{job="nodes",instance="n1",member="n4"}', values: '0x20' }
      - { series: 'raftway_member_healthy{job="nodes",instance="n3",member="n4"}', values: '0x20' }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwayMemberSilent
        exp_alerts:
          - exp_labels: { severity: warning, job: nodes, member: n4 }
            exp_annotations:
              summary: No node hears n4
              runbook: docs/operate/monitoring.md#raftwaymembersilent

  - name: without a leader, after a minute
    interval: 1m
    input_series:
      - { series: 'raftway_raft_has_leader{job="nodes",instance="n1"}', values: '1 0x20' }
      - { series: 'raftway_raft_has_leader{job="nodes",instance="n2"}', values: '1 0x20' }
    alert_rule_test:
      - { eval_time: 1m, alertname: RaftwayNoLeader }
      - eval_time: 3m
        alertname: RaftwayNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: nodes }
            exp_annotations:
              summary: 'No node knows a leader: nothing can be written'
              runbook: docs/operate/monitoring.md#raftwaynoleader

  - name: an old backup, and one that was never made
    interval: 1m
    input_series:
      - {
          series: 'raftway_backup_interval_seconds{job="nodes",instance="n1",to="/b"}',
          values: '600x120',
        }
      - {
          series: 'raftway_backup_last_success_timestamp_seconds{job="nodes",instance="n1",to="/b"}',
          values: '0x120',
        }
      - {
          series: 'raftway_backup_interval_seconds{job="nodes",instance="n2",to="/b"}',
          values: '3600x120',
        }
      - {
          series: 'raftway_backup_last_success_timestamp_seconds{job="nodes",instance="n2",to="/b"}',
          values: '0x120',
        }
    alert_rule_test:
      - eval_time: 40m
        alertname: RaftwayBackupMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: nodes, instance: n1, to: /b }
            exp_annotations:
              summary: No good backup in /b for 40m 0s
              runbook: docs/operate/monitoring.md#raftwaybackupmissing

  - name: one API fails, the others do not, and the fleet is not in alarm
    interval: 1m
    input_series:
      - { series: 'raftway_gateway_info{job="gws",instance="gw1",group="edge"}', values: '1x30' }
      - {
          series: 'raftway_gateway_requests_total{job="gws",instance="gw1",class="2xx"}',
          values: '0+660x30',
        }
      - {
          series: 'raftway_gateway_requests_total{job="gws",instance="gw1",class="5xx"}',
          values: '0+61x30',
        }
      - {
          series: 'raftway_gateway_route_requests_total{job="gws",instance="gw1",api="pets",route="pets /",class="2xx"}',
          values: '0+60x30',
        }
      - {
          series: 'raftway_gateway_route_requests_total{job="gws",instance="gw1",api="pets",route="pets /",class="5xx"}',
          values: '0+60x30',
        }
      - {
          series: 'raftway_gateway_route_requests_total{job="gws",instance="gw1",api="shop",route="shop /",class="2xx"}',
          values: '0+600x30',
        }
      - {
          series: 'raftway_gateway_route_requests_total{job="gws",instance="gw1",api="shop",route="shop /",class="5xx"}',
          values: '0+1x30',
        }
    alert_rule_test:
      - { eval_time: 20m, alertname: RaftwayManyErrors }
      - eval_time: 20m
        alertname: RaftwayApiFails
        exp_alerts:
          - exp_labels: { severity: warning, job: gws, group: edge, api: pets }
            exp_annotations:
              summary: 50% of the requests to pets fail in the group edge
              runbook: docs/operate/monitoring.md#raftwayapifails

  - name: one broken service does not raise the alert for the fleet, although its callers count the failures too
    interval: 1m
    input_series:
      - { series: 'raftway_gateway_requests_total{job="gws",class="2xx"}', values: '0+600x30' }
      - { series: 'raftway_gateway_requests_total{job="gws",class="5xx"}', values: '0+120x30' }
      - {
          series: 'raftway_gateway_route_requests_total{job="gws",api="shop",class="2xx"}',
          values: '0+600x30',
        }
      - {
          series: 'raftway_gateway_route_requests_total{job="gws",api="stock",class="5xx"}',
          values: '0+60x30',
        }
      - {
          series: 'raftway_gateway_route_requests_total{job="gws",api="none",class="5xx"}',
          values: '0+60x30',
        }
      - {
          series: 'raftway_service_calls_per_second{job="nodes",instance="n1",group="stock",caller="web",outcome="failed"}',
          values: '1x30',
        }
    alert_rule_test:
      - { eval_time: 20m, alertname: RaftwayManyErrors }

  - name: two unreachable services raise the alert for the fleet
    interval: 1m
    input_series:
      - { series: 'raftway_gateway_requests_total{job="gws",class="2xx"}', values: '0+480x30' }
      - { series: 'raftway_gateway_requests_total{job="gws",class="5xx"}', values: '0+120x30' }
      - {
          series: 'raftway_gateway_route_requests_total{job="gws",api="shop",class="2xx"}',
          values: '0+480x30',
        }
      - {
          series: 'raftway_gateway_route_requests_total{job="gws",api="shop",class="5xx"}',
          values: '0+0x30',
        }
      - {
          series: 'raftway_gateway_route_requests_total{job="gws",api="none",class="5xx"}',
          values: '0+120x30',
        }
      - {
          series: 'raftway_service_calls_per_second{job="nodes",instance="n1",group="stock",caller="web",outcome="failed"}',
          values: '1x30',
        }
      - {
          series: 'raftway_service_calls_per_second{job="nodes",instance="n1",group="pay",caller="web",outcome="failed"}',
          values: '1x30',
        }
      - {
          series: 'raftway_service_calls_per_second{job="nodes",instance="n2",group="stock",caller="web",outcome="failed"}',
          values: '1x30',
        }
      - {
          series: 'raftway_service_calls_per_second{job="nodes",instance="n2",group="pay",caller="web",outcome="failed"}',
          values: '1x30',
        }
    alert_rule_test:
      - eval_time: 20m
        alertname: RaftwayManyErrors
        exp_alerts:
          - exp_labels: { severity: critical, job: gws }
            exp_annotations:
              summary: 20% of all requests fail
              runbook: docs/operate/monitoring.md#raftwaymanyerrors

  - name: a slow and a full disk
    interval: 1m
    input_series:
      - { series: 'raftway_disk_free_bytes{job="nodes",instance="n1"}', values: '50x60' }
      - { series: 'raftway_disk_reserve_bytes{job="nodes",instance="n1"}', values: '100x60' }
      - {
          series: 'raftway_disk_sync_seconds_bucket{job="nodes",instance="n1",le="0.1"}',
          values: '0x60',
        }
      - {
          series: 'raftway_disk_sync_seconds_bucket{job="nodes",instance="n1",le="0.25"}',
          values: '0+60x60',
        }
      - {
          series: 'raftway_disk_sync_seconds_bucket{job="nodes",instance="n1",le="+Inf"}',
          values: '0+60x60',
        }
    alert_rule_test:
      - eval_time: 30m
        alertname: RaftwayDiskFull
        exp_alerts:
          - exp_labels: { severity: critical, job: nodes, instance: n1 }
            exp_annotations:
              summary: 'n1 refuses writes: its disk is full'
              runbook: docs/operate/monitoring.md#raftwaydiskfull
      - eval_time: 30m
        alertname: RaftwayDiskSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: nodes, instance: n1 }
            exp_annotations:
              summary: Writes to the log of n1 take 248.5ms
              runbook: docs/operate/monitoring.md#raftwaydiskslow

  - name: targets, breakers and overload
    interval: 1m
    input_series:
      - { series: 'raftway_gateway_info{job="gws",instance="gw1",group="edge"}', values: '1x30' }
      - { series: 'raftway_gateway_info{job="gws",instance="gw2",group="edge"}', values: '1x30' }
      - {
          series: 'raftway_gateway_upstream_breaker{job="gws",instance="gw2",upstream="Upstream/a"}',
          values: '2x30',
        }
      - {
          series: 'raftway_gateway_target_workers_up{job="gws",instance="gw1",upstream="Upstream/a",target="http://a"}',
          values: '0x30',
        }
      - {
          series: 'raftway_gateway_target_workers_up{job="gws",instance="gw2",upstream="Upstream/a",target="http://a"}',
          values: '0x30',
        }
      - {
          series: 'raftway_gateway_target_workers_up{job="gws",instance="gw1",upstream="Upstream/a",target="http://b"}',
          values: '0x30',
        }
      - {
          series: 'raftway_gateway_target_workers_up{job="gws",instance="gw2",upstream="Upstream/a",target="http://b"}',
          values: '1x30',
        }
      - { series: 'raftway_gateway_shed_total{job="gws",instance="gw1"}', values: '0+10x30' }
      - {
          series: 'raftway_gateway_clients_refused_total{job="gws",instance="gw1"}',
          values: '0x30',
        }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwayTargetDown
        exp_alerts:
          - exp_labels:
              { severity: warning, job: gws, group: edge, upstream: Upstream/a, target: 'http://a' }
            exp_annotations:
              summary: No gateway of the group edge sends requests to http://a of Upstream/a
              runbook: docs/operate/monitoring.md#raftwaytargetdown
      - eval_time: 10m
        alertname: RaftwayOverloaded
        exp_alerts:
          - exp_labels: { severity: critical, job: gws, instance: gw1 }
            exp_annotations:
              summary: gw1 refuses clients because it is overloaded
              runbook: docs/operate/monitoring.md#raftwayoverloaded
      - eval_time: 10m
        alertname: RaftwayBreakerOpen
        exp_alerts:
          - exp_labels: { severity: warning, job: gws, group: edge, upstream: Upstream/a }
            exp_annotations:
              summary: The breaker of Upstream/a is open in the group edge
              runbook: docs/operate/monitoring.md#raftwaybreakeropen

  - name: the fleet is in alarm if several APIs fail, if its only API does, or if it has no series by route
    interval: 1m
    input_series:
      - { series: 'raftway_gateway_requests_total{job="several",class="5xx"}', values: '0+6000x30' }
      - {
          series: 'raftway_gateway_route_requests_total{job="several",api="big",class="5xx"}',
          values: '0+5940x30',
        }
      - {
          series: 'raftway_gateway_route_requests_total{job="several",api="small",class="5xx"}',
          values: '0+60x30',
        }
      - { series: 'raftway_gateway_requests_total{job="single",class="5xx"}', values: '0+60x30' }
      - {
          series: 'raftway_gateway_route_requests_total{job="single",api="only",class="5xx"}',
          values: '0+60x30',
        }
      - { series: 'raftway_gateway_requests_total{job="basic",class="5xx"}', values: '0+60x30' }
      - { series: 'raftway_gateway_requests_total{job="basic",class="2xx"}', values: '0+60x30' }
      - { series: 'raftway_gateway_requests_total{job="unrouted",class="5xx"}', values: '0+60x30' }
      - { series: 'raftway_gateway_requests_total{job="unrouted",class="2xx"}', values: '0+60x30' }
      - {
          series: 'raftway_gateway_route_requests_total{job="unrouted",api="none",class="5xx"}',
          values: '0+60x30',
        }
      - {
          series: 'raftway_gateway_route_requests_total{job="unrouted",api="shop",class="5xx"}',
          values: '0+0x30',
        }
      - {
          series: 'raftway_gateway_route_requests_total{job="unrouted",api="shop",class="2xx"}',
          values: '0+60x30',
        }
    alert_rule_test:
      - eval_time: 20m
        alertname: RaftwayManyErrors
        exp_alerts:
          - exp_labels: { severity: critical, job: several }
            exp_annotations:
              summary: 100% of all requests fail
              runbook: docs/operate/monitoring.md#raftwaymanyerrors
          - exp_labels: { severity: critical, job: single }
            exp_annotations:
              summary: 100% of all requests fail
              runbook: docs/operate/monitoring.md#raftwaymanyerrors
          - exp_labels: { severity: critical, job: basic }
            exp_annotations:
              summary: 50% of all requests fail
              runbook: docs/operate/monitoring.md#raftwaymanyerrors
          - exp_labels: { severity: critical, job: unrouted }
            exp_annotations:
              summary: 50% of all requests fail
              runbook: docs/operate/monitoring.md#raftwaymanyerrors

  - name: certificates are judged by their lifetime, once for all who report them
    interval: 1m
    input_series:
      - {
          series: 'raftway_certificate_expiry_timestamp_seconds{instance="n1",kind="Certificate",name="shop",use="certificate"}',
          values: '865200x30',
        }
      - {
          series: 'raftway_certificate_lifetime_seconds{instance="n1",kind="Certificate",name="shop",use="certificate"}',
          values: '7776000x30',
        }
      - {
          series: 'raftway_certificate_expiry_timestamp_seconds{instance="gw1",kind="Certificate",name="shop",use="certificate"}',
          values: '865200x30',
        }
      - {
          series: 'raftway_certificate_lifetime_seconds{instance="gw1",kind="Certificate",name="shop",use="certificate"}',
          values: '7776000x30',
        }
      - {
          series: 'raftway_certificate_expiry_timestamp_seconds{instance="gw1",kind="gateway",name="gw1",use="mesh"}',
          values: '28800x30',
        }
      - {
          series: 'raftway_certificate_lifetime_seconds{instance="gw1",kind="gateway",name="gw1",use="mesh"}',
          values: '86400x30',
        }
      - {
          series: 'raftway_certificate_expiry_timestamp_seconds{instance="n1",kind="Upstream",name="bank",use="tls.ca"}',
          values: '31536000x30',
        }
      - {
          series: 'raftway_certificate_lifetime_seconds{instance="n1",kind="Upstream",name="bank",use="tls.ca"}',
          values: '315360000x30',
        }
      - {
          series: 'raftway_certificate_expiry_timestamp_seconds{instance="n1",kind="Certificate",name="old",use="certificate"}',
          values: '60x30',
        }
      - {
          series: 'raftway_certificate_lifetime_seconds{instance="n1",kind="Certificate",name="old",use="certificate"}',
          values: '7776000x30',
        }
      - {
          series: 'raftway_certificate_expiry_timestamp_seconds{instance="n1",kind="Upstream",name="bundle",use="tls.ca"}',
          values: '60x30',
        }
    alert_rule_test:
      - eval_time: 20m
        alertname: RaftwayCertificateExpiring
        exp_alerts:
          - exp_labels: { severity: warning, kind: Certificate, name: shop, use: certificate }
            exp_annotations:
              summary: Certificate/shop (certificate) expires in 10d 0h 0m 0s
              runbook: docs/operate/monitoring.md#raftwaycertificateexpiring
      - eval_time: 20m
        alertname: RaftwayCertificateExpired
        exp_alerts:
          - exp_labels: { severity: critical, kind: Certificate, name: old, use: certificate }
            exp_annotations:
              summary: Certificate/old (certificate) has expired
              runbook: docs/operate/monitoring.md#raftwaycertificateexpired
          - exp_labels: { severity: warning, kind: Upstream, name: bundle, use: tls.ca }
            exp_annotations:
              summary: Upstream/bundle (tls.ca) has expired
              runbook: docs/operate/monitoring.md#raftwaycertificateexpired

  - name: a service without replicas matters only if it is called
    interval: 1m
    input_series:
      - { series: 'raftway_service_ready_replicas{job="nodes",group="orders"}', values: '0x30' }
      - {
          series: 'raftway_service_calls_per_second{job="nodes",group="orders",caller="web",outcome="failed"}',
          values: '2x30',
        }
      - { series: 'raftway_service_ready_replicas{job="nodes",group="idle"}', values: '0x30' }
      - {
          series: 'raftway_service_calls_per_second{job="nodes",group="idle",caller="web",outcome="failed"}',
          values: '0x30',
        }
      - { series: 'raftway_service_ready_replicas{job="nodes",group="cart"}', values: '1x30' }
      - {
          series: 'raftway_service_calls_per_second{job="nodes",group="cart",caller="web",outcome="failed"}',
          values: '2x30',
        }
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftwayServiceDown
        exp_alerts:
          - exp_labels: { severity: critical, job: nodes, group: orders }
            exp_annotations:
              summary: The service orders has no ready replica, and calls to it fail
              runbook: docs/operate/monitoring.md#raftwayservicedown

  - name: a jump in 4xx responses matters, but a steady share does not
    interval: 1m
    input_series:
      - {
          series: 'raftway_gateway_requests_total{job="jump",class="2xx"}',
          values: '0+600x90 54000x30',
        }
      - {
          series: 'raftway_gateway_requests_total{job="jump",class="4xx"}',
          values: '0x90 600+600x30',
        }
      - { series: 'raftway_gateway_requests_total{job="steady",class="2xx"}', values: '0+600x120' }
      - { series: 'raftway_gateway_requests_total{job="steady",class="4xx"}', values: '0+600x120' }
    alert_rule_test:
      - eval_time: 97m
        alertname: RaftwayManyRefusals
        exp_alerts:
          - exp_labels: { severity: warning, job: jump }
            exp_annotations:
              summary: The share of 4xx responses has risen by 100% of all requests
              runbook: docs/operate/monitoring.md#raftwaymanyrefusals
