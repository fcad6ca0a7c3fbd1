# Sourced by scripts/ansible-drill: Debian hosts with systemd and SSH in containers, and clients of their VIP.
# All addresses are in network namespaces of this run. The control machine's namespace also has the backends.
# shellcheck shell=bash

: "${top:?}" "${target:?}" "${work:?}" "${suite:?}"
net=ansible-drill-$$
declare -A containers=()
# The address that clients use.
vip=10.0.0.100
backends=
traffic=
arrivals=

# Makes a minimal Debian with HAProxy, once. Everything that the role installs comes from a repository in /srv/debs.
make_debian() {
  local new=$target/$suite.new
  [ ! -d "$target/$suite" ] || return 0
  rm -rf "$new"
  mmdebstrap --variant=minbase --include=systemd-sysv,dbus,iproute2,procps,openssh-server,python3,haproxy,nftables \
    --customize-hook="chroot \"\$1\" sh -ec 'mkdir -p /srv/debs/partial && apt-get -y -d -o Dir::Cache::Archives=/srv/debs \
      install default-jre-headless keepalived curl openssl conntrack python3-apt'" \
    --customize-hook="cd \"\$1/srv/debs\" && apt-ftparchive packages . >Packages" "$suite" "$new" || return
  rm -f "$new"/etc/apt/sources.list.d/*
  echo 'deb [trusted=yes] file:/srv/debs ./' >"$new/etc/apt/sources.list"
  mv "$new" "$target/$suite"
}

on_control() {
  ip netns exec "$net" "$@"
}

start_network() {
  local n
  ip netns add "$net"
  ip -n "$net" link add lan type bridge
  ip -n "$net" address add 10.0.0.254/24 dev lan
  ip -n "$net" link set lan up
  ip -n "$net" link set lo up
  for n in 1 2 3; do
    ip -n "$net" address add "10.1.0.1$n/32" dev lo
    cat <<END
frontend web$n
    mode http
    timeout client 5s
    bind 10.1.0.1$n:8080
    http-request return status 200 content-type text/plain lf-string "%[req.cook(SID)] web$n\\n"
END
  done >"$work/backends.cfg"
  ip netns exec "$net" haproxy -f "$work/backends.cfg" &
  backends=$!
  ssh-keygen -q -t ed25519 -N '' -f "$work/id"
  cat >"$work/ssh.conf" <<END
IdentityFile $work/id
UserKnownHostsFile /dev/null
StrictHostKeyChecking no
LogLevel ERROR
ConnectTimeout 10
ServerAliveInterval 5
END
}

# on HOST COMMAND: runs a shell command on lbN, whose address is 10.0.0.N.
on() {
  on_control ssh -F "$work/ssh.conf" "root@10.0.0.${1#lb}" "$2"
}

# start_hosts HOST...: boots fresh hosts. HAProxy starts with $work/haproxy.cfg.
# It must not run in a subshell, because stop_hosts would not know these hosts.
start_hosts() {
  local host root cgroup
  for host; do
    root=$work/$host
    cp -a "$target/$suite" "$root"
    echo "$host" >"$root/etc/hostname"
    install -D -m 600 "$work/id.pub" "$root/root/.ssh/authorized_keys"
    cp "$work/haproxy.cfg" "$work/ssyncd-wait.lua" "$root/etc/haproxy"
    ip netns add "$net-$host"
    ip -n "$net" link add "$host" type veth peer name eth0 netns "$net-$host"
    ip -n "$net" link set "$host" master lan up
    ip -n "$net-$host" address add "10.0.0.${host#lb}/24" dev eth0
    ip -n "$net-$host" link set eth0 up
    ip -n "$net-$host" route add default via 10.0.0.254
    # Each systemd needs a control group of its own.
    cgroup=$(findmnt -n -o TARGET -t cgroup2 | head -n 1)/$net-$host
    mkdir "$cgroup"
    (
      echo "$BASHPID" >"$cgroup/cgroup.procs"
      # On a host with both versions of cgroups, the container must see only version 2.
      # Without nsenter, its /sys would list this machine's interfaces, and Ansible reads them there.
      exec nsenter --net="/run/netns/$net-$host" \
        unshare --mount sh -c '[ -e /sys/fs/cgroup/cgroup.procs ] || mount -t cgroup2 none /sys/fs/cgroup && exec "$@"' - \
        systemd-nspawn --quiet --boot --directory="$root" --register=no --keep-unit --machine="$net-$host" \
        --network-namespace-path="/run/netns/$net-$host" --capability=CAP_NET_ADMIN --link-journal=no \
        --resolv-conf=off --console=read-only
    ) </dev/null >"$work/$host.console" 2>&1 &
    containers[$host]=$!
  done
  for host; do
    until_true 120 on "$host" 'systemctl is-active haproxy' || return
  done
}

# destroy_host HOST: powers it off without a last packet, and deletes it.
destroy_host() {
  local cgroup
  cgroup=$(findmnt -n -o TARGET -t cgroup2 | head -n 1)/$net-$1
  ip -n "$net" link delete "$1"
  echo 1 >"$cgroup/cgroup.kill"
  wait "${containers[$1]}" 2>/dev/null
  until_true 30 find "$cgroup" -depth -type d -exec rmdir {} +
  ip netns delete "$net-$1"
  rm -rf "${work:?}/$1"
  unset "containers[$1]"
}

# Powers all hosts off, and keeps their journals in $target.
stop_hosts() {
  local host
  stop_traffic
  for host in "${!containers[@]}"; do
    on "$host" 'journalctl -o short-precise' >"$target/$host.journal" 2>&1
  done
  for host in "${!containers[@]}"; do
    destroy_host "$host"
  done
}

stop_network() {
  stop_hosts
  [ -z "$backends" ] || kill "$backends"
  ip netns delete "$net"
}

# Sends one request for each client on standard input, in a random order, and prints "CLIENT SERVER" for each response.
request_all() {
  shuf | sed 's|.*|next\nurl=http://'"$vip"'/\ncookie=SID=&\nmax-time=1\nnoproxy=*|' |
    tail -n +2 | on_control curl --silent --config -
}

visit() {
  seq -f client%g 60 | request_all >>"$work/responses"
}

start_traffic() {
  : >"$work/responses"
  resume_traffic
}

resume_traffic() {
  touch "$work/traffic"
  while [ -e "$work/traffic" ]; do
    visit
    sleep 0.5
  done &
  traffic=$!
}

stop_traffic() {
  rm -f "$work/traffic"
  [ -z "$traffic" ] || wait "$traffic"
  traffic=
}

# Stops the traffic, and checks that every client kept its server and is still served.
check_clients() {
  local before
  stop_traffic
  before=$(wc -l <"$work/responses")
  visit
  is "all clients are served" $(($(wc -l <"$work/responses") - before)) 60
  holds "the clients were served repeatedly ($before responses)" test "$before" -gt 600
  is "no client has moved" "$(sort -u "$work/responses" | cut -d' ' -f1 | uniq -d | wc -l)" 0
}

# start_arrivals NAME: starts 40 new sessions a second, in place of the traffic of the 60 clients.
start_arrivals() {
  arrivals=$1
  note "$arrivals begins at $(date +%T)"
  touch "$work/traffic"
  : >"$work/arrivals"
  on_control python3 "$top/scripts/ansible/arrivals.py" "$vip" "$arrivals" "$work/arrivals" "$work/traffic" >"$work/interruption" &
  traffic=$!
  holds "new clients are served" await_arrivals 40
}

# await_arrivals COUNT: waits until that many more new clients have been served.
await_arrivals() {
  until_true 60 awk -v goal=$(($(wc -l <"$work/arrivals") + $1)) 'END { exit NR < goal }' "$work/arrivals"
}

# check_interruption MILLISECONDS: stops the arrivals, and checks the longest time without a response.
check_interruption() {
  local longest details
  stop_traffic
  read -r longest details <"$work/interruption"
  holds "$arrivals: the longest interruption is at most $1 ms: $longest ms $details" test "$longest" -le "$1"
}

# Checks that every new client keeps its server. In a random order, round robin cannot repeat its choices.
check_arrivals() {
  cut -d' ' -f1 "$work/arrivals" | request_all >"$work/returns"
  grep -vxFf "$work/returns" "$work/arrivals" >"$work/lost"
  if [ -s "$work/lost" ]; then
    fail "$arrivals: all sessions are kept" "$(wc -l <"$work/lost") are lost: $(xargs <"$work/lost")"
  else
    pass "$arrivals: all $(wc -l <"$work/arrivals") sessions are kept"
  fi
}
