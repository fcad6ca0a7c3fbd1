# Sourced: what openzfs-drill tries beside the driver alone.
# shellcheck shell=bash

dropins=/etc/systemd/system/ssyncd.service.d
java="java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp '/opt:/usr/share/ssyncd/lib/*'"

# Why the daemon is root: what zfs allow gives away on Linux, and what it cannot.
part_allow() {
  local zfs="setpriv --reuid nobody --regid nogroup --clear-groups zfs"
  holds "allow: a user receives, rolls back and destroys what is not mounted" on lb1 "set -e
    zfs create a/given; zfs snapshot a/given@1; zfs snapshot a/given@2
    zfs create -o mountpoint=none -o readonly=on b/kept; zfs allow nobody receive,create,mount,destroy,rollback b/kept
    zfs send a/given@1 | $zfs receive -us b/kept/new; zfs send -i @1 a/given@2 | $zfs receive -us b/kept/new
    $zfs rollback -r b/kept/new@1; $zfs destroy b/kept/new@1"
  holds "allow: renaming and properties take more" on lb1 "
    ! $zfs rename b/kept/new b/kept/www && ! $zfs set canmount=noauto b/kept/new &&
    zfs allow nobody rename,canmount b/kept && $zfs rename b/kept/new b/kept/www && $zfs set canmount=noauto b/kept/www"
  holds "allow: root alone mounts" on lb1 "install -d -o nobody /mnt/kept && zfs set mountpoint=/mnt/kept b/kept/www &&
    ! $zfs mount b/kept/www && zfs mount b/kept/www && ! $zfs unmount b/kept/www"
}

part_zfs() {
  on lb1 'zfs create b/www'
  sandboxed zfs b a
}

part_btrfs() {
  on lb1 'for at in /srv /srv/other; do
      mkdir -p $at; disk=$(mktemp); truncate -s 1G $disk; mkfs.btrfs -q $disk; mount $disk $at
    done; btrfs subvolume create /srv/other/www' >/dev/null
  sandboxed btrfs /srv/other /srv
}

# The kernel's NFS server writes without a process that has the file open.
part_nfs() {
  holds "nfs: the server starts" on lb1 'set -e; modprobe nfsd; modprobe nfsv4; mount -t nfsd nfsd /proc/fs/nfsd
    mkdir -p /var/lib/nfs/v4recovery; touch /etc/exports; rpc.mountd -N 3 >/dev/null 2>&1; rpc.nfsd -N 3 -G 10 -L 10 2'
  on lb1 'for at in /srv/nfs1 /srv/nfs2; do
      mkdir -p $at; disk=$(mktemp); truncate -s 1G $disk; mkfs.btrfs -q $disk; mount $disk $at
    done; btrfs subvolume create /srv/nfs1/www; zfs create -p a/nfs/www; zfs create b/nfs' >/dev/null

  with_nfs_writer btrfs /srv/nfs1 /srv/nfs2 1
  holds "nfs: an exported subvolume moves" in_unit btrfs /srv/nfs1 /srv/nfs2 move
  holds "nfs: the client's next write is acknowledged" on lb1 "$(nfs_write 1 late)"
  is "nfs: the new live set has the earlier write" "$(on lb1 'cat /srv/nfs2/www/file')" early
  is "nfs: both writes are set aside" "$(on lb1 'xargs </srv/nfs1/copies/www.lost-1/file')" "early late"
  on lb1 'systemctl stop writer1; umount /mnt/nfs1'

  with_nfs_writer zfs a/nfs b/nfs 2
  holds "nfs: an exported ZFS dataset is busy" grep -E 'is (busy|in use)' <<<"$(in_unit zfs a/nfs b/nfs move)"
  holds "nfs: the client's next write is acknowledged" on lb1 "$(nfs_write 2 late)"
  on lb1 'systemctl stop writer2; umount /mnt/nfs2; exportfs -u 127.0.0.1:/a/nfs/www; exportfs -f'
  holds "nfs: it moves after exportfs -u" in_unit zfs a/nfs b/nfs move
  is "nfs: the new live set has both writes" "$(on lb1 'xargs </b/nfs/www/file')" "early late"
}

# with_nfs_writer zfs|btrfs FROM TO NUMBER: exports and copies a set. An NFS client writes to it and keeps the file open.
# The export is in /etc/exports, because zfs unmount runs exportfs -ra, which removes all others.
with_nfs_writer() {
  local live=/${2#/}/www
  use_dropin "$1"
  holds "nfs: a client of $1 writes" on lb1 "set -e
    echo '$live 127.0.0.1(rw,sync,no_root_squash,no_subtree_check,fsid=$4)' >/etc/exports; exportfs -r
    mkdir /mnt/nfs$4; mount -it nfs4 -o vers=4.2,addr=127.0.0.1,clientaddr=127.0.0.1 127.0.0.1:$live /mnt/nfs$4
    systemd-run -q -u writer$4 -p Type=exec -p StandardOutput=append:/mnt/nfs$4/file sleep 1d; $(nfs_write "$4" early)"
  holds "nfs: a copy of $1 is made" in_unit "$1" "$2" "$3" copy
}

# nfs_write NUMBER TEXT: prints the command that appends a line to the client's open file and syncs it.
nfs_write() {
  echo "echo $2 | dd of=/proc/\$(systemctl show -P MainPID writer$1)/fd/1 oflag=append conv=notrunc,fsync status=none"
}

use_dropin() {
  on lb1 "rm -rf $dropins; mkdir $dropins; cp /usr/share/doc/ssyncd/deploy/systemd/data-$1.conf $dropins"
}

# in_unit WORD...: InUnit.java in place of the daemon, two of which are too much for an emulated machine.
in_unit() {
  on lb1 "printf '%s\n' [Service] Type=oneshot Restart=no WatchdogSec=0 StandardOutput=append:/run/said \
    ExecStart= \"ExecStart=$java InUnit $*\" >$dropins/drill.conf
    systemctl daemon-reload; : >/run/said; trap 'cat /run/said' EXIT; systemctl start ssyncd"
}

# sandboxed zfs|btrfs FROM TO: a set moves, within the bounds of the unit and that drop-in.
sandboxed() {
  local from=/${2#/}/www to=/${3#/}/www files="stat -c '%n %A %u:%g %t,%T %Y' *; getcap *" before
  use_dropin "$1"
  holds "$1: a copy is made" in_unit "$@" copy
  note "$(on lb1 'systemd-analyze security ssyncd | tail -n 1')"
  before=$(on lb1 "cd $from; install -o 7 -g 8 -m 6750 /bin/true setuid; install -d -o 7 -g 8 -m 2700 shared
    cp /bin/true able; setcap cap_net_raw=p able; mknod null c 1 3; $files")
  on lb1 "systemd-run -q -u uses -p Type=exec -p User=nobody -p ProtectSystem=strict -p WorkingDirectory=$from sleep 1d"
  holds "$1: another user's service keeps the set up" grep -E 'is (busy|in use)' <<<"$(in_unit "$@" move)"
  on lb1 'systemctl stop uses'
  holds "$1: then it moves" in_unit "$@" move
  is "$1: by a difference" "$(on lb1 'grep "a full copy" /run/said')" ""
  holds "$1: for the host it is gone there" on lb1 "test ! -e $from/null"
  is "$1: and here, with owners, modes, devices and capabilities" "$(on lb1 "cd $to && $files")" "$before"
}
