# Rules that look at means over two minutes, and do not wait. Try them on your cluster's past metrics before they page anyone.
# Between regions, raise SlowLink's threshold above your usual round trip.
groups:
  - name: etcd-quick
    rules:
      - alert: SlowDisk
        expr: |
          rate(etcd_disk_wal_fsync_duration_seconds_sum[2m])
            / rate(etcd_disk_wal_fsync_duration_seconds_count[2m]) > 0.05
      - alert: SlowLink
        expr: |
          rate(etcd_network_peer_round_trip_time_seconds_sum[2m])
            / rate(etcd_network_peer_round_trip_time_seconds_count[2m]) > 0.05
