# Alert rules for Prometheus. They take one scrape job for one mesh, with "labmesh" in its name.
groups:
  - name: labmesh
    rules:
      - alert: LabmeshNoLeader
        expr: max by (job) (labmesh_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node knows a leader. The mesh takes no tasks."
          description: "Start the voters that are down. `labmesh status` names them."

      - alert: LabmeshNoQuorum
        expr: max by (job) (labmesh_voters_alive) < max by (job) (labmesh_quorum)
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Too few voters are alive for a majority."
          description: "Start them. If they are gone for good, see `labmesh recover`."

      - alert: LabmeshMeshUnreachable
        expr: max by (job) (up{job=~".*labmesh.*"}) == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus reaches no node."
          description: "Check the nodes, and whether the key of the scrape has expired."

      - alert: LabmeshNodeCutOff
        expr: labmesh_has_leader == 0 and on (job) max by (job) (labmesh_has_leader) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} knows no leader, while other nodes do."
          description: "Run `labmesh doctor` on that machine."

      - alert: LabmeshVoterDown
        expr: max by (job) (labmesh_voters_alive) < max by (job) (labmesh_voters)
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "A voter is down. The mesh survives fewer losses."
          description: "Start it, or let another node join."

      - alert: LabmeshLeaderChangesOften
        expr: changes(max by (job) (labmesh_term)[15m:30s]) >= 4
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The leader changed four times or more in 15 minutes."
          description: "Look for slow disks and lines. `--raft-profile wan` has longer timeouts."

      - alert: LabmeshSlowFsync
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(labmesh_fsync_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Writes to the log on {{ $labels.instance }} take more than 0.5 s."
          description: "Move the data dir to a disk that tasks do not saturate."

      - alert: LabmeshSlowFsync
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(labmesh_fsync_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Writes to the log on {{ $labels.instance }} take more than 1 s."
          description: "Move the data dir to a disk that tasks do not saturate."

      - alert: LabmeshSlowCommits
        expr: histogram_quantile(0.99, sum by (job, le) (rate(labmesh_commit_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Commits take more than 0.25 s."
          description: "Compare with the fsync times. If those are short, check the lines between voters."

      - alert: LabmeshLedgerBehind
        expr: labmesh_ledger_index < labmesh_applied_index offset 1m and labmesh_ledger_index > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The ledger of {{ $labels.instance }} is more than a minute behind the log."
          description: "`labmesh status` on that machine says why. Often the disk is full."

      - alert: LabmeshDiskFillsUp
        expr: predict_linear(labmesh_disk_free_bytes[1h], 4 * 3600) < labmesh_disk_floor_bytes and labmesh_disk_free_bytes < 0.4 * labmesh_disk_size_bytes
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within four hours."
          description: "`labmesh status` shows what takes the space. `labmesh prune` removes old tasks."

      - alert: LabmeshDiskFull
        expr: labmesh_disk_free_bytes < labmesh_disk_floor_bytes
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no tasks, because its disk is nearly full."
          description: "Free some space. The node goes on by itself."

      - alert: LabmeshTaskWaitsWhileWorkersIdle
        expr: max by (job, type) (labmesh_oldest_waiting_seconds) > 900 and on (job) max by (job) (labmesh_workers{state="idle"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A {{ $labels.type }} task has waited for 15 minutes while workers are idle."
          description: "`labmesh why TASK` says what it waits for."

      - alert: LabmeshWorkersKeepGettingLost
        expr: sum by (job) (increase(labmesh_leases_lost_total[30m])) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than five workers fell silent in 30 minutes."
          description: "`labmesh workers` shows which. Check their lines and their memory."

      - alert: LabmeshWorkerQuarantined
        expr: max by (job) (labmesh_workers_quarantined) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A worker is in quarantine, because tasks fail only there."
          description: "`labmesh workers` says why. Repair it, then run `labmesh undrain`."

      - alert: LabmeshWebhooksUndelivered
        expr: max by (job) (labmesh_webhook_dead_letters) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Webhooks were given up."
          description: "`labmesh webhook failed` lists them."
