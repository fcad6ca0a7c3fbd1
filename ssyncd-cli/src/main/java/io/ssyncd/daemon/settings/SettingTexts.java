package io.ssyncd.daemon.settings;

import io.ssyncd.daemon.hooks.HookEvent;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * What each key of the configuration file is for, in the order of the manual page. A key that the
 * daemon asks for and that is missing here fails a test, and so does one here that nobody asks for.
 */
final class SettingTexts {
  private static final Map<String, String> TEXTS = new LinkedHashMap<>();

  static {
    top();
    control();
    legacy();
    cluster();
    RecordKinds.all().keySet().forEach(kind -> SettingsReference.texts(kind).forEach(TEXTS::put));
    promotion();
    files();
    data();
    rest();
  }

  private SettingTexts() {}

  static Map<String, String> all() {
    return Collections.unmodifiableMap(TEXTS);
  }

  private static void add(String path, String text) {
    TEXTS.put(path, text);
  }

  private static void top() {
    add("node", "This member's name. It must be one of the names in cluster.members.");
    add(
        "data-dir",
        "The directory for the Raft log and its snapshots, which need a few hundred MB. The daemon"
            + " creates it, accessible only to its own user. Two daemons cannot share one"
            + " directory.");
  }

  private static void control() {
    add(
        "control.socket",
        "The Unix socket that ssyncdctl connects to. The daemon creates its directory if"
            + " necessary.");
    add(
        "control.mode",
        "The permissions of the control socket. Every user who can connect can control the cluster"
            + " and delete the replicated sticky sessions.");
    add(
        "control.group",
        "The group that owns the control socket and its directory. Users in this group can run"
            + " every command. These users cannot see secret session keys, such as those of Pound's"
            + " BASIC sessions, which contain passwords.");
    add(
        "control.viewers",
        "A group whose users can run only read-only commands. The daemon creates a separate socket"
            + " for this group next to control.socket.");
    add(
        "control.secrets",
        "A group that can run every command, and can also see, search for and save the keys of"
            + " sticky sessions that may contain passwords, such as Pound's BASIC sessions. The"
            + " daemon creates a separate socket for this group next to control.socket.");
  }

  private static void legacy() {
    add(
        "control.legacy-socket",
        "The Unix socket on which the daemon accepts commands from the legacy tool (the ssyncdctl"
            + " of the older C++ ssyncd), usually /tmp/ssyncd_path. Only the socket's owner can"
            + " connect. If this key is not set, the legacy tool cannot control the daemon.");
    add(
        "legacy.listen",
        "The address on which the leader sends sessions, unencrypted, to standby balancers that"
            + " still run the older C++ ssyncd during a migration. The port must differ from the"
            + " Raft port. Required if the section legacy is present.");
    add(
        "legacy.allow",
        "The IP addresses or CIDR ranges that may connect to legacy.listen. Required if the section"
            + " legacy is present.");
  }

  private static void cluster() {
    add(
        "cluster.name",
        "The cluster's name. Connections from members with a different cluster name are refused.");
    add(
        "cluster.members.NAME.address",
        "The address on which the member NAME listens for Raft traffic. cluster.members defines the"
            + " membership only when the cluster first starts. After that, use ssyncdctl member to"
            + " add or remove members; editing the list does not change the membership.");
    add(
        "cluster.members.NAME.witness",
        "Whether the member NAME is a witness, which votes but never serves traffic. A witness lets"
            + " a cluster with two balancers keep its quorum when one fails.");
    add(
        "cluster.election-timeout",
        "Followers elect a new leader after this long without contact from the current leader.");
    add(
        "cluster.heartbeat",
        "The interval between the leader's heartbeats. It must be at most half of"
            + " cluster.election-timeout.");
    add(
        "cluster.durability",
        "Controls when a member acknowledges a log entry. With fsync, the member waits until the"
            + " entry is on disk. With the value os, the member does not wait for the disk. That"
            + " mode is faster, but a power failure or kernel crash can lose the latest entries.");
    add(
        "cluster.min-free",
        "The minimum free space on the file system of data-dir. With less free space, the member"
            + " gives up leadership and stops replicating until space is freed. If less than twice"
            + " this amount is free, ssyncdctl status shows a warning.");
    add(
        "cluster.allow",
        "CIDR ranges, such as 10.0.0.0/24, that may connect to the Raft port in addition to the"
            + " members' own addresses.");
    add(
        "cluster.key-file",
        "A shared key that authenticates members when TLS is disabled. Without this key, any local"
            + " user on a member's host can impersonate that member. The file must have at least 32"
            + " bytes (openssl rand -hex 32), be identical on all members, and be readable only by"
            + " the daemon's user. Members with a key cannot communicate with members without one."
            + " To add a key to a running cluster, restart the members one at a time, the leader"
            + " last. A cluster of three has no quorum while the second member restarts, because"
            + " the other two cannot communicate: one already has the key, and one does not.");
    add(
        "cluster.digest-interval",
        "How often the members compare digests of their replicated state while it is changing.");
    add(
        "cluster.clock-limit",
        "ssyncdctl status shows a warning if another member's clock differs from this host's clock"
            + " by more than this.");
    add(
        "cluster.tls.enabled",
        "Whether members use TLS. Without TLS, anyone with access to the network path can read or"
            + " forge sessions. The section cluster.tls may be omitted only if all members use"
            + " loopback addresses.");
    add(
        "cluster.tls.certificate",
        "This member's certificate in PEM format, as created by ssyncd tls init. Required with"
            + " TLS.");
    add(
        "cluster.tls.key",
        "This member's private key in PEM format. Only the daemon's user should be able to read it."
            + " Required with TLS.");
    add(
        "cluster.tls.ca",
        "The certificate, in PEM format, of the CA that signed all members' certificates. Required"
            + " with TLS.");
  }

