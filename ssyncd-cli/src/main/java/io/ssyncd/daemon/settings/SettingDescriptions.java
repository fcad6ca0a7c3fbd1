package io.ssyncd.daemon.settings;

import io.ssyncd.daemon.hooks.HookEvent;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The help text of each configuration key, in the order of the manual page. A test fails if the
 * daemon reads a key that is missing here, or if a key listed here is never read.
 */
final class SettingDescriptions {
  private static final Map<String, String> TEXTS = new LinkedHashMap<>();

  static {
    describeTopLevelKeys();
    describeControlSocketKeys();
    describeLegacyKeys();
    describeClusterKeys();
    RecordKinds.readersByKind()
        .keySet()
        .forEach(kind -> SettingsDocumentation.descriptionsByConfigKey(kind).forEach(TEXTS::put));
    describePromotionKeys();
    describeProbeKeys();
    describeFileSetKeys();
    describeDatasetKeys();
    describeDirectoryKeys();
    describeMiscellaneousKeys();
  }

  private SettingDescriptions() {}

  static Map<String, String> descriptionsByConfigKey() {
    return Collections.unmodifiableMap(TEXTS);
  }

  private static void describeKey(String path, String text) {
    TEXTS.put(path, text);
  }

  private static void describeTopLevelKeys() {
    describeKey("node", "Sets this member's name. It must be one of the names in cluster.members.");
    describeKey(
        "data-dir",
        "Sets the directory for the Raft log and its snapshots, which need a few hundred MB. The"
            + " daemon creates the directory, and only the daemon's user can access it. Two daemons"
            + " cannot share one directory.");
  }

  private static void describeControlSocketKeys() {
    describeKey(
        "control.socket",
        "Sets the Unix socket that ssyncdctl connects to. The daemon creates the socket's directory"
            + " if necessary.");
    describeKey(
        "control.mode",
        "Sets the permissions of the control socket. Every user who can connect can control the"
            + " cluster and delete the replicated sticky sessions.");
    describeKey(
        "control.group",
        "Names the group that owns the control socket and its directory. Users in this group can"
            + " run every command. Membership of this group does not let them see secret session"
            + " keys, such as those of Pound's BASIC sessions, which contain passwords.");
    describeKey(
        "control.viewers",
        "Names a group whose users can run only read-only commands. The daemon creates a separate"
            + " socket for this group next to control.socket.");
    describeKey(
        "control.secrets",
        "Names a group whose users can run every command and can also see, search for and save"
            + " secret session keys. A session key is secret if it may contain a password, as in"
            + " Pound's BASIC sessions. The daemon creates a separate socket for this group next to"
            + " control.socket.");
  }

  private static void describeLegacyKeys() {
    describeKey(
        "control.legacy-socket",
        "Sets the Unix socket on which the daemon accepts commands from the legacy tool (the"
            + " ssyncdctl of the older C++ ssyncd), usually /tmp/ssyncd_path. Only the socket's"
            + " owner can connect. If this key is not set, the ssyncdctl of the C++ ssyncd cannot"
            + " control this daemon.");
    describeKey(
        "legacy.listen",
        "Sets the address on which the leader sends sessions, unencrypted, to standby balancers"
            + " that still run the older C++ ssyncd during a migration. The port must differ from"
            + " the Raft port. Required if the section legacy is present.");
    describeKey(
        "legacy.allow",
        "Lists the IP addresses or CIDR ranges that may connect to legacy.listen. Required if the"
            + " section legacy is present.");
  }

