# For any mesh: the label `job` is all that they take for granted. `kairos doctor` on the node tells the remedy.
groups:
  - name: kairos
    rules:
      - alert: KairosNodeAway
        expr: up{job="kairos"} == 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: '{{ $labels.instance }} does not answer' }
      - alert: KairosNodeNotReady
        expr: kairos_node_ready_ratio == 0
        for: 2m
        labels: { severity: warning }
        annotations: { summary: '{{ $labels.instance }} runs and is not ready; /readyz has the reasons' }
      - alert: KairosCellWithoutMajority
        expr: kairos_cell_has_quorum_ratio == 0 or kairos_cell_has_leader_ratio == 0
        for: 30s
        labels: { severity: critical }
        annotations: { summary: 'the cell of {{ $labels.instance }} can change nothing: start its other voters' }
      - alert: KairosCellFallsBehind
        expr: kairos_cell_apply_lag_entries > 1000 and deriv(kairos_cell_apply_lag_entries[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: '{{ $labels.instance }} applies the log of its cell more slowly than it grows' }
      - alert: KairosChainStandsStill
        expr: changes(kairos_mesh_height_count[10m]) == 0
        for: 5m
        labels: { severity: critical }
        annotations: { summary: 'no new epoch reaches {{ $labels.instance }}' }
      - alert: KairosChainProblem
        expr: kairos_mesh_has_problem_ratio == 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: '{{ $labels.instance }} cannot follow the chain' }
      - alert: KairosMeshNotLocked
        expr: max by (source) (kairos_t_global_locked_ratio) == 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: 'the {{ $labels.source }} of the mesh are not locked; `kairos coherence` says why' }
      - alert: KairosValidatorContradictsItself
        expr: increase(kairos_mesh_evidence_total[1h]) > 0
        labels: { severity: critical }
        annotations: { summary: 'a validator has signed two things: it lies, or two machines use its key' }
      - alert: KairosPinFailed
        expr: kairos_pins_here_count{state="failed"} > 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: '{{ $labels.instance }} cannot hold {{ $value }} of its pins' }
      - alert: KairosQuotaNearlyUsed
        expr: kairos_repo_used_bytes / (kairos_repo_quota_bytes > 0) > 0.9
        for: 10m
        labels: { severity: warning }
        annotations: { summary: '{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its room for blocks' }
      - alert: KairosEngineTrapped
        expr: increase(kairos_cell_engine_traps_total[1h]) > 0 or increase(kairos_mesh_engine_traps_total[1h]) > 0
        labels: { severity: critical }
        annotations: { summary: 'an engine of {{ $labels.instance }} has trapped: report it, with `kairos doctor --bundle`' }