  private static void promotion() {
    add(
        "promotion.write",
        "The kinds of sticky sessions (http for Pound, recent for xt_recent, nft for nftables) that"
            + " a new leader restores from the replicated state before it starts to replicate its"
            + " own changes. The leader restores these kinds in the listed order.");
    add(
        "promotion.vip",
        "The VIPs that receive client traffic. If this is set, the leader replicates its local"
            + " session changes only while it holds one of these VIPs.");
    add(
        "promotion.track-file",
        "The file in which ssyncd reports how ready this member is to take over the VIP, as a"
            + " number: 100 for ready, 50 for degraded and 0 for not ready. keepalived adds that"
            + " number to its VRRP priority.");
    add(
        "promotion.deadline",
        "How long a new leader may take to write all replicated sessions to Pound and the kernel."
            + " After this time, the leader reports itself as degraded and serves clients with the"
            + " sessions that it has written so far.");
    add(
        "promotion.gate",
        "Selects the number that ssyncd writes to keepalived's track file while this member is not"
            + " ready to take over the VIP. With the value priority, ssyncd writes 0, so the member"
            + " can still get the VIP if no other member has a higher VRRP priority. With the value"
            + " strict, ssyncd writes -254, which puts keepalived into the FAULT state and keeps"
            + " the VIP away.");
    add(
        "promotion.notify-fifo",
        "The FIFO to which keepalived writes the state changes of its VRRP instances. ssyncd reads"
            + " it to learn whether this host holds the VIP.");
    add(
        "promotion.instances",
        "The VRRP instances whose state changes ssyncd reads from promotion.notify-fifo. Other"
            + " instances are ignored.");
    add(
        "promotion.follow-vip",
        "Whether a member requests leadership when it gets the VIP. The default is true if"
            + " promotion.vip or promotion.notify-fifo is set and promotion.track-file is not."
            + " Otherwise the default is false.");
    add(
        "promotion.hold-down",
        "After the VIP has flapped between hosts, leadership moves to the VIP holder only when the"
            + " VIP has stayed on that host for this long.");
  }

  private static void files() {
    add(
        "files.plain-text",
        "Whether to allow file sets to be replicated between hosts without TLS. Anyone who can"
            + " capture that traffic can then read the files, including private keys.");
    add(
        "files.sets.NAME.path",
        "The directory to keep identical on the file set's members. It must not be a system"
            + " directory such as /etc, and must not contain ssyncd's own files.");
    add("files.sets.NAME.members", "The members that keep a copy of this file set's directory.");
    add(
        "files.sets.NAME.check",
        "A program that validates a new version of the file set and exits with 0 to accept it. The"
            + " program sees the new files at the file set's path, while other processes still see"
            + " the old ones. ssyncd installs the new files only if no member's check program"
            + " rejects them.");
    add(
        "files.sets.NAME.reload",
        "A program that makes the service that uses these files, such as a proxy, load them after"
            + " they have changed. It runs on one member at a time, and on the VIP holder last.");
    add(
        "files.sets.NAME.collect",
        "How local edits to the file set are published to the other members. With auto, ssyncd"
            + " publishes them automatically. With by-hand, ssyncd reports the edits, and you"
            + " publish them with ssyncdctl files write.");
    add(
        "files.sets.NAME.only",
        "Limits replication to the files and directories that match these patterns. The patterns"
            + " apply to names directly inside the file set's path; * and ? are wildcards. If this"
            + " is set, ssyncd neither replicates nor changes anything else in the directory.");
    add(
        "files.sets.NAME.exclude",
        "Patterns for names or relative paths that are not replicated; * and ? are wildcards."
            + " Editors' temporary files are always excluded.");
    add(
        "files.sets.NAME.settle",
        "ssyncd publishes local edits to the other members after the file set's directory has been"
            + " unchanged for this long.");
    add(
        "files.sets.NAME.keep",
        "The number of published versions of the file set to keep for comparison and rollback.");
  }

