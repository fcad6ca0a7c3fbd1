# Sourced by scripts/ansible-drill: a cloud whose network drops multicast, and whose API routes a floating IP.
# shellcheck shell=bash

: "${top:?}" "${target:?}" "${work:?}" "${net:?}"
provider=

drop_multicast() {
  on_control nft 'table bridge cloud {
    chain forward { type filter hook forward priority 0; ip daddr 224.0.0.0/4 drop; ip6 daddr ff02::12 drop; }
  }'
}

# Also writes the operator's script, with the line ends of a Windows editor, and adds it to the inventory.
start_cloud() {
  vip=203.0.113.5
  mkdir "$work/api"
  on_control sysctl -q net.ipv4.ip_forward=1 net.ipv4.conf.{all,lan}.send_redirects=0
  drop_multicast
  ip netns exec "$net" python3 "$top/scripts/ansible/provider.py" "$work/api" "$vip" 2>"$target/provider.log" &
  provider=$!
  sed 's/$/\r/' >"$work/move.sh" <<'END'
#!/bin/sh
# The drill's checks look for this file, which only overlapping calls create. ${#1} would break a Jinja template.
exec 8>/run/move.lock
flock --nonblock 8 || touch /run/move.overlap
exec curl --fail --silent --show-error --noproxy '*' -X PUT -H 'Authorization: Hush1234' "http://10.0.0.254:8000/$(cat /etc/hostname)"
END
  set_variable "ssyncd_vip: $vip"
  set_variable 'ssyncd_unicast: true'
  set_variable "ssyncd_floating_ip_script: $work/move.sh"
  set_variable 'ssyncd_floating_ip_seconds: 8'
}

stop_cloud() {
  [ -n "$provider" ] || return 0
  kill "$provider"
  wait "$provider" 2>/dev/null
  provider=
  on_control nft delete table bridge cloud
  ip -n "$net" route flush "$vip"
  cp "$work/api/calls" "$target/provider.calls"
  rm -r "$work/api"
}

# api HOST [FAULT]: sets how the API treats that host's calls; see provider.py.
api() {
  echo "${2:-0}" >"$work/api/next"
  mv "$work/api/next" "$work/api/$1.fault"
}

test_routed_to() {
  ip -n "$net" route show "$vip" | grep -q "via 10.0.0.${1#lb} "
}

# take_over NAME HOST: a switch succeeds only once the provider routes the address to the successor.
take_over() {
  holds "$1" on "$2" 'ssyncdctl switch master'
  holds "the floating IP already leads to $2" test_routed_to "$2"
}

# cannot_take_over NAME HOST CAUSE
cannot_take_over() {
  local before output status=0
  before=$(leader)
  output=$(on "$2" 'ssyncdctl switch master' 2>&1) || status=$?
  is "$1" "$status" 75
  holds "it names the cause: $(echo "$output" | tail -n 3 | tr '\n' ' ')" grep -qF "$3" <(echo "$output" | tr -s ' \n' ' ')
  holds "$before serves again" test_routed_to "$before"
}

test_reports() {
  on "$1" "ssyncdctl status -o json | grep -qE '\"(code|cause)\":\"$2\"'"
}

test_calls() {
  [ "$(grep -c "$1" "$work/api/calls")" -ge "$2" ]
}

