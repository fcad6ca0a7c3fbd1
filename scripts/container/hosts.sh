# Sourced by scripts/container-drill: the images, and three hosts that each have their own Podman.
# A host is a network and a mount namespace. The drill's own network namespace has the clients and the backends.
# shellcheck shell=bash

: "${top:?}" "${target:?}" "${work:?}" "${distribution:?}"
declare -A host_pids=()
export CONTAINERS_CONF=$work/containers.conf CONTAINERS_STORAGE_CONF=$work/storage.conf
# Each host has its own /run, in which Podman serves the API that Compose uses.
export DOCKER_HOST=unix:///run/podman.sock

# configure_podman STORE [IMAGE-STORE]: keeps Podman away from this machine's containers, networks and control groups.
configure_podman() {
  cat >"$CONTAINERS_CONF" <<END
[containers]
cgroups = "disabled"
log_driver = "k8s-file"
default_ulimits = ["nofile=16384:16384", "nproc=4096:4096"]
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
[engine]
runtime = "crun"
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
tmp_dir = "/run/podman-state"
END
  cat >"$CONTAINERS_STORAGE_CONF" <<END
[storage]
driver = "overlay"
graphroot = "$1"
runroot = "/run/podman-storage"
[storage.options]
additionalimagestores = [${2:+\"$2\"}]
END
}

# Builds both images on a base from Debian's packages. Later runs reuse the unchanged layers.
build_images() {
  local base=localhost/debian-trixie
  configure_podman "$target/images"
  if ! podman image exists "$base"; then
    mmdebstrap --variant=minbase trixie "$work/base.tar" && podman import "$work/base.tar" "$base" || return
    rm "$work/base.tar"
  fi
  build_image ssyncd Containerfile && build_image ssyncd-haproxy Containerfile.haproxy && podman image prune --force
}

build_image() {
  podman build --format docker --isolation chroot --network host --pull-never --build-arg "BASE=$base" \
    --tag "localhost/$1" --file "$top/deploy/container/$2" "$distribution"
}

start_network() {
  local n
  ip link set lo up && ip link add lan type bridge && ip link set lan up &&
    ip address add 10.0.0.254/24 dev lan && ip route add local 10.2.0.0/24 dev lo || return
  for n in 1 2 3; do
    ip address add "10.1.0.1$n/32" dev lo
    cat <<END
frontend web$n
    mode http
    timeout client 5s
    bind 10.1.0.1$n:8080
    http-request return status 200 content-type text/plain lf-string "%[req.cook(SID)] web$n\\n"
END
  done >"$work/backends.cfg"
  haproxy -D -f "$work/backends.cfg"
}

# on HOST COMMAND...: runs a command on lbN, whose address is 10.0.0.N, in the directory of the example.
on() {
  timeout 120 nsenter --target "${host_pids[$1]}" --net --mount --wdns="$work/$1/balancer" "${@:2}"
}

start_host() {
  local host=$1
  mkdir -p "$work/$host/"{store,balancer}
  unshare --net --mount sh -c "touch \"\$0\" && exec sleep infinity" "$work/$host/up" &
  host_pids[$host]=$!
  until_true 30 test -e "$work/$host/up" &&
    ip link add "$host" type veth peer name eth0 netns "${host_pids[$host]}" &&
    ip link set "$host" master lan up &&
    on "$host" sh -ec "
      mount -t tmpfs -o mode=755 none /run
      mount --bind '$work/$host/store' '$work/store'
      ip link set lo up
      ip address add 10.0.0.${host#lb}/24 dev eth0
      ip link set eth0 up
      ip route add default via 10.0.0.254" || return
  nsenter --target "${host_pids[$host]}" --net --mount podman system service --time 0 "$DOCKER_HOST" >"$work/$host.service.log" 2>&1 &
  until_true 30 on "$host" test -S "${DOCKER_HOST#unix://}"
}

# Copies the example to a host, as the guide describes.
install_example() {
  local host=$1 directory=$work/$1/balancer
  cp -r "$top/deploy/container/." "$directory" &&
    cp "$top/deploy/examples/"ssyncd-{wait,overrides}.lua "$directory/haproxy" &&
    install -o 7777 -m 600 "$work/tls/"{ca.crt,"$host.crt","$host.key"} "$directory/ssyncd" &&
    sed -i "s/node = lb1/node = $host/" "$directory/ssyncd/ssyncd.conf"
}

# request HOST: reads client numbers, and prints "CLIENT SERVER" for each response. Each client has its own address.
request() {
  sed "s|.*|next\nurl=http://10.0.0.${1#lb}/\ninterface=10.2.0.&\ncookie=SID=client&\nmax-time=20\nnoproxy=*\nfail|" | tail -n +2 |
    curl --disable --silent --config -
}

# http_code SOURCE-ADDRESS URL [CURL-OPTION...]: prints one line for each request.
http_code() {
  curl --disable --silent --noproxy '*' --max-time 20 --output /dev/null --write-out '%{http_code}\n' --interface "$@"
}

# admin HOST COMMAND: sends a command to HAProxy's admin socket.
admin() {
  echo "$2" | on "$1" socat - "$work/store/volumes/balancer_sockets/_data/admin.sock"
}

# cluster HOST COMMAND: sends a command to the daemon's cluster socket.
cluster() {
  echo "$2" | on "$1" socat -t 30 - "$work/store/volumes/balancer_data/_data/ssyncd.sock.haproxy"
}
