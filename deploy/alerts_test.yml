# Each test is an hour in the life of a mesh, with all the alerts that fire in it: promtool test rules alerts_test.yml
rule_files: [alerts.yml]
tests:
  - name: a mesh at work, with one failover and a laptop that leaves
    interval: 1m
    input_series:
      - {series: 'up{job="labmesh",instance="a"}', values: 1+0x60}
      - {series: 'up{job="labmesh",instance="b"}', values: 1+0x5 0+0x55}
      - {series: 'labmesh_has_leader{job="labmesh",instance="a"}', values: 1+0x10 0 1+0x49}
      - {series: 'labmesh_voters{job="labmesh",instance="a"}', values: 3+0x60}
      - {series: 'labmesh_voters_alive{job="labmesh",instance="a"}', values: 3+0x10 2+0x10 3+0x40}
      - {series: 'labmesh_quorum{job="labmesh",instance="a"}', values: 2+0x60}
      - {series: 'labmesh_term{job="labmesh",instance="a"}', values: 2+0x10 9+0x50}
      - {series: 'labmesh_applied_index{job="labmesh",instance="a"}', values: 100+100x60}
      - {series: 'labmesh_ledger_index{job="labmesh",instance="a"}', values: 95+100x60}
      - {series: 'labmesh_disk_free_bytes{job="labmesh",instance="a"}', values: 900-5x60}
      - {series: 'labmesh_disk_size_bytes{job="labmesh",instance="a"}', values: 1000+0x60}
      - {series: 'labmesh_disk_floor_bytes{job="labmesh",instance="a"}', values: 10+0x60}
      - {series: 'labmesh_oldest_waiting_seconds{job="labmesh",instance="a",type="test"}', values: 0+60x60}
      - {series: 'labmesh_workers{job="labmesh",instance="a",state="idle"}', values: 0+0x60}
      - {series: 'labmesh_leases_lost_total{job="labmesh",instance="a"}', values: 0+0x10 1+0x50}
      - {series: 'labmesh_workers_quarantined{job="labmesh",instance="a"}', values: 0+0x60}
      - {series: 'labmesh_webhook_dead_letters{job="labmesh",instance="a"}', values: 0+0x60}
      - {series: 'labmesh_fsync_seconds_bucket{job="labmesh",instance="a",le="0.002"}', values: 0+0x60}
      - {series: 'labmesh_fsync_seconds_bucket{job="labmesh",instance="a",le="0.004"}', values: 0+60x60}
      - {series: 'labmesh_fsync_seconds_bucket{job="labmesh",instance="a",le="+Inf"}', values: 0+60x60}
      - {series: 'labmesh_commit_seconds_bucket{job="labmesh",instance="a",le="0.004"}', values: 0+0x60}
      - {series: 'labmesh_commit_seconds_bucket{job="labmesh",instance="a",le="0.008"}', values: 0+60x60}
      - {series: 'labmesh_commit_seconds_bucket{job="labmesh",instance="a",le="+Inf"}', values: 0+60x60}
    promql_expr_test:
      - expr: &fired 'max by (alertname, severity) (max_over_time(ALERTS{alertstate="firing"}[1h]))'
        eval_time: 1h
        exp_samples: []

  - name: two of three voters are down
    interval: 1m
    input_series:
      - {series: 'labmesh_has_leader{job="labmesh",instance="a"}', values: 0+0x60}
      - {series: 'labmesh_voters{job="labmesh",instance="a"}', values: 3+0x60}
      - {series: 'labmesh_voters_alive{job="labmesh",instance="a"}', values: 1+0x60}
      - {series: 'labmesh_quorum{job="labmesh",instance="a"}', values: 2+0x60}
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="LabmeshNoLeader",severity="critical"}', value: 1}
          - {labels: '{alertname="LabmeshNoQuorum",severity="critical"}', value: 1}
          - {labels: '{alertname="LabmeshVoterDown",severity="warning"}', value: 1}

  - name: one node is cut off
    interval: 1m
    input_series:
      - {series: 'labmesh_has_leader{job="labmesh",instance="a"}', values: 1+0x60}
      - {series: 'labmesh_has_leader{job="labmesh",instance="b"}', values: 0+0x60}
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="LabmeshNodeCutOff",severity="warning"}', value: 1}

  - name: all nodes are down
    interval: 1m
    input_series:
      - {series: 'up{job="labmesh",instance="a"}', values: 0+0x60}
      - {series: 'up{job="labmesh",instance="b"}', values: 0+0x60}
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="LabmeshMeshUnreachable",severity="critical"}', value: 1}

  - name: a slow disk
    interval: 1m
    input_series:
      - {series: 'labmesh_fsync_seconds_bucket{job="labmesh",instance="a",le="0.256"}', values: 0+0x60}
      - {series: 'labmesh_fsync_seconds_bucket{job="labmesh",instance="a",le="0.512"}', values: 0+60x60}
      - {series: 'labmesh_fsync_seconds_bucket{job="labmesh",instance="a",le="+Inf"}', values: 0+60x60}
      - {series: 'labmesh_commit_seconds_bucket{job="labmesh",instance="a",le="0.256"}', values: 0+0x60}
      - {series: 'labmesh_commit_seconds_bucket{job="labmesh",instance="a",le="0.512"}', values: 0+60x60}
      - {series: 'labmesh_commit_seconds_bucket{job="labmesh",instance="a",le="+Inf"}', values: 0+60x60}
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="LabmeshSlowFsync",severity="warning"}', value: 1}
          - {labels: '{alertname="LabmeshSlowCommits",severity="warning"}', value: 1}

  - name: a disk so slow that leaders change
    interval: 1m
    input_series:
      - {series: 'labmesh_fsync_seconds_bucket{job="labmesh",instance="a",le="1.024"}', values: 0+0x60}
      - {series: 'labmesh_fsync_seconds_bucket{job="labmesh",instance="a",le="2.048"}', values: 0+60x60}
      - {series: 'labmesh_fsync_seconds_bucket{job="labmesh",instance="a",le="+Inf"}', values: 0+60x60}
      - {series: 'labmesh_term{job="labmesh",instance="a"}', values: 2+1x60}
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="LabmeshSlowFsync",severity="warning"}', value: 1}
          - {labels: '{alertname="LabmeshSlowFsync",severity="critical"}', value: 1}
          - {labels: '{alertname="LabmeshLeaderChangesOften",severity="warning"}', value: 1}

  - name: a disk fills up
    interval: 1m
    input_series:
      - {series: 'labmesh_disk_free_bytes{job="labmesh",instance="a"}', values: 300-2x60}
      - {series: 'labmesh_disk_size_bytes{job="labmesh",instance="a"}', values: 1000+0x60}
      - {series: 'labmesh_disk_floor_bytes{job="labmesh",instance="a"}', values: 10+0x60}
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="LabmeshDiskFillsUp",severity="warning"}', value: 1}

  - name: a disk is full
    interval: 1m
    input_series:
      - {series: 'labmesh_disk_free_bytes{job="labmesh",instance="a"}', values: 1+0x60}
      - {series: 'labmesh_disk_floor_bytes{job="labmesh",instance="a"}', values: 10+0x60}
      - {series: 'labmesh_applied_index{job="labmesh",instance="a"}', values: 100+1x60}
      - {series: 'labmesh_ledger_index{job="labmesh",instance="a"}', values: 100+0x60}
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="LabmeshDiskFull",severity="critical"}', value: 1}
          - {labels: '{alertname="LabmeshLedgerBehind",severity="warning"}', value: 1}

  - name: work does not get done
    interval: 1m
    input_series:
      - {series: 'labmesh_oldest_waiting_seconds{job="labmesh",instance="a",type="test"}', values: 0+60x60}
      - {series: 'labmesh_workers{job="labmesh",instance="a",state="idle"}', values: 1+0x60}
      - {series: 'labmesh_leases_lost_total{job="labmesh",instance="a"}', values: 0+1x60}
      - {series: 'labmesh_workers_quarantined{job="labmesh",instance="a"}', values: 1+0x60}
      - {series: 'labmesh_webhook_dead_letters{job="labmesh",instance="a"}', values: 0+0x10 2+0x50}
    promql_expr_test:
      - expr: *fired
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="LabmeshTaskWaitsWhileWorkersIdle",severity="warning"}', value: 1}
          - {labels: '{alertname="LabmeshWorkersKeepGettingLost",severity="warning"}', value: 1}
          - {labels: '{alertname="LabmeshWorkerQuarantined",severity="warning"}', value: 1}
          - {labels: '{alertname="LabmeshWebhooksUndelivered",severity="warning"}', value: 1}
