package io.ssyncd.daemon.settings;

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
    add("node", "This node's name: one of cluster.members.");
    add(
        "data-dir",
        "Where the log and its snapshots are kept: some hundred MB. It is made, for the daemon's"
            + " user alone. Two daemons on one directory are refused.");
  }

  private static void control() {
    add(
        "control.socket",
        "Where ssyncdctl finds the daemon. The directory is made if it is missing.");
    add("control.mode", "Who may connect to it, as chmod has it. Who may can clear the cluster.");
    add(
        "control.group",
        "The group that socket and directory belong to; else the daemon's own. Its members may do"
            + " everything, but see keys that are passwords.");
    add("control.viewers", "A group that may only look, by a socket of its own beside that one.");
    add(
        "control.secrets",
        "A group that may do everything, see keys that are passwords, look for them and save them;"
            + " by a socket of its own.");
  }

  private static void legacy() {
    add(
        "control.legacy-socket",
        "Where the old tool is answered, such as /tmp/ssyncd_path, for its owner alone; off where"
            + " it is not there.");
    add(
        "legacy.listen",
        "Where backups of an old pair are told of sessions while one moves over, host:port; a port"
            + " of its own, plain text.");
    add("legacy.allow", "Addresses, or ranges of them, that may come there.");
  }

  private static void cluster() {
    add("cluster.name", "Members of a cluster of another name are refused.");
    add(
        "cluster.members.NAME.address",
        "Where this member's log listens, host:port. The members count when the cluster begins;"
            + " after that ssyncdctl member changes them, and these find it.");
    add("cluster.members.NAME.witness", "It votes only, without a Pound: the third of two.");
    add("cluster.election-timeout", "A leader that is silent for so long is replaced.");
    add("cluster.heartbeat", "How often it is heard at least; at most half of that.");
    add(
        "cluster.durability",
        "With fsync nothing counts before it is on the disk. os leaves the writing to the kernel:"
            + " faster, and survives everything but a loss of power.");
    add(
        "cluster.min-free",
        "With less space on the disk of data-dir this node hands leadership on and waits for room;"
            + " at twice of it status warns.");
    add(
        "cluster.allow",
        "Ranges of addresses that may connect beside the members' own, such as 10.0.0.0/24.");
    add(
        "cluster.key-file",
        "A key that members in plain text share, and prove to each other: else any user of a"
            + " member's host can speak as that member. 32 bytes or more, such as openssl rand -hex"
            + " 32 prints, the same on all, for the daemon's user alone. Read at the start. Members"
            + " with it do not talk to those without: a cluster that runs gets it member by member,"
            + " the leader last, and has no majority while the second of three starts.");
    add("cluster.digest-interval", "How often the members' tables are compared while they change.");
    add(
        "cluster.clock-limit",
        "If a member's clock differs from this one's by more, status warns.");
    add(
        "cluster.tls.enabled",
        "No is plain text: whoever can write to that network can forge sessions. Without a tls"
            + " section only members on loopback start.");
    add("cluster.tls.certificate", "This member's certificate, PEM; ssyncd tls makes it.");
    add("cluster.tls.key", "Its key, PEM, for the daemon's user alone.");
    add("cluster.tls.ca", "The authority that all members' certificates are of, PEM.");
  }

  private static void promotion() {
    add("promotion.write", "What a new leader writes before it collects, in this order.");
    add(
        "promotion.vip",
        "The addresses that traffic comes to: a node collects only while it has one of them.");
    add(
        "promotion.track-file",
        "keepalived adds the number in it to its priority: 100 ready, 50 degraded, 0 not ready.");
    add(
        "promotion.deadline",
        "After so long a leader that is not done is degraded, not waited for.");
    add("promotion.gate", "With strict a node that is not ready says -254: no address there.");
    add("promotion.notify-fifo", "Where keepalived says what becomes of its instances.");
    add("promotion.instances", "Those of its instances that count; all if there is no list.");
    add(
        "promotion.follow-vip",
        "Whether the node that the address comes to asks for leadership. Yes where vip or"
            + " notify-fifo is there, and no track-file.");
    add("promotion.hold-down", "How long an address has to stay before it takes leadership again.");
  }

  private static void files() {
    add(
        "files.plain-text",
        "Whether files may travel between hosts without cluster.tls: whoever reads that network has"
            + " your private keys then.");
    add(
        "files.sets.NAME.path",
        "A directory that all members of the set hold equally. Neither one of the system nor one"
            + " with files of ssyncd's own.");
    add("files.sets.NAME.members", "Who holds it; else all members but witnesses.");
    add(
        "files.sets.NAME.check",
        "A program that says by its exit code whether the files are good, or a list of it and its"
            + " arguments. It finds them at path, before they are there for others. Nothing goes"
            + " live that it refuses on any member.");
    add(
        "files.sets.NAME.reload",
        "A program that has the service read them anew: on one member after the other, the one with"
            + " the service address last.");
    add(
        "files.sets.NAME.collect",
        "auto or by-hand. With by-hand an edit stays on its host, and is reported, until ssyncdctl"
            + " files write.");
    add(
        "files.sets.NAME.only",
        "Names directly in path, with * and ?. If given, nothing else there is replicated or"
            + " changed.");
    add(
        "files.sets.NAME.exclude",
        "Names, or paths below path, that are left alone on each member, with * and ?; temporary"
            + " files of editors are anyway.");
    add("files.sets.NAME.settle", "Edits are taken once nothing has changed for so long.");
    add("files.sets.NAME.keep", "How many versions are kept, to compare with and go back to.");
  }

  private static void data() {
    add(
        "data.port",
        "Where other balancers pull datasets from this one, at the address of its log.");
    add("data.every", "How often the leader takes a generation of each set that has changed.");
    List<String> periods = List.of("seconds", "minutes", "hours", "days");
    for (String each : periods) {
      add("data.keep." + each, "The newest generation of each of so many " + each + " stays.");
    }
    add("data.away", "For so long a member that is away can come back by a difference.");
    add(
        "data.min-free",
        "With less of the pool free, 0 % to 99 %, old generations go, and then no new ones come.");
    add("data.limit", "What this member pulls at most, of all sets together; off for no limit.");
    add("data.streams", "How many datasets it pulls at once.");
    add(
        "data.sets.NAME.zfs",
        "A dataset that is live on the leader, with all below it; not the root of a pool.");
    add("data.sets.NAME.btrfs", "Or the path of a subvolume, without files of ssyncd's own.");
    add(
        "data.sets.NAME.copies",
        "Where copies and generations lie: a dataset of the same pool, or a directory of the same"
            + " mount. It is made if it is missing; sets may share it.");
    add(
        "data.sets.NAME.unreplicated",
        "Mount points and nested subvolumes that need no copy, relative to the set. Any other one"
            + " raises data-nested.");
  }

  private static void rest() {
    add("follower.cpu-percent", "What keeping sinks current may take of one core, in percent.");
    for (io.ssyncd.daemon.hooks.HookEvent event : io.ssyncd.daemon.hooks.HookEvent.values()) {
      add(
          "hooks." + event.word(),
          "A program that is run upon " + event.word() + ", or a list of it and its arguments.");
    }
    add("hooks.timeout", "A hook that takes longer is killed, with its children.");
    add(
        "metrics.listen",
        "Where Prometheus reads and browsers find the status page, host:port; off for nowhere.");
  }
}
