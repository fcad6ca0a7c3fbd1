# Sourced, after ../boot/machine.sh and module.sh: the disk of a machine with OpenZFS and btrfs.
# shellcheck shell=bash

# make_zfs_disk PACKAGE
make_zfs_disk() {
  local release each
  mkdir -p "$target"
  make_debian >"$target/debian.log" 2>&1 && release=$(ls "$target/debian/lib/modules") &&
    make_openzfs "$release" >"$target/openzfs.log" 2>&1 &&
    rm -rf "$root" "$target/disk" && cp -a "$target/debian" "$root" || return
  for each in "$target/$release"/*.deb; do
    dpkg-deb --fsys-tarfile "$each" | tar -x --keep-directory-symlink -C "$root"
  done
  cp -r "$target/$release/modules" "$root/lib/modules/$release/extra"
  (cd "$top/scripts/boot/root" && cp --parents usr/sbin/hands etc/systemd/system/hands.service "$root/")
  # The emulator translates a program anew for each address that it is loaded at.
  echo kernel.randomize_va_space=0 >"$root/etc/sysctl.d/emulated.conf"
  cp "$1" "$root/root/ssyncd.deb"
  in_root "$root" sh -ec "mount -t proc proc /proc; trap 'umount /proc' EXIT
    ldconfig; depmod $release; systemctl -q enable hands
    dpkg --force-depends -i /root/ssyncd.deb" >"$target/package.log" 2>&1 &&
    javac --release 17 -proc:none -cp "$root/usr/share/ssyncd/lib/*" -d "$root/opt" "$top"/scripts/openzfs/*.java &&
    mkfs.ext4 -q -d "$root" "$target/disk" 6G >/dev/null
}
