# Sourced: builds Debian's OpenZFS for a kernel of Debian. Nothing is installed or loaded on this host.
# shellcheck shell=bash

# With lists of its own: OpenZFS is in contrib.
contrib() {
  apt-get -q=2 -o "Dir::Etc::SourceList=$target/apt/sources.list" -o Dir::Etc::SourceParts=- \
    -o "Dir::State::Lists=$target/apt/lists" -o "Dir::Cache=$target/apt" -o APT::Sandbox::User=root "$@"
}

# make_openzfs RELEASE: leaves modules/ and the packages of the programs in $target/RELEASE; made once.
make_openzfs() (
  local release=$1 into=$target/$1 uri each
  local src=$into/build/usr/src common=linux-headers-${release%-amd64}-common
  if [ -d "$into/modules" ]; then
    return
  fi
  rm -rf "$into"
  mkdir -p "$target"/apt/{lists,archives}/partial "$into/build/modules"
  uri=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Codename: bookworm' | head -n 1)
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $uri bookworm main contrib" \
    >"$target/apt/sources.list"
  contrib update && cd "$into" &&
    contrib download zfsutils-linux lib{zfs4,zpool5,nvpair3,uutil3}linux btrfs-progs liblzo2-2 libcap2-bin \
      nfs-kernel-server &&
    cd build && contrib download zfs-dkms "linux-headers-$release" "$common" linux-kbuild-6.1 || return
  for each in *.deb; do
    dpkg-deb -x "$each" . || return
  done
  sed -i "s|^include /usr/src/|include $src/|" "$src/linux-headers-$release/Makefile"
  # What only a debugger needs takes much of the time.
  sed -i /^CONFIG_DEBUG_INFO/d "$src/linux-headers-$release/include/config/auto.conf"
  cd "$src"/zfs-* &&
    ./configure --with-config=kernel --with-linux="$src/$common" --with-linux-obj="$src/linux-headers-$release" &&
    make -C module -j "$(nproc)" &&
    find module -name '*.ko' -exec cp -t "$into/build/modules" {} + &&
    mv "$into/build/modules" "$into/"
)