# The checks that apply to both kinds of floating IP. The clients must already be running.
check_moves() {
  local calls
  holds "ssyncdctl drill passes" on lb1 'ssyncdctl drill --yes'
  take_over "lb1 takes over" lb1
  api lb2 4
  take_over "a switch waits for a slow API" lb2
  api lb2 fail
  api lb3 fail
  cannot_take_over "a switch is rolled back while the API is down" lb3 'could not move the floating IP'
  api lb2
  api lb3 lie
  cannot_take_over "a switch is rolled back if the API only claims success" lb3 'failed on the VIP'
  api lb3 fail-once
  take_over "a switch succeeds if only the first call fails" lb3

  # lb3 repeats its call. The provider applies one of them only after lb1 has taken over.
  api lb3 12
  calls=$(grep -c 'lb3 requests' "$work/api/calls")
  holds "lb3 has a call in progress" until_true 70 test_calls 'lb3 requests' $((calls + 1))
  take_over "lb1 takes over meanwhile" lb1
  holds "the former MASTER's call takes the address back" until_true 30 \
    awk '/lb1 gets/ { moved = NR } /lb3 requests/ { asked = NR } /lb3 gets/ && moved > asked { late = NR } END { exit late < asked }' "$work/api/calls"
  holds "lb1 repairs that" until_true 10 test_routed_to lb1
  api lb3

  api lb1 fail
  holds "status reports calls that keep failing, on another member" until_true 30 test_reports lb2 vip-move-failed
  api lb1
  holds "the cluster is healthy when they succeed again" healthy

  # A standby that hears no VRRP for a moment becomes MASTER, and calls the API.
  holds "the calls of lb1 become rare" until_true 120 on lb1 "awk '{ exit \$7 - \$1 < 30 }' /run/ssyncd/ready.move"
  on lb2 "systemctl stop ssyncd && nft 'table ip deaf { chain in { type filter hook input priority 0; ip protocol 112 drop; ip saddr $vip drop; }; }'"
  holds "a deaf standby takes the address" until_true 60 test_routed_to lb2
  on lb2 'nft delete table ip deaf'
  holds "lb1 takes it back long before its next regular call" until_true 10 test_routed_to lb1

  holds "all daemons stop at once" at_once 'systemctl stop ssyncd'
  api lb2 fail
  api lb3 fail
  calls=$(grep -c 'lb[23] requests' "$work/api/calls")
  on lb1 'systemctl stop keepalived'
  holds "without daemons, a standby calls the API and retries" until_true 60 test_calls 'lb[23] requests' $((calls + 3))
  api lb2
  api lb3
  holds "it gets the address when the API recovers" until_true 20 test_routed_to_master
  holds "the services start again" at_once 'systemctl start keepalived ssyncd'
  holds "the cluster is healthy" healthy
  holds "the floating IP leads to the leader" until_true 20 test_routed_to "$(leader)"
  is "no host's calls have overlapped" "$(each 'ls /run/move.overlap 2>/dev/null')" ""
}

test_routed_to_master() {
  [ -n "$(holders)" ] && test_routed_to "$(holders)"
}

cloud() {
  cp "$top/deploy/examples/haproxy.cfg" "$work"
  fresh_hosts lb1 lb2 lb3 lb4
  start_cloud
  master_address=$vip
  succeeds "the playbook sets up three hosts in a cloud" --diff
  is "it does not log the script's token" "$(grep -c Hush1234 "${log:?}")" 0
  holds "the cluster is healthy" healthy
  start_traffic
  check_moves
  sed -i '/^    lb3:/a\    lb4: {ansible_host: 10.0.0.4}' "$work/inventory.yml"
  succeeds "a fourth balancer joins"
  is "it has always heard the MASTER" "$(on lb4 journalctl | grep -cE 'Entering MASTER|vrrp-not-received')" 0
  holds "the cluster is healthy" healthy
  take_over "it takes over" lb4
  check_clients
}