  private static void describeClusterKeys() {
    describeKey(
        "cluster.name",
        "Sets the cluster's name. Connections from members with a different cluster name are"
            + " refused.");
    describeKey(
        "cluster.members.NAME.address",
        "Sets the address on which the member NAME listens for Raft traffic. The section"
            + " cluster.members defines the membership only when the cluster first starts. Once the"
            + " cluster has started, editing that section does not change the membership. Use the"
            + " command ssyncdctl member to add or remove members.");
    describeKey(
        "cluster.members.NAME.witness",
        "Chooses whether the member NAME is a witness, which votes but never serves traffic. A"
            + " witness lets a cluster with two balancers keep its quorum when one fails.");
    describeKey(
        "cluster.timers",
        "Chooses how quickly a failed leader is replaced. The value short sets"
            + " cluster.election-timeout to 150 ms and cluster.heartbeat to 30 ms; leave those two"
            + " keys unset. With short timers, a leader that pauses for 150 ms can lose its"
            + " leadership.");
    describeKey(
        "cluster.election-timeout",
        "Sets how long followers wait without contact from the leader before they elect a new"
            + " leader.");
    describeKey(
        "cluster.heartbeat",
        "Sets the interval between the leader's heartbeats. It must be at most half of"
            + " cluster.election-timeout.");
    describeKey(
        "cluster.durability",
        "Controls when a member acknowledges a log entry. With the value fsync, the member waits"
            + " until the entry is on disk. With the value os, the member does not wait for the"
            + " disk. The value os is faster than fsync, but a power failure or kernel crash can"
            + " lose the latest entries.");
    describeKey(
        "cluster.min-free",
        "Sets the minimum free space on the file system of data-dir. If less space is free, the"
            + " member gives up leadership and stops replicating until space is freed. If less than"
            + " twice this amount is free, ssyncdctl status shows a warning, and the member fetches"
            + " no contents of file sets.");
    describeKey(
        "cluster.listen",
        "Sets the local HOST:PORT, such as 0.0.0.0:7777, on which this member accepts connections"
            + " from other members. Set it if this member's address in cluster.members belongs to a"
            + " NAT gateway or a proxy. By default, the member listens on that address.");
    describeKey(
        "cluster.allow",
        "Lists CIDR ranges, such as 10.0.0.0/24, that may connect to the Raft port in addition to"
            + " the members' own addresses. They also apply to data.port. Allow all addresses"
            + " (0.0.0.0/0 and ::/0) only with TLS.");
    describeKey(
        "cluster.key-file",
        "Names the file with the shared key that authenticates members when TLS is disabled."
            + " Without this key, any local user on a member's host can impersonate that member."
            + " The file must have at least 32 bytes (openssl rand -hex 32), be identical on all"
            + " members, and be readable only by the daemon's user. A member that has a shared key"
            + " cannot communicate with a member that has none. To add a key to a running cluster,"
            + " restart the members one at a time, the leader last. During this procedure, a"
            + " cluster of three loses its quorum while the second member restarts. The two running"
            + " members cannot communicate then, because only one of them has the key.");
    describeKey(
        "cluster.digest-interval",
        "Sets how often the members compare digests of their replicated state to detect"
            + " differences. The comparison runs while the state is changing.");
    describeKey(
        "cluster.commit-interval",
        "Sets how long a busy leader collects changes before it commits them together. A longer"
            + " interval uses less CPU time, but a crash of the leader also loses the sessions"
            + " created during the last interval. A change after a quiet period is committed at"
            + " once, and so is a backlog of 4,096 changes in one farm.");
    describeKey(
        "cluster.clock-limit",
        "Sets the largest tolerated difference between this host's clock and another member's"
            + " clock. If the difference is larger, ssyncdctl status shows a warning.");
    describeKey(
        "cluster.tls.enabled",
        "Chooses whether members use TLS. Without TLS, anyone with access to the network path can"
            + " read or forge sessions. The section cluster.tls may be omitted only if all members"
            + " use loopback addresses.");
    describeKey(
        "cluster.tls.certificate",
        "Names the file with this member's certificate in PEM format, as created by ssyncd tls"
            + " init. Required with TLS.");
    describeKey(
        "cluster.tls.key",
        "Names the file with this member's private key in PEM format. Only the daemon's user should"
            + " be able to read it. Required with TLS.");
    describeKey(
        "cluster.tls.ca",
        "Names the file with the certificate, in PEM format, of the CA that signed all members'"
            + " certificates. Required with TLS.");
  }

  private static void describePromotionKeys() {
    describeKey(
        "promotion.write",
        "Lists the kinds of replicated sessions that a new leader writes to its proxies or kernel:"
            + " http (Pound), recent (xt_recent), nft (nftables) and haproxy. The leader writes"
            + " them in the listed order, before it starts to replicate its own changes.");
    describeKey(
        "promotion.vip",
        "Lists the VIPs that receive client traffic. If this is set, the leader replicates its"
            + " local session changes only while it holds one of these VIPs.");
    describeKey(
        "promotion.track-file",
        "Sets the path of keepalived's track file. ssyncd writes a number to this file, and"
            + " keepalived adds it to its VRRP priority. The number ranges from 100, for a leader"
            + " that has restored all sessions, to -254, which puts keepalived into the FAULT"
            + " state. The keepalived guide lists all values.");
    describeKey(
        "promotion.deadline",
        "Sets how long a new leader may take to write all replicated sessions to the proxy and the"
            + " kernel. After this time, the leader reports itself as degraded and serves clients"
            + " with the sessions that it has written so far.");
    describeKey(
        "promotion.gate",
        "Selects the number that ssyncd writes to keepalived's track file while this member is not"
            + " ready to take over the VIP. With the value priority, ssyncd writes 0, -25 or -50,"
            + " so the member can still get the VIP if no other member has a higher VRRP priority."
            + " With the value strict, ssyncd writes -254, which puts keepalived into the FAULT"
            + " state and keeps the VIP away.");
    describeKey(
        "promotion.notify-fifo",
        "Names the FIFO to which keepalived writes the state changes of its VRRP instances. ssyncd"
            + " reads it to learn whether this host holds the VIP.");
    describeKey(
        "promotion.instances",
        "Lists the VRRP instances whose state changes ssyncd reads from promotion.notify-fifo."
            + " Other instances are ignored.");
    describeKey(
        "promotion.check-keepalived",
        "Chooses whether ssyncd checks the configuration that keepalived has loaded. If false,"
            + " ssyncd sends keepalived no signal. It still checks that VRRP advertisements arrive,"
            + " except in active-active mode.");
    describeKey(
        "promotion.follow-vip",
        "Chooses whether a member requests leadership when it gets the VIP. The default is true if"
            + " promotion.vip or promotion.notify-fifo is set and promotion.track-file is not."
            + " Otherwise the default is false.");
    describeKey(
        "promotion.hold-down",
        "Sets how long a VIP that has flapped between hosts must stay on one host before Raft"
            + " leadership moves to that host.");
  }

  private static void describeProbeKeys() {
    describeKey(
        "promotion.probes.NAME.type",
        "Selects what the probe sends: a TCP connection, or an HTTP or HTTPS request. Every 2 s,"
            + " each balancer is probed from another member, and a balancer that fails where"
            + " another passes is not ready. Configure the same probes on all members.");
    describeKey(
        "promotion.probes.NAME.port", "Sets the port that clients use. A tcp probe requires it.");
    describeKey(
        "promotion.probes.NAME.host",
        "Sets the name in the Host header and in SNI. ssyncd never resolves this name.");
    describeKey("promotion.probes.NAME.path", "Sets the path and query of the GET request.");
    describeKey(
        "promotion.probes.NAME.status",
        "Lists the statuses with which the probe passes. A redirect is never followed.");
    describeKey("promotion.probes.NAME.vip", "Selects the VIP at which clients use this service.");
    describeKey(
        "promotion.probes.NAME.timeout",
        "Limits the time for the connection and the response's header together.");
    describeKey(
        "promotion.probes.NAME.standbys",
        "Chooses whether standbys are probed. Set it to false for a service that runs only on the"
            + " serving balancer.");
    describeKey(
        "promotion.probes.NAME.proxy-protocol",
        "Selects the PROXY header that the probe sends first, for a listener with accept-proxy.");
    describeKey(
        "promotion.probe-addresses.NAME",
        "Sets the address at which the member NAME is probed. Use it if the member's Raft address"
            + " is not on the clients' network. List one address for each IP version of the VIPs.");
  }

  private static void describeFileSetKeys() {
    describeKey(
        "files.plain-text",
        "Chooses whether to allow file sets to be replicated between hosts without TLS. Anyone who"
            + " can capture that traffic can then read the files, including private keys.");
    describeKey(
        "files.sets.NAME.path",
        "Sets the directory that ssyncd keeps identical on all members that hold this file set. It"
            + " must not be a system directory such as /etc, and must not contain ssyncd's own"
            + " files.");
    describeKey(
        "files.sets.NAME.members",
        "Lists the members that keep a copy of this file set's directory.");
    describeKey(
        "files.sets.NAME.check",
        "Names a program that validates a new version of the file set and exits with 0 to accept"
            + " it. The program runs in its own mount namespace, so it sees the new files at the"
            + " file set's path while other processes still see the old ones. ssyncd installs the"
            + " new files only if no member's check program rejects them.");
    describeKey(
        "files.sets.NAME.reload",
        "Names a program that ssyncd runs after the files have changed, to make a service such as a"
            + " proxy reload them. The program runs on one member at a time, and on the VIP holder"
            + " last.");
    describeKey(
        "files.sets.NAME.collect",
        "Chooses how local edits to the file set are published to the other members. With the value"
            + " auto, ssyncd publishes the edits automatically. With the value by-hand, ssyncd"
            + " reports the edits, and you publish them with ssyncdctl files write.");
    describeKey(
        "files.sets.NAME.only",
        "Limits replication to the files and directories that match these patterns. The patterns"
            + " apply to names directly inside the file set's path; * and ? are wildcards. If this"
            + " is set, ssyncd neither replicates nor changes anything else in the directory. Write"
            + " ? to match a space. A pattern that matches nothing raises no warning. The list must"
            + " be the same on all members.");
    describeKey(
        "files.sets.NAME.exclude",
        "Lists patterns for file names or relative paths that are not replicated; * and ? are"
            + " wildcards. A directory is excluded with all its contents. Editors' temporary files"
            + " are always excluded. The list must be the same on all members.");
    describeKey(
        "files.sets.NAME.settle",
        "Sets how long the file set's directory must stay unchanged before ssyncd publishes local"
            + " edits to the other members.");
    describeKey(
        "files.sets.NAME.keep",
        "Sets the number of published versions of the file set to keep for comparison and rollback."
            + " ssyncd also keeps this many directories of conflict copies after ssyncdctl files"
            + " dismiss.");
  }

  private static void describeDatasetKeys() {
    describeKey(
        "data.port",
        "Sets the TCP port on which this member serves datasets and shared directories to"
            + " the other members. The daemon listens on the same IP address as for Raft traffic.");
    describeKey(
        "data.every",
        "Sets how often the leader takes a snapshot of each ZFS or btrfs dataset that has changed."
            + " Command output calls such a snapshot a generation.");
    List<String> periods = List.of("seconds", "minutes", "hours", "days");
    for (String each : periods) {
      describeKey(
          "data.keep." + each,
          "Sets the number of "
              + each
              + " of history in which ssyncd keeps one dataset snapshot per "
              + each.substring(0, each.length() - 1)
              + ". For example, the value 3 keeps the newest snapshot from each"
              + " of the last 3 "
              + each
              + " in which a snapshot was taken.");
    }
    describeKey(
        "data.away",
        "Sets how long a member can be unreachable and still update its dataset replicas by an"
            + " incremental transfer instead of a full one.");
    describeKey(
        "data.min-free",
        "Sets the minimum free space in the ZFS pool or btrfs file system that holds a dataset. If"
            + " less space is free, ssyncd first deletes old dataset snapshots and then stops"
            + " creating new ones.");
    describeKey(
        "data.limit",
        "Sets the bandwidth limit for the dataset snapshots that this member downloads, summed over"
            + " all datasets. While a new leader takes over, the limit applies to each dataset"
            + " separately.");
    describeKey(
        "data.streams",
        "Sets the number of datasets that this member downloads from other members in parallel.");
    describeKey(
        "data.sets.NAME.zfs",
        "Names the ZFS dataset to replicate, including its children. Applications use this dataset"
            + " on the leader. It must not be the root of a pool. Each dataset needs either the key"
            + " zfs or the key btrfs.");
    describeKey(
        "data.sets.NAME.btrfs",
        "Names the btrfs subvolume to replicate. It must not contain ssyncd's own files. Each"
            + " dataset needs either the key zfs or the key btrfs.");
    describeKey(
        "data.sets.NAME.copies",
        "Sets where ssyncd stores this dataset's replica and snapshots: a ZFS dataset in the same"
            + " pool, or a directory on the same btrfs mount. ssyncd creates it if necessary."
            + " Several datasets can share this location.");
    describeKey(
        "data.sets.NAME.unreplicated",
        "Lists the mount points and nested subvolumes inside the dataset that you do not need"
            + " replicated. Give each path relative to the dataset. An unlisted mount point or"
            + " nested subvolume raises the warning data-nested.");
  }

