#!/bin/sh
# Makes the archives of classes with which ssyncd and ssyncdctl start faster, for the Java that they
# run with. The build does so, and ssyncdctl when it finds none and may write here. After an
# installation:
#
#   sh /opt/ssyncd/lib/archive.sh
#
# Without an archive everything works, slower.
set -eu

home=$(dirname "$(dirname "$(readlink -f "$0")")")
# shellcheck source=ssyncd-cli/src/main/dist/lib/java.sh
. "$home/lib/java.sh"
# shellcheck source=ssyncd-cli/src/main/dist/lib/cds.sh
. "$home/lib/cds.sh"

# make_archive PROGRAM: from a rehearsal of what it does most
make_archive() {
  classes_of "$1"
  if archive_is_current \
    && "$java" -Xshare:on -XX:+VerifySharedSpaces "-XX:SharedArchiveFile=$archive" -XX:+UseG1GC -Xmx512m \
      -cp "$archived_path" -version >/dev/null 2>&1 9>&-; then
    return
  fi
  work=$(mktemp -d "$home/lib/cds/making.XXXXXX")
  if rehearse "$1" >"$work/log" 2>&1 9>&- \
    && "$java" -Xshare:dump -XX:+UseG1GC -Xmx512m "-XX:SharedClassListFile=$work/classes" \
      "-XX:SharedArchiveFile=$work/archive" -cp "$archived_path" >>"$work/log" 2>&1 9>&-; then
    chmod 0644 "$work/archive"
    mv -f "$work/archive" "$archive"
    echo "$archive_of" >"$work/of"
    mv -f "$work/of" "$archive.of"
  else
    rm -f "$archive" "$archive.of"
    echo "ssyncd: $java could not create a class data archive, so $1 will start more slowly." \
      "The first ssyncdctl command after an hour tries again. Java reported:" >&2
    tail -n 5 "$work/log" >&2
    status=1
  fi
  rm -rf "$work"
}

rehearse() {
  # shellcheck disable=SC2086 # flags are words
  if [ "$1" = ssyncd ]; then
    mkdir "$work/play"
    # The alias keeps the paths of the Unix sockets within 107 bytes, wherever ssyncd is built or installed.
    (cd "$work/play" && exec "$java" $java_flags $netty_flags -XX:TieredStopAtLevel=1 -XX:+UseG1GC -Xmx512m -Xshare:off \
      "-XX:DumpLoadedClassList=$work/loaded" -cp "$class_path" io.ssyncd.daemon.DaemonCdsTrainingRun /proc/self/cwd) || return
    # Java 25 also lists generated classes, and rejects the list if their superclass is in an omitted jar.
    grep -v ' source: ' "$work/loaded" >"$work/classes"
  else
    "$java" $tool_flags -Xshare:off "-XX:DumpLoadedClassList=$work/classes" \
      -cp "$class_path" io.ssyncd.ctl.CtlCdsTrainingRun
  fi
}

mkdir -p "$home/lib/cds"
# One at a time: the lock goes with its process, however that ends.
if command -v flock >/dev/null 2>&1; then
  exec 9>"$home/lib/cds/lock"
  flock -n 9 || exit 0
fi
rm -rf "$home"/lib/cds/making.*
trap 'rm -rf "$home"/lib/cds/making.*' EXIT
trap 'exit 1' HUP INT TERM
status=0
touch "$unfinished"
make_archive ssyncdctl
make_archive ssyncd
if [ $status = 0 ]; then rm -f "$unfinished"; fi
exit $status
