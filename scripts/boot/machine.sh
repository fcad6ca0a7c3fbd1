# Sourced: makes the disk of a machine with systemd, boots it, and reads its journal when it has ended.
# shellcheck shell=bash

root=$target/root

in_root() {
  chroot "$1" /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root DEBIAN_FRONTEND=noninteractive "${@:2}"
}

# What a balancer has without ssyncd; made once. Of the kernel's modules, few are needed to find the disk.
make_debian() {
  local new=$target/debian.new
  if [ -d "$target/debian" ]; then
    return
  fi
  rm -rf "$new"
  debootstrap --foreign --variant=minbase --include="systemd-sysv,dbus,udev,kmod,iproute2,procps,curl,\
linux-image-amd64,initramfs-tools,openjdk-17-jre-headless,keepalived,iptables,nftables,conntrack" bookworm "$new" &&
    mkdir -p "$new/etc/initramfs-tools/conf.d" &&
    echo MODULES=list >"$new/etc/initramfs-tools/conf.d/small" &&
    printf '%s\n' virtio_pci virtio_blk ext4 >"$new/etc/initramfs-tools/modules" &&
    in_root "$new" /debootstrap/debootstrap --second-stage &&
    mv "$new" "$target/debian"
}

# make_disk PACKAGE: with the package as its documentation says, and what is in root/ beside this file.
make_disk() {
  local conf=$root/etc/ssyncd/ssyncd.conf example=$top/deploy/keepalived/vip-follows-leader.conf other=$root/srv/lb2
  mkdir -p "$target"
  make_debian >"$target/debian.log" 2>&1 && rm -rf "$root" && cp -a "$target/debian" "$root" || return
  cp "$1" "$root/root/ssyncd.deb"
  mount -t proc proc "$root/proc"
  in_root "$root" dpkg --force-depends -i /root/ssyncd.deb >"$target/package.log" 2>&1
  in_root "$root" sh -c 'cd /etc/ssyncd && ssyncd tls init --cluster ssyncd --member lb1 --member lb2 &&
    mv ssyncd-tls/* .' >>"$target/package.log"
  cp -r "$top/scripts/boot/root/." "$root/"

  # An emulated machine is slow: its leaders get patience.
  {
    sed 's/this-host/lb1/; /lb3 {/d' "$conf"
    echo 'ssyncd.cluster { election-timeout = 10 s, heartbeat = 1 s }'
    # The nftables farm takes port 80 of the VIP, and has no backends.
    echo 'ssyncd.promotion.probes.page { type = http, port = 8000, status = 503, timeout = 5 s }'
  } >"$conf.new"
  mkdir -p "$other"
  sed 's/node = lb1/node = lb2/' "$conf.new" >"$other/ssyncd.conf"
  cat >>"$other/ssyncd.conf" <<'X'
ssyncd { data-dir = /srv/lb2/data, control.socket = /srv/lb2/ssyncd.sock, metrics.listen = off }
ssyncd.http.socket-dir = /srv/lb2
ssyncd.promotion { vip = ["10.0.0.100"], follow-vip = false }
X
  cat "$conf.new" - >"$conf" <<'X'
ssyncd.recent { enabled = true, tables = ["T*"], policies { "T*" { seconds = 120 } } }
ssyncd.nft { enabled = true, maps = ["inet shop clients*"], backends { "inet shop clients*" = "inet shop backends" } }
ssyncd.control { group = adm, viewers = users, secrets = staff }
ssyncd.hooks { any = /etc/ssyncd/hooks/probe, timeout = 2 m }
ssyncd.promotion.deadline = 60 s
X
  # keepalived's example, and what its comment has for ssyncd.conf and for keepalived's unit.
  { echo 'ssyncd {'; commented 'promotion {' '}'; echo '}'; } <"$example" >>"$conf"
  mkdir -p "$root/etc/systemd/system/keepalived.service.d" "$root/var/log/journal"
  commented '\[Unit]' 'Restart=' <"$example" >"$root/etc/systemd/system/keepalived.service.d/override.conf"
  if [ -n "$container" ]; then
    # A container may lack CAP_SYS_RESOURCE.
    example=$root/usr/share/doc/ssyncd/deploy/keepalived/vip-follows-leader.conf
    sed -i '/^ *vrrp_r[tl]/d' "$example"
  fi
  cp "$example" "$root/etc/keepalived/keepalived.conf"
  install -m 755 "$top/deploy/keepalived/ssyncd-alive" "$root/etc/keepalived/"

  in_root "$root" systemctl -q enable hands tables wire systemd-networkd pound page.socket page-lb2.socket \
    pound@lb2 member@lb2 ssyncd
  umount "$root/proc"
  rm -f "$target/disk"
  [ -n "$container" ] || mkfs.ext4 -q -d "$root" "$target/disk" 4G
}

# commented FIRST LAST: the lines of a comment from one that begins so to one that does.
commented() {
  sed -n "/^#   $1/,/^#   $2/s/^#   //p"
}

# It is spoken to by files in $out/lb1.
start_machine() {
  rm -rf "$out"
  mkdir -p "$out/lb1"
  if [ -n "$container" ]; then
    SYSTEMD_NSPAWN_API_VFS_WRITABLE=network systemd-nspawn --quiet --boot --directory="$root" --register=no \
      --keep-unit --private-network --link-journal=no --resolv-conf=off --console=read-only \
      --bind="$out/lb1:/run/out" --bind-ro=/proc/timer_list </dev/null >"$target/console" 2>&1 &
    machine=$!
    return
  fi
  qemu-system-x86_64 -accel tcg,thread=multi,tb-size=1024 -cpu max -smp 2 -m 3072 \
    -nodefaults -no-user-config -display none -no-reboot \
    -kernel "$root/vmlinuz" -initrd "$root/initrd.img" \
    -drive "file=$target/disk,format=raw,if=virtio,cache=unsafe" \
    -fsdev "local,id=out,path=$out/lb1,security_model=none" -device virtio-9p-pci,fsdev=out,mount_tag=out \
    -serial "file:$target/console" \
    -append "root=/dev/vda rw console=ttyS0 quiet mitigations=off tsc=reliable" \
    </dev/null >"$target/qemu.log" 2>&1 &
  machine=$!
}

stop_machine() {
  kill "$machine" 2>/dev/null
  wait "$machine" 2>/dev/null
}

# read_journal: into journal, a line an entry with its time in seconds; journal.end begins at the shutdown.
read_journal() {
  rm -rf "$target/journals"
  mkdir "$target/journals"
  if [ -n "$container" ]; then
    cp -a "$root/var/log/journal" "$target/journals"
  else
    debugfs -R "rdump /var/log/journal $target/journals" "$target/disk" 2>/dev/null
  fi
  journalctl -D "$(dirname "$(find "$target/journals" -name system.journal)")" -o short-unix >"$target/journal"
  awk '/boot-drill: shutdown/ { on = 1 } on' "$target/journal" >"$target/journal.end"
}

# in_order TEXT...: the shutdown has these, one after the other.
in_order() {
  local each said
  said=$(for each in "$@"; do grep -nF -m 1 "$each" "$target/journal.end" || echo "0:nothing of $each"; done)
  holds "in order: $*" sort -c -n <(cut -d: -f1 <<<"$said")
  sed 's/^/#   /' <<<"$said"
}
