# For "promtool test rules". Each alert fires for one channel, and not for a similar one that is well.
rule_files: [../../../docs/examples/alerts.yml]
evaluation_interval: 30s
tests:
  - interval: 30s
    input_series:
      - {series: 'up{job="freshet",instance="a"}', values: "1 1 0x20"}
      - {series: 'up{job="freshet",instance="b"}', values: "1 0 1x20"}
      - {series: 'up{job="other",instance="c"}', values: "0x22"}
    alert_rule_test:
      - {eval_time: 90s, alertname: FreshetDown}
      - eval_time: 3m
        alertname: FreshetDown
        exp_alerts:
          - exp_labels: {severity: critical, job: freshet, instance: a}
            exp_annotations: {summary: "Freshet at a does not answer."}

  - interval: 30s
    input_series:
      - {series: 'freshet_channel_state{channel="retries",state="failed"}', values: "0 1 0 1 0 1 0 1 0 1 0"}
      - {series: 'freshet_channel_restarts_total{channel="retries"}', values: "0+4x10"}
      - {series: 'freshet_channel_state{channel="stays",state="failed"}', values: "0 1x9"}
      - {series: 'freshet_channel_restarts_total{channel="stays"}', values: "0x10"}
      - {series: 'freshet_channel_state{channel="once",state="failed"}', values: "0 0 0 1 0x6"}
      - {series: 'freshet_channel_restarts_total{channel="once"}', values: "0x3 1x6"}
      - {series: 'freshet_channel_state{channel="replays",state="failed"}', values: "0x10"}
      - {series: 'freshet_channel_restarts_total{channel="replays"}', values: "0+1x10"}
    alert_rule_test:
      - eval_time: 5m
        alertname: FreshetChannelFailing
        exp_alerts:
          - exp_labels: {severity: critical, channel: retries}
            exp_annotations: {summary: "The source of channel retries fails."}
          - exp_labels: {severity: critical, channel: stays}
            exp_annotations: {summary: "The source of channel stays fails."}

  - interval: 30s
    input_series:
      - {series: 'freshet_channel_state{channel="lost",state="waiting"}', values: "0 0 1x10"}
      - {series: 'freshet_channel_up{channel="lost"}', values: "1 1 0x10"}
      - {series: 'freshet_channel_state{channel="new",state="waiting"}', values: "1x12"}
      - {series: 'freshet_channel_up{channel="new"}', values: "0x12"}
      - {series: 'freshet_output_state{channel="a",output="rtmp",state="failed"}', values: "1x12"}
      - {series: 'freshet_output_state{channel="a",output="http",state="running"}', values: "1x12"}
      - {series: 'freshet_on_backup{channel="a"}', values: "0 1x11"}
      - {series: 'freshet_on_backup{channel="b"}', values: "0x9 1 1 0"}
    alert_rule_test:
      - eval_time: 5m
        alertname: FreshetSourceLost
        exp_alerts:
          - exp_labels: {severity: critical, channel: lost}
            exp_annotations: {summary: "Channel lost gets no packets."}
      - eval_time: 5m
        alertname: FreshetOutputFailed
        exp_alerts:
          - exp_labels: {severity: warning, channel: a, output: rtmp}
            exp_annotations: {summary: "Output rtmp of channel a has failed."}
      - eval_time: 5m
        alertname: FreshetOnBackup
        exp_alerts:
          - exp_labels: {severity: warning, channel: a}
            exp_annotations: {summary: "Channel a plays its backup."}

  - interval: 30s
    input_series:
      - {series: 'freshet_lost_packets_total{channel="rtp"}', values: "0+40x20"}
      - {series: 'freshet_received_packets_total{channel="rtp"}', values: "0+960x20"}
      - {series: 'freshet_lost_packets_total{channel="srt"}', values: "0+10x20"}
      - {series: 'freshet_received_packets_total{channel="srt"}', values: "0x20"}
      - {series: 'freshet_stream_bytes_total{channel="srt"}', values: "0+1302840x20"}
      - {series: 'freshet_lost_packets_total{channel="rare"}', values: "0+1x20"}
      - {series: 'freshet_received_packets_total{channel="rare"}', values: "0+10000x20"}
      - {series: 'freshet_dropped_packets_total{channel="a",cause="kernel"}', values: "0+5x20"}
      - {series: 'freshet_dropped_packets_total{channel="a",cause="duplicate"}', values: "0+5x20"}
      - {series: 'freshet_dropped_packets_total{channel="b",cause="queue"}', values: "0 9x19"}
      - {series: 'freshet_ts_errors_total{channel="dish",indicator="transport"}', values: "0+3x20"}
      - {series: 'freshet_ts_errors_total{channel="hls",indicator="pat"}', values: "0+50x20"}
      - {series: 'freshet_site_uplink_full{channel="a",site="oslo"}', values: "1x20"}
      - {series: 'freshet_site_uplink_full{channel="a",site="rome"}', values: "1 0x19"}
    alert_rule_test:
      - eval_time: 10m
        alertname: FreshetStreamDamaged
        exp_alerts:
          - exp_labels: {severity: warning, channel: dish}
            exp_annotations: {summary: "The transport stream of channel dish is damaged."}
      - eval_time: 10m
        alertname: FreshetPacketLoss
        exp_alerts:
          - exp_labels: {severity: warning, channel: rtp}
            exp_annotations: {summary: "Channel rtp loses 4% of its packets."}
          - exp_labels: {severity: warning, channel: srt}
            exp_annotations: {summary: "Channel srt loses 1% of its packets."}
      - eval_time: 10m
        alertname: FreshetHostDropsPackets
        exp_alerts:
          - exp_labels: {severity: warning, channel: a, cause: kernel}
            exp_annotations: {summary: "This host drops packets of channel a (kernel)."}
      - eval_time: 10m
        alertname: FreshetSiteUplinkFull
        exp_alerts:
          - exp_labels: {severity: warning, channel: a, site: oslo}
            exp_annotations: {summary: "The uplink of site oslo is too small for the viewers of channel a."}

  - interval: 30s
    input_series:
      - {series: 'freshet_backup_unusable{channel="a"}', values: "1x20"}
      - {series: 'freshet_backup_unusable{channel="b"}', values: "0x20"}
      - {series: 'freshet_reload_refused{instance="a"}', values: "0 1x19"}
      - {series: 'freshet_reload_refused{instance="b"}', values: "0 1 0x18"}
      - {series: 'freshet_loss_ratio{channel="udp"}', values: "0.02x20"}
      - {series: 'freshet_loss_ratio{channel="once"}', values: "0 0.02 0x18"}
    alert_rule_test:
      - eval_time: 8m
        alertname: FreshetBackupUnusable
        exp_alerts:
          - exp_labels: {severity: warning, channel: a}
            exp_annotations: {summary: "The backup of channel a cannot be played."}
      - eval_time: 8m
        alertname: FreshetReloadRefused
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "Freshet at a has refused its service file, and would not start with it."}
      - eval_time: 8m
        alertname: FreshetPacketLoss
        exp_alerts:
          - exp_labels: {severity: warning, channel: udp}
            exp_annotations: {summary: "Channel udp loses 2% of its packets."}