  private static void data() {
    add(
        "data.port",
        "The TCP port on which this member serves datasets to the other balancers. The daemon"
            + " listens on the same IP address as for Raft traffic.");
    add(
        "data.every",
        "How often the leader takes a snapshot (called a generation) of each ZFS or btrfs dataset"
            + " that has changed.");
    List<String> periods = List.of("seconds", "minutes", "hours", "days");
    for (String each : periods) {
      add(
          "data.keep." + each,
          "The number of "
              + each
              + " for which ssyncd retains one snapshot of a dataset per "
              + each.substring(0, each.length() - 1)
              + ". For example, the value 3 keeps the newest snapshot from each"
              + " of the last 3 "
              + each
              + " in which a snapshot was taken.");
    }
    add(
        "data.away",
        "How long a member can be unreachable and still update its dataset replicas by an"
            + " incremental transfer instead of a full one.");
    add(
        "data.min-free",
        "The minimum free space in the ZFS pool or btrfs file system that holds a dataset. With"
            + " less free space, ssyncd first deletes old generations (snapshots) and then stops"
            + " creating new ones.");
    add(
        "data.limit",
        "The bandwidth limit for the dataset snapshots that this member downloads, summed over all"
            + " datasets.");
    add("data.streams", "The number of datasets that this member pulls in parallel.");
    add(
        "data.sets.NAME.zfs",
        "The ZFS dataset to replicate, including its children. Applications use this dataset on the"
            + " leader. It must not be the root of a pool. Set either zfs or btrfs.");
    add(
        "data.sets.NAME.btrfs",
        "The btrfs subvolume to replicate. It must not contain ssyncd's own files. Set either zfs"
            + " or btrfs.");
    add(
        "data.sets.NAME.copies",
        "Where ssyncd stores this dataset's replica and snapshots: a ZFS dataset in the same pool,"
            + " or a directory on the same btrfs mount. ssyncd creates it if necessary. Several"
            + " datasets can share this location.");
    add(
        "data.sets.NAME.unreplicated",
        "Mount points and nested subvolumes, relative to the dataset, that are intentionally not"
            + " replicated. An unlisted mount point or nested subvolume raises the warning"
            + " data-nested.");
  }

  private static void rest() {
    add(
        "follower.cpu-percent",
        "The CPU limit for standby sync (a follower's continuous writes to Pound and the kernel),"
            + " in percent of one core.");
    for (HookEvent event : HookEvent.values()) {
      add("hooks." + event.word(), "Runs " + occasion(event) + ".");
    }
    add(
        "hooks.timeout",
        "A hook that runs longer than this is killed, together with its child processes.");
    add(
        "metrics.listen",
        "The address on which to serve Prometheus metrics and the status page. The value off"
            + " disables both.");
  }

  private static String occasion(HookEvent event) {
    return switch (event) {
      case FOLLOWER -> "when this member becomes a follower, including at startup";
      case ELECTED -> "when this member is elected leader";
      case CAUGHT_UP ->
          "when this member, as the new leader, has applied all committed log entries";
      case WRITING ->
          "when this member, as the new leader, starts to write the replicated sessions to Pound"
              + " and the kernel";
      case VERIFIED ->
          "when this member, as the new leader, has finished writing the replicated sessions to"
              + " Pound and the kernel";
      case INGESTING ->
          "when this member, as the new leader, starts to replicate its local changes";
      case DRAINING -> "when this member stops being the leader";
      case QUORUM_LOST -> "when this member loses contact with the quorum";
      case QUORUM_BACK -> "when this member first reaches a quorum, and whenever it regains one";
      case ANY ->
          "whenever this member changes its role or enters the next step of becoming leader, or"
              + " gains or loses the quorum";
      case DATA_LIVE ->
          "when a dataset becomes writable on this member as the new leader, so that the services"
              + " that write to it can start";
    };
  }
}
