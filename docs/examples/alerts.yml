# Prometheus alert rules for freshet serve. Name this file in rule_files, and call the scrape job "freshet".
groups:
  - name: freshet
    rules:
      - alert: FreshetDown
        expr: up{job="freshet"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Freshet at {{ $labels.instance }} does not answer."

      # A failing channel is in another state during each attempt. A file that plays again restarts without failing.
      - alert: FreshetChannelFailing
        expr: |
          max without (state) (min_over_time(freshet_channel_state{state="failed"}[2m])) == 1
          or
          (increase(freshet_channel_restarts_total[5m]) >= 3
            and max without (state) (max_over_time(freshet_channel_state{state="failed"}[5m])) == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The source of channel {{ $labels.channel }} fails."

      # A channel that has had no packet waits for its first publisher or sender.
      - alert: FreshetSourceLost
        expr: |
          max without (state) (freshet_channel_state{state="waiting"}) == 1
          and max_over_time(freshet_channel_up[1d]) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Channel {{ $labels.channel }} gets no packets."

      - alert: FreshetOutputFailed
        expr: max without (state) (freshet_output_state{state="failed"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Output {{ $labels.output }} of channel {{ $labels.channel }} has failed."

      - alert: FreshetOnBackup
        expr: freshet_on_backup == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Channel {{ $labels.channel }} plays its backup."

      - alert: FreshetBackupUnusable
        expr: freshet_backup_unusable == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The backup of channel {{ $labels.channel }} cannot be played."

      - alert: FreshetReloadRefused
        expr: freshet_reload_refused == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Freshet at {{ $labels.instance }} has refused its service file, and would not start with it."

      # A udp:// source has no sequence numbers, so its loss is estimated from continuity errors.
      - alert: FreshetPacketLoss
        expr: |
          rate(freshet_lost_packets_total[2m])
          / (rate(freshet_lost_packets_total[2m]) + (rate(freshet_received_packets_total[2m]) > 0
            or rate(freshet_stream_bytes_total[2m]) / 1316))
          > 0.001
          or avg_over_time(freshet_loss_ratio[2m]) > 0.001
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Channel {{ $labels.channel }} loses {{ $value | humanizePercentage }} of its packets."

      # Errors of timing are left out, and so is continuity, which follows from loss.
      - alert: FreshetStreamDamaged
        expr: |
          sum without (indicator)
            (rate(freshet_ts_errors_total{indicator=~"sync_loss|sync_byte|pid|transport|crc"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The transport stream of channel {{ $labels.channel }} is damaged."

      - alert: FreshetHostDropsPackets
        expr: rate(freshet_dropped_packets_total{cause=~"kernel|queue"}[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "This host drops packets of channel {{ $labels.channel }} ({{ $labels.cause }})."

      - alert: FreshetSiteUplinkFull
        expr: freshet_site_uplink_full == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The uplink of site {{ $labels.site }} is too small for the viewers of channel {{ $labels.channel }}."
