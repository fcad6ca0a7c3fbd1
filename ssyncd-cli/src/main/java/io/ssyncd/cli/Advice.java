package io.ssyncd.cli;

import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What to do about a warning, in one line below it. The warning's own text says what is wrong;
 * docs/warnings.md says more of both.
 */
public final class Advice {
  private static final String ANY = "the text says what; docs/warnings.md has more";

  private static final Map<String, String> BY_CODE =
      Map.ofEntries(
          Map.entry("two-nodes", "on a third host: ssyncdctl member add NAME HOST:PORT --witness"),
          Map.entry("plain-text", "keep members on a network of their own, or make certificates"),
          Map.entry("control-open", "control.mode = \"0660\", and groups: docs/access.md"),
          Map.entry("key-readable", "chmod 600 the key of cluster.tls"),
          Map.entry("no-key", "give both the same --key-file"),
          Map.entry("all-addresses", "-a or --bind; by itself once the backup has come"),
          Map.entry("no-quorum", "bring members back; meanwhile ssyncdctl write all --last-known"),
          Map.entry("not-a-member", "ssyncdctl member add on a member, or stop this daemon"),
          Map.entry("members-differ", "bring the configuration file up to date"),
          Map.entry("member-unreachable", "look at that host: is ssyncd running, is the network?"),
          Map.entry("lag", "look at that host's disk and load"),
          Map.entry(
              "digest-differs", "ssyncdctl diff A B names the records; start the odd one empty"),
          Map.entry("restore-unfinished", "wait, restore again, or ssyncdctl snapshot abandon"),
          Map.entry("clock-offset", "set that host's clock right: NTP"),
          Map.entry("table-full", "raise http.max-sessions, recent.max-entries or nft.max-entries"),
          Map.entry("unfit-changes", "this is a bug: report it"),
          Map.entry("feed-refused", "the text says why; tried again each 30 s"),
          Map.entry("too-many-feeds", "stop some: ssyncdctl stop http FARM"),
          Map.entry("conntrack-failed", "CAP_NET_ADMIN, nf_conntrack_netlink; tables are polled"),
          Map.entry(
              "conntrack-silent", "sysctl net.netfilter.nf_conntrack_events=1, or live with it"),
          Map.entry("table-emptied", "find out who loads its rules anew so often"),
          Map.entry("table-hits", "a --hitcount of 4096 at most holds on the next leader as well"),
          Map.entry("table-slow", "split its clients among tables, or lower ip_list_tot"),
          Map.entry("nft-map-missing", "load the farm's rules; mind nft.maps"),
          Map.entry("nft-type-differs", "load the same rules on all members"),
          Map.entry("nft-map-full", "declare that map with a larger size"),
          Map.entry("nft-unavailable", "CAP_NET_ADMIN; modprobe nf_tables"),
          Map.entry("removal-failed", "the text says why; tried again each half second"),
          Map.entry("sink-failed", "is it running? tried again by itself"),
          Map.entry("sink-partial", "ssyncdctl write all --dry-run says what and why"),
          Map.entry("not-written", "ssyncdctl start, or clear; mind promotion.write"),
          Map.entry("clear-failed", "give the same clear or purge once more, else it comes back"),
          Map.entry("promotion-late", "see sink-failed: what is ready is served"),
          Map.entry(
              "configuration-differs", "make its services, sessions and backends the same on all"),
          Map.entry("configuration-error", "mend the file: the text names the line"),
          Map.entry("no-configuration", "mind the path in http.farms, or http.config-pattern"),
          Map.entry(
              "restart-pending", "restart it; ssyncdctl write --dry-run http says what is lost"),
          Map.entry("configuration-newer-than-process", "restart that Pound"),
          Map.entry("out-of-service", "on that host, when it may serve: ssyncdctl maintenance off"),
          Map.entry("maintenance-unknown", "mind Pound's tool, http.farms.FARM.poundctl"),
          Map.entry("global-sessions", "move these services into listeners"),
          Map.entry(
              "poundctl-failed",
              "mind http.farms.FARM.poundctl; writes are read back all the same"),
          Map.entry("pound-unreachable", "start that Pound with -s; mind http.socket-dir"),
          Map.entry(
              "pound-stalled", "does it hang? kill -9 its worker: another one starts at once"),
          Map.entry("pound-garbage", "is that socket Pound's, and that Pound Zevenet's?"),
          Map.entry("pound-peer-refused", "end that process, or name Pound's user in http.user"),
          Map.entry("pound-socket-invalid", "mind http.socket-dir: the text says what is there"),
          Map.entry("nft-maps-twice", "mind nft.maps: is another one missing there?"),
          Map.entry("pound-sessions-limit", "raise http.max-sessions on all members"),
          Map.entry("xt-recent-missing", "load the farm's rules, or recent.enabled = false"),
          Map.entry("table-missing", "load the same rules as on the other members"),
          Map.entry("table-limit", "give xt_recent the same ip_list_tot on all members"),
          Map.entry("table-unreadable", "the text says why; tried again by itself"),
          Map.entry("jiffies-clock", "the daemon has to be able to read /proc/timer_list"),
          Map.entry("recent-failure", "this is a bug: report it"),
          Map.entry("pound-deaf", "kill -9 its worker: another one starts at once"),
          Map.entry(
              "certificate-expires",
              "ssyncd tls member NAME --out DIR, where the CA is; copy it here"),
          Map.entry("tls-renewal-failed", "mend the files of cluster.tls"),
          Map.entry(
              "member-unprepared", "mind that member's Pound; its own status says what to do"),
          Map.entry(
              "renamed-service",
              "name services alike on all members; ssyncdctl write --dry-run http"),
          Map.entry("vip-refused", "mind keepalived's log on that host, and its Pound"),
          Map.entry("vip-elsewhere", "move the address, or ssyncdctl switch backup"),
          Map.entry("vip-unknown", "name it in promotion.vip"),
          Map.entry("vip-twice", "keepalived of two hosts do not hear each other: mend that"),
          Map.entry("vip-flaps", "keepalived's log says why"),
          Map.entry("notify-fifo", "is keepalived running, with the same vrrp_notify_fifo?"),
          Map.entry("served-alone", "bring members back: it asks for leadership then"),
          Map.entry(
              "follower-traffic", "move the address, or ssyncdctl switch master on this node"),
          Map.entry("not-kept-current", "move the address, or leadership, away from traffic"),
          Map.entry("witness-leads", "bring a balancer back"),
          Map.entry("deaf-leads", "see pound-deaf, which names the worker to kill"),
          Map.entry("hook-failed", "the daemon's log has what it printed"),
          Map.entry("hook-skipped", "make the hooks faster, or shorten hooks.timeout"),
          Map.entry("import-disconnected", "is the old master running? tried again by itself"),
          Map.entry("old-backups", "keep them on a network of their own; remove legacy afterwards"),
          Map.entry("old-backups-not-served", "mind legacy.listen; tried again by itself"),
          Map.entry("old-backup-ids", "none: the old protocol has one byte for an id"),
          Map.entry("old-backup-places", "give this host's pound.cfg those of the other members"),
          Map.entry("old-backup-services", "do not move the address back to it for long"),
          Map.entry("legacy-socket", "end the old daemon; mind control.legacy-socket"),
          Map.entry("files-differ", "give all members the same files.sets, then ssyncdctl reload"),
          Map.entry(
              "files-unpublished",
              "ssyncdctl files diff SET; then files write, or restore --last-known"),
          Map.entry(
              "files-aside",
              "look into .ssyncd/aside of that directory; ssyncdctl files write SET"),
          Map.entry(
              "files-shrunk", "is it mounted? If it is meant: ssyncdctl files write SET --force"),
          Map.entry("files-behind", "the text says why; tried again by itself"),
          Map.entry(
              "files-one-copy", "bring another member of the set back before this disk fails"),
          Map.entry(
              "files-unwatched",
              "raise fs.inotify.max_user_watches; files are looked at each 10 s"),
          Map.entry("files-plain-text", "make certificates: ssyncd tls init"),
          Map.entry(
              "files-sandbox",
              "name it in files.conf beside the unit, and restart: see docs/files.md"),
          Map.entry("files-program", "install it, or mind its path; files wait, sessions do not"),
          Map.entry("data-not-started", "where the data is, as leader: ssyncdctl data start SET"),
          Map.entry(
              "data-not-live",
              "ssyncdctl data says who has a copy; there: ssyncdctl switch master"),
          Map.entry(
              "data-behind", "ssyncdctl status on that member; mind data.limit and data.port"),
          Map.entry("data-away", "bring that member back; after data.away it may need a full copy"),
          Map.entry("data-full", "make room in that pool; mind data.keep and what is set aside"),
          Map.entry(
              "data-busy", "stop what uses it, best by hooks.draining; tried again by itself"),
          Map.entry("data-failed", "the text says why; tried again by itself"),
          Map.entry("data-aside", "take from it what is wanted; then ssyncdctl data drop NAME"),
          Map.entry(
              "data-nested",
              "make them plain directories, or move them out into sets of their own"),
          Map.entry("data-differ", "give all members the same data.sets, and restart them in turn"),
          Map.entry("data-port", "free that port, or mind data.port; tried again by itself"),
          Map.entry("track-file", "mind the permissions of its directory"),
          Map.entry("others-can-change", "as the text says; it works all the same"),
          Map.entry("data-directory-gone", "restart it while the others are in sync"),
          Map.entry("disk-low", "make room below the data directory"),
          Map.entry("disk-full", "make room below the data directory: it starts by itself then"),
          Map.entry("halted", "restart the daemon; its log says why it halted"));

  /** In the text of {@code pound-deaf}. */
  private static final Pattern KILL = Pattern.compile("kill -9 [0-9]+");

  private Advice() {}

  /** The same, with the command in full where the warning's own text knows it. */
  public static String of(String code, String text) {
    if (code.equals("no-quorum") && !text.contains("--last-known")) {
      return "start the others; it goes on by itself";
    }
    Matcher command = KILL.matcher(text);
    return code.equals("pound-deaf") && command.find()
        ? command.group() + ": another worker starts at once"
        : of(code);
  }

  /** One line of at most 75 columns. */
  public static String of(String code) {
    return BY_CODE.getOrDefault(code, ANY);
  }

  /** Whether there is something more to say than that docs/warnings.md has it. */
  public static boolean knows(String code) {
    return BY_CODE.containsKey(code);
  }
}