static() {
  local host
  cp "$top/deploy/examples/haproxy.cfg" "$work"
  fresh_hosts lb1 lb2 lb3
  start_cloud
  master_address=169.254.112.1
  # The site as providers' tutorials set it up. lb2 starts first, and stays MASTER.
  for host in lb2 lb1 lb3; do
    ip -n "$net-$host" address add "$vip/32" dev eth0
    tr -d '\r' <"$work/move.sh" | install -m 700 /dev/stdin "$work/$host/root/move"
    on "$host" "apt-get update && apt-get -y --no-install-recommends install keepalived curl && cat >/etc/keepalived/keepalived.conf &&
      systemctl start keepalived" >"$target/$host.setup" 2>&1 <<END
vrrp_instance site {
    interface eth0
    virtual_router_id 51
    nopreempt
    unicast_peer {
$(printf '10.0.0.%s\n' 1 2 3 | grep -v "${host#lb}$")
    }
    notify_master /root/move
}
END
    holds "lb2 serves the site after the start of $host" until_true 30 test_routed_to lb2
  done
  start_traffic
  set_variable 'ssyncd_foreign_keepalived: replace'
  refuses "an address on every host needs its variable" 'set ssyncd_floating_ip_static'
  set_variable 'ssyncd_floating_ip_static: true'
  refuses "the role needs to see the MASTER" "Add '$master_address dev lo'"
  each "sed -i '/notify_master/a virtual_ipaddress_excluded {\n$master_address dev lo\n}' /etc/keepalived/keepalived.conf &&
    systemctl reload keepalived" >/dev/null
  succeeds "the playbook takes the site over"
  is "the address has not moved" "$(cut -d ' ' -f 1 "$work/api/calls" | sort -u)" lb2
  holds "the cluster is healthy" healthy
  check_moves
  check_clients

  # Until the provider has moved the address, the former MASTER serves, and its new sessions must not be lost.
  take_over "lb1 takes over" lb1
  start_arrivals slow-move
  api lb2 5
  take_over "lb2 takes over slowly" lb2
  check_interruption 500
  check_arrivals
}

test_one_vip_each() {
  [ "$(for host in lb2 lb3; do ip -n "$net-$host" -o address | grep -o '10.0.0.10[01]'; done | xargs)" = "10.0.0.100 10.0.0.101" ]
}

# The witness sorts first, and has none of the balancers' variables.
unicast() {
  cp "$top/deploy/examples/haproxy-active.cfg" "$work/haproxy.cfg"
  fresh_hosts lb1 lb2 lb3 lb4
  drop_multicast
  sed -i '/ssyncd_vip:/d; /^    lb1:/s/}/, ssyncd_witness: true}/' "$work/inventory.yml"
  cat >>"$work/inventory.yml" <<END
  children:
    balancers:
      hosts: {lb2: {}, lb3: {}}
      vars:
        ssyncd_haproxy: active-active
        ssyncd_vip: [10.0.0.100/24, 10.0.0.101/24]
        ssyncd_unicast: true
        ssyncd_settings: {haproxy: {summed-tables: [rates]}}
END
  succeeds "--check works on fresh hosts" --check
  holds "it prints the lines for haproxy.cfg" grep -q 'peer ssyncd /nonexistent' "$log"
  succeeds "a witness may know the VIPs of a keepalived.conf that the balancers keep" --check \
    -e '{ssyncd_vip: [10.0.0.101/24, 10.0.0.100/24], ssyncd_foreign_keepalived: "{{ \"stop\" if ssyncd_witness else \"keep\" }}"}'
  succeeds "the playbook sets up two balancers and a witness"
  holds "a balancer reports the result" grep -q '^ok: .lb2' <(sed -n '/Show the final status/,$p' "$log")
  holds "the cluster is healthy" healthy
  holds "each balancer holds one VIP" until_true 30 test_one_vip_each

  cp "$work/inventory.yml" "$work/before.yml"
  sed -i 's/lb3/lb4/; s/10.0.0.3}/10.0.0.4}/' "$work/inventory.yml"
  refuses "one run does not replace a running balancer" 'remove lb3 in the next' -e '{ssyncd_remove: [lb3]}'

  # This is a new instance behind the name or the NAT address of the old one.
  destroy_host lb3
  start_hosts lb3 || fail "a fresh host boots in place of lb3"
  ip -n "$net-lb3" address add 10.0.0.33/24 dev eth0
  sed '/^    lb3:/s/}/, ssyncd_vrrp_address: 10.0.0.33}/' "$work/before.yml" >"$work/inventory.yml"
  succeeds "the playbook restores that member with another VRRP address"
  is "it has never taken the VIP of lb2" "$(on lb3 journalctl | grep -c '(VIP_1) Entering MASTER')" 0
  holds "the cluster is healthy" healthy
  holds "each balancer holds one VIP" until_true 30 test_one_vip_each
  on_control nft delete table bridge cloud
}
