# Alerts for a cluster of Apus, for `rule_files:` of prometheus.yml. What each metric means: Docs/monitoring.md.
#
# Expressions are taken over all nodes of a job, because the node that tells of the whole cluster may change.
groups:
  - name: apus
    rules:
      - alert: ApusNothingToldOfCluster
        expr: absent(apus_cluster_open)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: No node of the cluster can be scraped.
          description: Look at the targets in Prometheus, then at `systemctl status apusd` on a node.

      - alert: ApusNoQuorum
        expr: max by (job) (apus_cluster_open) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No part of the cluster has quorum. No VM can start, migrate or fail over.
          description: Start nodes until they are a majority. `apus cluster status` on each node says what it sees.

      - alert: ApusNodeWithoutQuorum
        expr: apus_cluster_open == 0 and on (job) max by (job) (apus_cluster_open) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }} is cut off from the part of the cluster that goes on.'
          description: Run `apus cluster status` on {{ $labels.node }}, and check its networks.

      - alert: ApusNodeIsolated
        expr: max by (job, node) (apus_node_state{state="isolated"} == 1 or apus_node_isolated == 1)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.node }} is isolated. Its VMs keep running, but cannot be managed.'
          description: Repair the cluster network, or restart its VMs on other nodes with `apus node fence {{ $labels.node }}`.

      - alert: ApusNodeDown
        expr: max by (job, node) (apus_node_up) == 0 unless on (job, node) apus_node_state{state="isolated"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.node }} is down.'
          description: Its machines start elsewhere; `apus events` says which did not, and why.

      - alert: ApusMachineDown
        expr: |
          max by (job, machine) (apus_machine_should_run) == 1
            unless on (job, machine) apus_machine_state{state=~"running|migrating"}
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.machine }} is to run, and does not.'
          description: '`apus vm list` shows its state and what to do.'

      - alert: ApusNoSpareVote
        expr: max by (job) (apus_cluster_votes_present - apus_cluster_votes_needed) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The cluster stops when it loses one more vote.
          description: Bring back the nodes or the witness that are missing. `apus cluster status` names them.

      - alert: ApusNoRoomForFailover
        expr: max by (job, node) (apus_node_loss_stranded_machines) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} machines would stay down if {{ $labels.node }} were lost.'
          description: The other nodes lack the memory for them. `apus cluster status` names the machines.

      - alert: ApusWarnings
        expr: max by (job) (apus_cluster_warnings) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The cluster has {{ $value }} warnings.
          description: '`apus cluster status` shows them.'

      - alert: ApusNodeWithoutSAN
        expr: apus_node_san_connected == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.node }} has no session to the SAN; its machines wait for their disks.'
          description: Check its storage network and the array. Machines leave a node that alone has lost its disks.

      - alert: ApusDiskSlow
        expr: apus_disk_oldest_request_seconds > 5
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: 'Machines on {{ $labels.node }} have waited for {{ $labels.volume }} for {{ $value | humanizeDuration }}.'
          description: Disk {{ $labels.disk }} does not answer in time. Check the array and the storage network.

      - alert: ApusVolumeFull
        expr: max by (job, disk, volume) (apus_disk_free_bytes / apus_disk_size_bytes) < 0.05
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.volume }} has {{ $value | humanizePercentage }} left for new machines.'
          description: A VM pauses when its thin disk cannot grow. Enlarge the LUN and run `apus disk grow`, or add a volume with `apus disk init`.

      - alert: ApusVolumeExtentsLow
        expr: max by (job, disk, volume) (apus_disk_extents / apus_disk_extents_limit) > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.volume }} uses {{ $value | humanizePercentage }} of its extents.'
          description: A VM pauses when its thin disk cannot grow. Move disks to another volume with `apus vm move-disks`.

      - alert: ApusBackupOld
        expr: time() - max by (job, machine) (apus_machine_last_backup_timestamp_seconds) > 2 * 86400
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.machine }} has had no backup for {{ $value | humanizeDuration }}.'
          description: '`apus backup list` and `apus events` say why.'

      - alert: ApusNodeMemoryLow
        expr: apus_node_memory_available_bytes / apus_node_memory_bytes < 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }} has {{ $value | humanizePercentage }} of its memory left.'
          description: '`apus cluster balance` suggests moves.'

      - alert: ApusMigrationFailed
        expr: increase(apus_migrations_total{outcome=~"failed|lost"}[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: 'A migration that left {{ $labels.node }} ended as {{ $labels.outcome }}.'
          description: '`apus migration list` says why, and where the machine is.'
