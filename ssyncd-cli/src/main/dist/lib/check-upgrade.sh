#!/bin/sh
# Checks the configuration of the running ssyncd.service with the release that contains this script, which need not be
# installed. The package and the Ansible role run it before they stop the daemon. It changes nothing.
# Exit code: 0 if this release would start, or if the unit runs no configuration file; otherwise 1.
set -eu

launcher=$(dirname "$(dirname "$(readlink -f "$0")")")/bin/ssyncd
pid=$(systemctl show --property=MainPID --value ssyncd.service 2>/dev/null) || pid=0
# Only its own main class knows the settings of a program with plug-ins.
grep -qsxzF io.ssyncd.daemon.Main "/proc/$pid/cmdline" || exit 0

# The check gets the daemon's arguments, directory and environment, because the file may refer to variables. It must
# neither notify systemd nor share a port or a file that the daemon's JVM options name. Debian always has perl-base.
status=0
output=$(perl -e '
  my ($launcher, $process) = @ARGV;
  sub words { open my $in, "<", "$process/$_[0]" or die "Cannot read $process/$_[0]: $!\n"; local $/; split /\0/, <$in> }
  my @arguments = words("cmdline");
  1 until shift(@arguments) eq "io.ssyncd.daemon.Main";
  %ENV = map { split /=/, $_, 2 } grep { /=/ } words("environ");
  delete @ENV{qw(NOTIFY_SOCKET JOURNAL_STREAM SSYNCD_JAVA_OPTS JAVA_TOOL_OPTIONS)};
  chdir "$process/cwd" or die "Cannot enter $process/cwd: $!\n";
  exec "/bin/sh", $launcher, "--check", @arguments or die "Cannot run $launcher: $!\n"' "$launcher" "/proc/$pid" 2>&1) || status=$?

# Pair mode has no configuration file, so --check is a usage error there.
case $status in 0 | 64) exit 0 ;; esac
cat >&2 <<END
$output
ssyncd: The new release would not start with this configuration. Nothing was changed, and the daemon keeps running.
Correct the configuration as described above and in the new CHANGELOG.md, and then upgrade again.
END
exit 1
