# One balancer of an active-active cluster. Run it on each of three hosts. See docs/guides/containers.md.
# Neither service depends on the other, so HAProxy starts and serves without the daemon.
services:
  haproxy:
    image: localhost/ssyncd-haproxy
    container_name: haproxy
    restart: always
    read_only: true
    # On the host's network, the rate limit sees the clients' real addresses.
    network_mode: host
    stop_grace_period: 10s
    volumes:
      # Mount the directory. A mount of a single file keeps the old contents after an editor replaces the file.
      # With SELinux, z labels the directory for all containers, and Z for only one. Other hosts ignore both.
      - ./haproxy:/etc/haproxy:ro,z
      - sockets:/run/haproxy
      # ssyncd-overrides.lua reads the overrides from here, before HAProxy drops its privileges.
      - overrides:/var/lib/ssyncd/haproxy:ro

  ssyncd:
    image: localhost/ssyncd
    container_name: ssyncd
    restart: always
    read_only: true
    cap_drop: [ALL]
    security_opt: [no-new-privileges]
    # The OOM killer should end the daemon before HAProxy, which serves without it.
    oom_score_adj: 200
    # Without this setting, Podman 4.3 sends SIGKILL at once.
    stop_grace_period: 30s
    # On the host's network, the status page stays on loopback. A published port would need it to listen on the
    # container's network, which other containers and neighbouring hosts can reach.
    network_mode: host
    volumes:
      # The daemon reads the stick rules and the maps from the paths that HAProxy reports.
      - ./haproxy:/etc/haproxy:ro,z
      - sockets:/run/haproxy:ro
      - ./ssyncd:/etc/ssyncd:ro,Z
      - data:/var/lib/ssyncd
      - overrides:/var/lib/ssyncd/haproxy

volumes:
  sockets:
  data:
  overrides:
