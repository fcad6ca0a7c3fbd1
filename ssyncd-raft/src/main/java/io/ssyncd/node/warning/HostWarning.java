package io.ssyncd.node.warning;

import java.util.List;

/** The warnings about the addresses, disk, permissions and hooks of this host. */
public enum HostWarning implements WarningType {
  ADDRESS_LOOPBACK(
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "A member has a loopback address",
      "Use the member's network address, or correct /etc/hosts.",
      "A member's address resolves to loopback, but the cluster spans several hosts. Debian maps a"
          + " host's own name to 127.0.1.1 in `/etc/hosts`. This warning appears only in the"
          + " daemon's log at startup and in the output of `ssyncd --check`.",
      "Put the host's non-loopback IP address in `cluster.members`, or correct `/etc/hosts`."),
  BOUND_TO_LOOPBACK(
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "This member listens on a loopback address",
      "Correct this host's name in /etc/hosts or cluster.members, then restart.",
      "This member cannot connect to a member on another host, because its own address is a"
          + " loopback address. The other hosts are not at fault.",
      "Put the host's non-loopback IP address in `cluster.members`, or correct `/etc/hosts`. Then"
          + " restart this daemon."),
  NOT_LISTENING(
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "This member does not listen on its address",
      "Correct this member's DNS record, or set cluster.listen.",
      "The host name on which this member should listen does not resolve yet, or now resolves to an"
          + " address that the member cannot bind. The member retries every second.",
      "Correct the DNS record or `/etc/hosts`. Alternatively, set `cluster.listen` to a local IP"
          + " address and restart."),
  ADDRESS_UNRESOLVED(
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "A member's host name does not resolve",
      "Use an IP address, or add the name to /etc/hosts.",
      "A host name in `cluster.members` does not resolve on this host. This warning appears only in"
          + " the daemon's log at startup and in the output of `ssyncd --check`.",
      "Use an IP address, or add the name to `/etc/hosts`."),
  ADDRESS_NOT_LOCAL(
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "This member's address is not configured on this host",
      "Check node, cluster.members, cluster.listen and this host's interfaces.",
      "No network interface has this member's address. The daemon exits with code 75. If the sysctl"
          + " `ip_nonlocal_bind` is on, the daemon keeps running instead, but the other members"
          + " cannot reach it. This warning appears only in the daemon's log at startup and in the"
          + " output of `ssyncd --check`.",
      "Check that the key `node` names the member that runs on this host, and that a network"
          + " interface has that member's address. Behind NAT or a proxy, set `cluster.listen`."),
  SECTION_NOT_ENABLED(
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "A configuration section is ignored because it lacks enabled = true",
      "Set enabled = true in that section, or enabled = false to keep it off.",
      "The configuration file has a section such as `nft` or `recent` without the key `enabled`."
          + " That key defaults to false, so the section has no effect. This warning appears only"
          + " in the daemon's log at startup and in the output of `ssyncdctl reload` and `ssyncd"
          + " --check`.",
      "Set `enabled = true`. An explicit `enabled = false` silences the warning."),
  FORWARDING_OFF(
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "IP forwarding is off",
      "Set the sysctl that the message names to 1, also in /etc/sysctl.d.",
      "An nftables farm has IPv4 or IPv6 DNAT rules, but IP forwarding is off for that address"
          + " family. This warning appears only in the daemon's log at startup and in the output of"
          + " `ssyncd --check`.",
      "Set the sysctl that the message names, and add it to `/etc/sysctl.d`. Ignore the warning if"
          + " no clients use that address family."),
  NOT_CHECKED(
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "A part of the setup could not be checked",
      "Run ssyncd --check as root, and check the resolver.",
      "ssyncd skipped a check of this host's setup, because a host name did not resolve within 2 s,"
          + " or the host's addresses or nftables rules could not be read. This warning appears"
          + " only in the daemon's log at startup and in the output of `ssyncd --check`.",
      "Run `ssyncd --check` as root, and check the resolver."),
  DISK_LOW(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The disk of the Raft log is almost full",
      "Free up some space on the disk of the data directory.",
      "The disk of the Raft log has less than twice `cluster.min-free` of free space. Below"
          + " `cluster.min-free`, the member hands over leadership and pauses its Raft log.",
      "Free up some disk space. The message names the directory, its free space and the minimum."),
  DISK_SLOW(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The disk of the Raft log is slow",
      "Check the disk of the data directory, and what else writes to it.",
      "Flushes to the disk of the Raft log keep taking 200 ms or more, or one flush has been"
          + " running for 2 s. Replication and failovers take longer, and a crash of the leader"
          + " loses more of the newest sessions. The warning ends within 15 s after the disk"
          + " recovers.",
      "The message names the directory, its device and the flush time. See [A disk is"
          + " slow](../operations/troubleshooting.md#a-disk-is-slow)."),
  DISK_FULL(
      Severity.CRITICAL,
      WarningPrivacy.PUBLIC,
      "The disk of the Raft log is full",
      "Free up space on the data directory's disk. The member then resumes.",
      "The Raft log is paused, because its disk has less than `cluster.min-free` of free space or"
          + " refused a write. The member neither votes nor stores changes, and works like one"
          + " without a quorum. `status` and `health` exit with code 2.",
      "Free up the amount of disk space that the message names. The member then resumes"
          + " automatically. See [The disk is"
          + " full](../operations/troubleshooting.md#the-disk-is-full)."),
  DATA_DIRECTORY_GONE(
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The data directory was removed or replaced",
      "Restart this daemon while the other members are in sync.",
      "The data directory of a running member was removed or replaced.",
      "Restart the daemon while a majority of the other members is in sync. The restarted daemon"
          + " then copies the replicated state from the other members."),
  RESTART_WOULD_FAIL(
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The daemon would not start again with its configuration",
      "Fix the file that the message names before you restart the daemon.",
      "The configuration file, a file that it includes, or a TLS or key file is invalid, missing or"
          + " unreadable, or a changed setting cannot work on this host. The daemon keeps its"
          + " settings, but would exit after a restart or reboot. Leadership and the VIP do not"
          + " move.",
      "Fix the error that the message names. The warning then clears without a reload."),
  CONTROL_OPEN(
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "The permissions of the control socket are too wide",
      "Set control.mode = \"0660\" and use groups: docs/guides/access.md",
      "`control.mode` lets every user on this host control the cluster with `ssyncdctl`, and even"
          + " delete its replicated records.",
      "Set `control.mode` to `0660`, and grant access through Unix groups: see [the guide to access"
          + " control](../guides/access.md)."),
  KEY_READABLE(
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The permissions of the TLS key are too wide",
      "Run chmod 600 on the private key file of cluster.tls.",
      "Every user on this host can read the private key of `cluster.tls`.",
      "Run `chmod 600` on the key."),
  OTHERS_CAN_CHANGE(
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "The permissions of a trusted file are too wide",
      "Run the command in the message. The daemon keeps running meanwhile.",
      "A user or group other than root and the daemon's user can change a file that the daemon runs"
          + " or trusts, or a directory above it. The files concerned are hook programs,"
          + " `poundctl`, `conntrack`, configuration files, certificates, and keepalived's track"
          + " file and notify FIFO. The daemon keeps working despite this warning, but refuses to"
          + " run any program that is world-writable. `ssyncd --check` also reports this.",
      "Run the command in the message. Keep keepalived's track file and notify FIFO in a directory"
          + " that only root can write, not in `/tmp`."),
  HOOK_FAILED(
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "A hook failed",
      "Fix the hook. As root, ssyncdctl status shows its output.",
      "A program in `hooks` returned an error, was killed by a signal, timed out or could not be"
          + " started. The warning lasts until the hook succeeds.",
      "The message names the hook and the cause. It includes the hook's output for users who may"
          + " [see secrets](../guides/access.md#output-of-programs)."),
  HOOK_SKIPPED(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Hook runs were skipped",
      "Make the hooks faster, or shorten hooks.timeout.",
      "ssyncd skipped the oldest queued calls of hook programs, because the queue had reached its"
          + " limit of 64 calls.",
      "Make the hooks faster, or shorten `hooks.timeout`.");

  @SuppressWarnings("ImmutableEnumChecker") // The record holds an unmodifiable list.
  private final Definition definition;

  HostWarning(
      Severity severity,
      WarningPrivacy privacy,
      String title,
      String advice,
      String meaning,
      String remedy) {
    definition =
        new Definition(
            WarningTopic.HOST, severity, privacy, title, advice, meaning, remedy, List.of());
  }

  @Override
  public Definition definition() {
    return definition;
  }
}