  private static void describeDirectoryKeys() {
    describeKey(
        "directories.sets.NAME.path",
        "Names the shared directory, which must exist. It must not be a system directory, contain"
            + " ssyncd's own files, or overlap with another replicated directory. ssyncd keeps its"
            + " own files in the subdirectory .ssyncd. The path may differ between members, and its"
            + " own owner, mode and ACLs are not replicated.");
    describeKey(
        "directories.sets.NAME.members",
        "Lists the members that hold the directory. A witness holds it only if it is listed"
            + " here.");
    describeKey(
        "directories.sets.NAME.receive-only",
        "Lists the directory's members that never publish their local changes, such as a"
            + " backup host.");
    describeKey(
        "directories.sets.NAME.exclude",
        "Lists patterns for file names or relative paths that are not replicated; * and ? are"
            + " wildcards. A pattern with a slash, such as /tmp or a/b, matches from the top of the"
            + " directory. No name is excluded by default.");
    describeKey(
        "directories.sets.NAME.settle",
        "Sets how long a closed file must stay unchanged before ssyncd publishes it.");
    describeKey(
        "directories.sets.NAME.big-file",
        "Sets the size from which a file waits for big-settle instead of settle.");
    describeKey(
        "directories.sets.NAME.big-settle",
        "Sets how long a big file must stay unchanged before ssyncd publishes it.");
    describeKey(
        "directories.sets.NAME.copy-open-after",
        "Sets how long a file may stay open or keep changing, as a log does, before ssyncd"
            + " publishes it anyway. The other members may then receive a partly written file.");
    describeKey(
        "directories.sets.NAME.rescan",
        "Sets the interval of full scans, which find the changes that inotify did not"
            + " report.");
    describeKey(
        "directories.sets.NAME.trash",
        "Sets how long a member keeps the files that other members deleted or replaced."
            + " They are dropped earlier if current files need the space. The losers of"
            + " conflicts never expire.");
    describeKey(
        "directories.sets.NAME.max-delete",
        "Sets the share of the files that a member may delete within an hour. Beyond this"
            + " share and 100 files, or if the directory is emptied, the member holds its"
            + " deletions until you run ssyncdctl directories confirm or restore. Files that"
            + " were created and deleted within ten minutes do not count towards the share. The"
            + " value 100 % disables both checks.");
    describeKey(
        "directories.sets.NAME.max-delete-exempt",
        "Lists patterns, written as in exclude, for replicated paths that max-delete does"
            + " not count, such as /cache. Emptying the whole directory is still held. The list"
            + " may differ between members.");
    describeKey(
        "directories.sets.NAME.min-free",
        "Sets the minimum free space in the directory's file system. To keep it free, the"
            + " member drops files from its trash. If that would not suffice, it keeps the trash"
            + " and pauses fetching. The trash also gives way to keep this share of the inodes"
            + " free, and at least 1%.");
    describeKey(
        "directories.sets.NAME.max-lag",
        "Sets how long a change may wait to be scanned, published or fetched before"
            + " ssyncdctl status exits with 1. Open and settling files do not count.");
  }

  private static void describeMiscellaneousKeys() {
    describeKey(
        "follower.cpu-percent",
        "Sets the CPU limit for standby sync (a follower's continuous writes to the proxy and the"
            + " kernel), in percent of one core. The limit covers writes to HAProxy only if you set"
            + " this key, even to 10.");
    for (HookEvent event : HookEvent.values()) {
      describeKey("hooks." + event.configKey(), "Runs " + describeWhenHookRuns(event) + ".");
    }
    describeKey(
        "hooks.timeout",
        "Sets how long a hook may run before ssyncd kills it and its child processes.");
    describeKey(
        "metrics.listen",
        "Sets the address on which to serve Prometheus metrics, the status page and /ready. The"
            + " value off disables them.");
  }

  private static String describeWhenHookRuns(HookEvent event) {
    return switch (event) {
      case FOLLOWER -> "when this member becomes a follower, including at startup";
      case ELECTED -> "when this member is elected leader";
      case CAUGHT_UP ->
          "when this member, as the new leader, has applied all committed log entries";
      case WRITING ->
          "when this member, as the new leader, starts to write the replicated sessions to"
              + " the proxies and the kernel";
      case VERIFIED ->
          "when this member, as the new leader, has finished writing the replicated sessions to"
              + " the proxies and the kernel";
      case INGESTING ->
          "when this member, as the new leader, starts to replicate the session changes from its"
              + " own proxy and kernel";
      case DRAINING ->
          "when this member stops being the Raft leader, including when its daemon is stopped";
      case QUORUM_LOST ->
          "when this member has had no quorum for four election timeouts, and for at least 2 s";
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
