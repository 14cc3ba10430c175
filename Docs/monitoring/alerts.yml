# Alert rules for an Apus cluster. Add this file to `rule_files:` in prometheus.yml. Docs/monitoring.md describes the metrics.
#
# Expressions aggregate over all nodes of a job, because the node that reports the cluster-wide metrics can change.
groups:
  - name: apus
    rules:
      - alert: ApusNothingToldOfCluster
        expr: absent(apus_cluster_open)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: No node of the cluster can be scraped.
          description: Check the targets in Prometheus, then run `systemctl status apusd` on a node.

      - alert: ApusNoQuorum
        expr: max by (job) (apus_cluster_open) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No cluster partition has quorum. No VM can start, migrate or fail over.
          description: Start nodes until a majority is online. Run `apus cluster status` on each node to see which nodes it can reach.

      - alert: ApusNodeWithoutQuorum
        expr: apus_cluster_open == 0 and on (job) max by (job) (apus_cluster_open) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }} is disconnected from the cluster partition that has quorum.'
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
          description: Its VMs restart on other nodes. Run `apus events` to see which VMs did not restart, and why.

      - alert: ApusMachineDown
        expr: |
          max by (job, machine) (apus_machine_should_run) == 1
            unless on (job, machine) apus_machine_state{state=~"running|migrating"}
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.machine }} should be running but is not.'
          description: Run `apus vm list` to see the state of the VM and the suggested action.

      - alert: ApusNoSpareVote
        expr: |
          max by (job) (apus_cluster_votes_present - apus_cluster_votes_needed) == 0
            and on (job) count by (job) (max by (job, node) (apus_node_up)) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The cluster loses quorum if it loses one more vote.
          description: Bring the missing nodes or the witness back online. `apus cluster status` lists them.

      - alert: ApusNoRoomForFailover
        expr: max by (job, node) (apus_node_loss_stranded_machines) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'If {{ $labels.node }} fails, {{ $value }} of its VMs cannot fail over.'
          description: The other nodes cannot run these VMs. `apus cluster protection` shows the cause.

      - alert: ApusProtection
        expr: max by (job) (apus_cluster_protection) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A protection or a redundant link does not work, or its state is unknown.
          description: Run `apus cluster protection` to see the problems and their remedies.

      - alert: ApusWarnings
        expr: max by (job) (apus_cluster_warnings) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The cluster has warnings ({{ $value }}).'
          description: Run `apus cluster status` to see the warnings.

      - alert: ApusNodeWithoutSAN
        expr: apus_node_san_connected == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.node }} has no session to the SAN. Its VMs are waiting for their disks.'
          description: Check the storage network of the node and the array. If only this node has lost storage access, its VMs migrate to other nodes.

      - alert: ApusDiskSlow
        expr: apus_disk_oldest_request_seconds > 5
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: 'VMs on {{ $labels.node }} have been waiting for volume {{ $labels.volume }} for {{ $value | humanizeDuration }}.'
          description: Disk {{ $labels.disk }} is slow to respond. Check the array and the storage network.

      - alert: ApusVolumeFull
        expr: max by (job, disk, volume) (apus_disk_free_bytes / apus_disk_size_bytes) < 0.05
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.volume }} has {{ $value | humanizePercentage }} free space left.'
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
          description: Run `apus backup list` and `apus events` to find the cause.

      - alert: ApusReplicationLate
        expr: max by (job, machine, peer) (apus_replication_late) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'Replication of {{ $labels.machine }} with site {{ $labels.peer }} is late.'
          description: A failover would lose more data than planned. Run `apus replica list` at the primary site to find the cause.

      - alert: ApusRehearsalFailed
        expr: min by (job, rehearsal) (apus_rehearsal_passed) == 0 or max by (job, rehearsal) (apus_rehearsal_overdue) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'Rehearsal {{ $labels.rehearsal }} has failed or is overdue.'
          description: A site failover might not work. Run `apus replica rehearsal show` at the second site to find the cause.

      - alert: ApusNodeMemoryLow
        expr: apus_node_memory_available_bytes / apus_node_memory_bytes < 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }} has {{ $value | humanizePercentage }} of its memory left.'
          description: Run `apus cluster balance` to see suggested migrations.

      - alert: ApusMigrationFailed
        expr: increase(apus_migrations_total{outcome=~"failed|lost"}[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: 'A migration from {{ $labels.node }} did not complete (outcome: {{ $labels.outcome }}).'
          description: Run `apus migration list` to see the cause and the current node of the VM.
