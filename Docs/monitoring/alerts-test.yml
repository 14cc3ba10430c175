# promtool test rules alerts-test.yml
rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  # n2 fails, and another node reports the cluster metrics from then on. web restarts on n1, and db does not.
  - interval: 15s
    input_series:
      - { series: 'apus_cluster_open{job="apus",instance="n1",node="n1"}', values: '1x40' }
      - { series: 'apus_cluster_open{job="apus",instance="n2",node="n2"}', values: '1x8 stale' }
      - { series: 'apus_node_up{job="apus",instance="n2",node="n2"}', values: '1x8 stale' }
      - { series: 'apus_node_up{job="apus",instance="n1",node="n2"}', values: '_x8 0x32' }
      - { series: 'apus_machine_should_run{job="apus",instance="n2",machine="web"}', values: '1x8 stale' }
      - { series: 'apus_machine_should_run{job="apus",instance="n2",machine="db"}', values: '1x8 stale' }
      - { series: 'apus_machine_should_run{job="apus",instance="n1",machine="web"}', values: '_x8 1x32' }
      - { series: 'apus_machine_should_run{job="apus",instance="n1",machine="db"}', values: '_x8 1x32' }
      - { series: 'apus_machine_state{job="apus",instance="n2",machine="web",owner="n2",state="running"}', values: '1x8 stale' }
      - { series: 'apus_machine_state{job="apus",instance="n2",machine="db",owner="n2",state="running"}', values: '1x8 stale' }
      - { series: 'apus_machine_state{job="apus",instance="n1",machine="web",owner="n1",state="running"}', values: '_x9 1x31' }
      - { series: 'apus_machine_state{job="apus",instance="n1",machine="db",owner="n1",state="crashed"}', values: '_x9 1x31' }
    alert_rule_test:
      - { eval_time: 2m, alertname: ApusNodeDown }
      - { eval_time: 4m, alertname: ApusMachineDown }
      - eval_time: 4m
        alertname: ApusNodeDown
        exp_alerts:
          - exp_labels: { severity: critical, job: apus, node: n2 }
            exp_annotations:
              summary: n2 is down.
              description: Its VMs restart on other nodes. Run `apus events` to see which VMs did not restart, and why.
      - eval_time: 6m
        alertname: ApusMachineDown
        exp_alerts:
          - exp_labels: { severity: critical, job: apus, machine: db }
            exp_annotations:
              summary: db should be running but is not.
              description: Run `apus vm list` to see the state of the VM and the suggested action.
      - { eval_time: 6m, alertname: ApusNoQuorum }
      - { eval_time: 6m, alertname: ApusNodeWithoutQuorum }

  # n3 is isolated, and Prometheus does not reach it.
  - interval: 15s
    input_series:
      - { series: 'apus_node_up{job="apus",instance="n1",node="n3"}', values: '0x20' }
      - { series: 'apus_node_state{job="apus",instance="n1",node="n3",state="isolated"}', values: '1x20' }
    alert_rule_test:
      - { eval_time: 3m, alertname: ApusNodeDown }
      - eval_time: 3m
        alertname: ApusNodeIsolated
        exp_alerts:
          - exp_labels: { severity: critical, job: apus, node: n3 }
            exp_annotations:
              summary: n3 is isolated. Its VMs keep running, but cannot be managed.
              description: Repair the cluster network, or restart its VMs on other nodes with `apus node fence n3`.

  # One node of three is disconnected. Later, no partition has quorum.
  - interval: 15s
    input_series:
      - { series: 'apus_cluster_open{job="apus",instance="n1",node="n1"}', values: '1x20 0x20' }
      - { series: 'apus_cluster_open{job="apus",instance="n3",node="n3"}', values: '0x40' }
    alert_rule_test:
      - eval_time: 2m
        alertname: ApusNodeWithoutQuorum
        exp_alerts:
          - exp_labels: { severity: warning, job: apus, instance: n3, node: n3 }
            exp_annotations:
              summary: n3 is disconnected from the cluster partition that has quorum.
              description: Run `apus cluster status` on n3, and check its networks.
      - { eval_time: 2m, alertname: ApusNoQuorum }
      - eval_time: 7m
        alertname: ApusNoQuorum
        exp_alerts:
          - exp_labels: { severity: critical, job: apus }
            exp_annotations:
              summary: No cluster partition has quorum. No VM can start, migrate or fail over.
              description: Start nodes until a majority is online. Run `apus cluster status` on each node to see which nodes it can reach.
      - { eval_time: 7m, alertname: ApusNodeWithoutQuorum }
