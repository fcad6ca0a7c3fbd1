# Sourced by bin/ssyncd, bin/ssyncdctl and lib/archive.sh, after lib/java.sh: the classes of a
# program, and their archive, with which it starts in half the time. An archive is of one Java and of
# one place.
# shellcheck shell=sh
# shellcheck disable=SC2154,SC2034 # what is set by, and for, who sources this

# classes_of ssyncd|ssyncdctl: sets `class_path`; `archived_path`, the part of it that is archived;
# `archive`, the file; `archive_of`, what it has to have been made of.
classes_of() {
  class_path=
  old_jars=
  if [ "$1" = ssyncd ]; then
    # In the same order whatever the locale, which may differ between a terminal and a boot.
    jars=$(LC_ALL=C && export LC_ALL && cd "$home/lib" && printf '%s:' ./*.jar)
    usual_ifs=$IFS
    IFS=:
    for jar in $jars; do
      jar=${jar#./}
      case $jar in
        # These jars have classes in the format of Java 5. Loading one from an archive can crash the JVM after
        # Flight Recorder or an agent has redefined any class (JDK-8342303). They come last, because the
        # archive's class path must be a prefix of the daemon's. ClassArchiveTest checks this list.
        asm-* | commons-math3-* | jnr-x86asm-* | minlog-* | objenesis-* | picocli-* | reflectasm-*)
          old_jars=$old_jars:$home/lib/$jar
          ;;
        *) class_path=$class_path$home/lib/$jar: ;;
      esac
    done
    IFS=$usual_ifs
  else
    for jar in "$home"/lib/ssyncd-cli-*.jar "$home"/lib/ssyncd-raft-*.jar \
      "$home"/lib/picocli-*.jar "$home"/lib/jackson-*.jar; do
      class_path=$class_path$jar:
    done
  fi
  archived_path=${class_path%:}
  class_path=$archived_path$old_jars
  archive=$home/lib/cds/$1-${java_major:-unknown}.jsa
  archive_of="$java_release $java_version $class_path"
}

# A short life: one compiler tier, the smallest collector. What the JVM has to say of an archive
# that does not fit is nothing for the tool's output.
tool_flags="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData -Xmx256m -Xshare:auto
  -Xlog:disable -Xlog:all=error:stderr -Xlog:cds=off:stderr"

# The daemon and its training run share these flags, so that both load the same classes. Netty's default
# allocator would keep over 4 MB for a few connections; this pool grows in chunks of 256 KB.
netty_flags="-Dio.netty.allocator.type=pooled -Dio.netty.allocator.maxOrder=5
  -Dio.netty.allocator.numHeapArenas=1 -Dio.netty.allocator.numDirectArenas=1
  -Dio.netty.leakDetection.level=disabled -Dio.netty.jfr.enabled=false"

# archive_is_current: whether an archive was made of this Java and these jars.
archive_is_current() {
  [ -r "$archive.of" ] || return 1
  IFS= read -r made_of <"$archive.of" || return 1
  [ "$made_of" = "$archive_of" ] || return 1
  for jar in "$home"/lib/ssyncd-*.jar; do
    # An update in the same place; -nt is not POSIX, but every shell that is sh on Linux has it.
    # shellcheck disable=SC3013
    if [ "$jar" -nt "$archive.of" ]; then return 1; fi
  done
}

# This file exists from the start of an attempt to build the archives until one attempt has succeeded.
unfinished=$home/lib/cds/unfinished-${java_major:-unknown}

# archives_are_due: whether to build the archives now. A failed or killed attempt is repeated after an hour.
archives_are_due() {
  if [ -e "$unfinished" ]; then
    [ -n "$(find "$unfinished" -mmin +60 2>/dev/null)" ]
  else
    ! archive_is_current
  fi
}
