package io.ssyncd.node.warning;

import io.ssyncd.node.Warning;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * Every warning that ssyncd reports, with its severity, privacy, advice and fields. The code of an
 * entry is its name in lower case with hyphens. Released codes are never renamed or removed.
 *
 * <p>To add a warning, add an entry and create its instances with {@link #createWarning}. If its
 * advice depends on a field, override {@link #adviceForOperator}. Then regenerate
 * docs/reference/warnings.md:
 *
 * <pre>
 * mvn -q compile -pl ssyncd-raft &amp;&amp; java -cp ssyncd-raft/target/classes \
 *     io.ssyncd.node.warning.WarningsPage docs/reference/warnings.md
 * </pre>
 *
 * <p>Plug-ins may use codes that are not listed here. Such a warning has the severity DEGRADED, and
 * the status page does not show its text.
 */
@SuppressWarnings(
    // Error Prone cannot tell that the enum's list of warning fields is immutable, so suppress its
    // check.
    "ImmutableEnumChecker")
public enum WarningCatalogue {
  NO_QUORUM(
      WarningTopic.CLUSTER,
      Severity.CRITICAL,
      WarningPrivacy.PUBLIC,
      "The cluster has no quorum",
      "Start the other members, or restore the network between them.",
      "No changes can be committed, because a majority of the members is unreachable or too slow.",
      "Start the missing members. If the quorum is still missing after `promotion.deadline`, the"
          + " VIP holder writes its local copy of the replicated sessions to the proxy and the"
          + " kernel. A member needs `promotion.vip` or `promotion.notify-fifo` to know that it"
          + " holds the VIP. If neither is set, run `ssyncdctl write all"
          + " --last-known` on the balancer that receives the traffic.",
      WarningField.LAST_KNOWN) {
    @Override
    public String adviceForOperator(Warning warning) {
      return "true".equals(WarningField.LAST_KNOWN.valueIn(warning))
          ? "Start the other members. Until then: ssyncdctl write all --last-known."
          : super.adviceForOperator(warning);
    }
  },
  HALTED(
      WarningTopic.CLUSTER,
      Severity.CRITICAL,
      WarningPrivacy.PRIVATE,
      "The Raft log has halted",
      "Restart the daemon. Its log gives the cause.",
      "The Raft log has halted after an error, so this member no longer replicates. The message"
          + " gives the cause.",
      "Restart the daemon."),
  NOT_A_MEMBER(
      WarningTopic.CLUSTER,
      Severity.CRITICAL,
      WarningPrivacy.PRIVATE,
      "This daemon is not a member of the cluster",
      "Follow the message. A new or removed host needs ssyncdctl member add.",
      "The other members do not recognise this daemon. Either this daemon has not been added yet,"
          + " or it was removed, or it has no Raft log and waits for other members.",
      "Follow the message. If it asks for the same backup, see [After a"
          + " disaster](../operations/backup.md#after-a-disaster). If the removal was intended,"
          + " stop this daemon."),
  CLUSTER_DIFFERS(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Members reject each other as parts of different clusters",
      "Follow the message, and do not delete any data directory.",
      "The members that the message names have different cluster identities, so they reject each"
          + " other. Usually a majority started with empty directories or from a backup, and a"
          + " member of the old cluster has returned. No data was changed.",
      "See [Choose one of two histories](../operations/backup.md#choose-one-of-two-histories)."),
  BACKUP_IGNORED(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "This member did not restore its backup",
      "Restore on a majority of the members, or restart this daemon.",
      "This member started with a backup, but its configured members already had a quorum. It"
          + " joined their cluster, so the backup's state is not in use.",
      "To use the backup, follow [After a disaster](../operations/backup.md#after-a-disaster) on"
          + " all members. To keep the running cluster, restart this member."),
  MEMBERS_DIFFER(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The configured members differ from the cluster's",
      "Update the list of members in the configuration file.",
      "The members in this member's configuration file differ from the cluster's membership. The"
          + " cluster's membership applies.",
      "Update `cluster.members` in the configuration file. The message names the difference."),
  NOT_READY(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A member is not ready for a failover",
      "Fix the cause on that member. Its log and status have details.",
      "A failover to this member would interrupt service, send clients to other backends, or be"
          + " delayed until the member has caught up. Each member gets a separate warning for each"
          + " affected farm, file set or dataset.",
      "If the member is catching up, wait. Otherwise fix the cause that the message names. See"
          + " [Readiness](../operations/readiness.md).",
      WarningField.STATE,
      WarningField.IMPACT) {
    @Override
    public String adviceForOperator(Warning warning) {
      if ("catching-up".equals(WarningField.STATE.valueIn(warning))) {
        return "Wait until that member has caught up.";
      }
      String subject = Objects.requireNonNullElse(WarningField.SUBJECT.valueIn(warning), "");
      return switch (subject.split(" ", 2)[0]) {
        case "http" -> "On that member, check Pound's process, pound.cfg and http.enabled.";
        case "recent" -> "On that member, load the iptables rules, and check recent.enabled.";
        case "nft" -> "On that member, load the nftables rules; check ip_forward and nft.enabled.";
        case "files" -> "Run ssyncdctl files status on that member.";
        case "dataset" -> "Run ssyncdctl status on that member and on the leader.";
        case "vip" -> VIP_REFUSED.adviceForOperator(warning);
        case "cluster" -> "Check the network between the members, and which host holds the VIP.";
        default -> super.adviceForOperator(warning);
      };
    }
  },
  OUT_OF_SERVICE(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A member is in maintenance mode",
      "After the maintenance, run ssyncdctl maintenance off on that member.",
      "An operator has put a member into maintenance mode. The member still replicates, but does"
          + " not become leader or take the VIP. If no other member can lead, no member serves"
          + " clients.",
      "Run `ssyncdctl maintenance off` on that member when the maintenance is finished."),
  MEMBER_UNREACHABLE(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "A member is unreachable",
      "Check that ssyncd runs on that host and that the network works.",
      "A member does not respond to requests on the cluster port.",
      "Check the daemon on that host and the network to it."),
  INBOUND_BLOCKED(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Other members cannot connect to this host",
      "Allow the cluster port in the firewalls, in both directions.",
      "This member can connect to the members that the message names, but they cannot connect to"
          + " it. This member cannot vote for those members, and receives no log entries while one"
          + " of them is the leader.",
      "Allow the TCP port that the message names between all members, in both directions. See"
          + " [Ports](ports-and-paths.md#ports)."),
  LAG(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A member lags behind the leader",
      "Check that host's disk and load.",
      "A member is more than 1,000 log entries or 5 s behind the leader.",
      "Check that host's disk and load."),
  TWO_NODES(
      WarningTopic.CLUSTER,
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "The cluster has only two voters",
      "Add a witness: ssyncdctl member add NAME HOST:PORT --witness",
      "The cluster has two voters, so it has no quorum while either is down.",
      "Add a witness with `ssyncdctl member add NAME HOST:PORT --witness`, then start the daemon on"
          + " that third host."),
  WITNESS_LEADS(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A witness is the leader",
      "Start a balancer, or restore the network to one.",
      "A witness is the leader, and no balancer is reachable to take over.",
      "Start a balancer, or restore the network to one."),
  DIGEST_DIFFERS(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Members hold different records",
      "Save a snapshot on each member, then compare them with ssyncdctl diff.",
      "The replicated state differs between members at the same log index. The message names the"
          + " members and the affected farms, tables or maps.",
      "`ssyncdctl digest` compares the members' checksums again, and `ssyncdctl diff MEMBER MEMBER`"
          + " lists the records that differ. The majority is not always right, so first run"
          + " `ssyncdctl snapshot save` on each member. Then stop the member whose state you give"
          + " up, move its data directory aside and start it. That member copies the state from the"
          + " others."),
  RESTORE_UNFINISHED(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A snapshot restore is unfinished",
      "Wait, repeat the restore, or run ssyncdctl snapshot abandon.",
      "A `snapshot restore` is in progress or was interrupted. The restore has not changed the"
          + " replicated state yet.",
      "Wait for the restore to finish, repeat it, or run `ssyncdctl snapshot abandon`."),
  CLOCK_OFFSET(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A member's clock is off",
      "Synchronise that host's clock with NTP.",
      "A member's clock is off by more than `cluster.clock-limit` (1 s). ssyncd estimates the"
          + " clock's offset and compensates for it in the ages of replicated kernel table entries."
          + " In the timestamps of Pound's sessions, ssyncd compensates only if the offset is at"
          + " least 2 s and most members' clocks agree with each other.",
      "Synchronise that member's clock with NTP."),
  SERVED_ALONE(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "This member served clients without a quorum",
      "Restore the quorum. This member then replicates its new sessions.",
      "This member served clients without a quorum, so it holds sessions that are not replicated."
          + " When the quorum returns, this member asks to become leader so that it can replicate"
          + " those sessions. If Pound restarts before the quorum returns, the daemon writes the"
          + " sessions back into Pound.",
      "Start the missing members, and do not move the VIP until the warning clears."),
  CERTIFICATE_EXPIRES(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "This member's certificate expires soon or has expired",
      "Run ssyncd tls member NAME --out DIR on the CA host; copy the files here.",
      "This member's certificate expires within 14 days or has expired. After the certificate"
          + " expires, no other member can connect to this member.",
      "Run `ssyncd tls member NAME --out DIR` on the host with the CA, and replace this member's"
          + " certificate and key files with the new ones. No restart is needed."),
  TLS_RENEWAL_FAILED(
      WarningTopic.CLUSTER,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The new TLS files cannot be used",
      "Fix the certificate and key files that cluster.tls names.",
      "The certificate or key files in `cluster.tls` have changed, and the new files cannot be"
          + " used. The previous certificate stays in use until it expires.",
      "Fix the file that the message names."),
  PLAIN_TEXT(
      WarningTopic.CLUSTER,
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "Members communicate without TLS",
      "Run ssyncd tls init, or keep the members on a private network.",
      "Members communicate without TLS, so anyone who can read the network can read sessions."
          + " Without a shared key, any user on a member's host can also impersonate that member."
          + " This warning appears only in the daemon's log at startup and in the output of `ssyncd"
          + " --check`.",
      "Create certificates with `ssyncd tls init`, or use a private network and"
          + " `cluster.key-file`."),
  NO_KEY(
      WarningTopic.CLUSTER,
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "The pair has no shared key",
      "Give both daemons the same --key-file.",
      "When two daemons run without a configuration file (pair mode) and with `--insecure`, they"
          + " have no shared key and trust anyone who can reach the port. This warning appears only"
          + " in the daemon's log at startup.",
      "Start both daemons with the same `--key-file`."),
  ALL_ADDRESSES(
      WarningTopic.CLUSTER,
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "The master in pair mode listens on all addresses",
      "Use -a or --bind, or restart after the backup has joined.",
      "In a pair of daemons without a configuration file, the master (`ssyncd -M`) listens on all"
          + " of its host's addresses. The master cannot choose a single address yet, because the"
          + " backup daemon has never connected to it. This warning appears only in the daemon's"
          + " log at startup.",
      "Choose one address with `-a` or `--bind`, or restart the master after the backup has"
          + " connected."),
  POUND_UNREACHABLE(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Pound is not reachable",
      "Start that Pound with -s, and check http.socket-dir.",
      "No process listens on the farm's session socket. If keepalived is set up to keep the VIP on"
          + " the leader, a leader with this warning hands over after one second. Leadership and"
          + " the VIP then move to a member whose Pound processes are running.",
      "Start the farm's Pound with `-s`. Check that `http.socket-dir` contains its socket, and that"
          + " `Name` in its `pound.cfg` is the farm's name."),
  POUND_STALLED(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Pound does not respond",
      "If Pound stays hung, restart it.",
      "Pound accepted a request on its session socket and has not responded.",
      "Check whether Pound hangs or its host is overloaded. If it stays hung, restart it. If Pound"
          + " runs as a monitor (parent) process and a worker process, you need not restart it: run"
          + " `kill -9` on the worker, and the monitor starts a new one."),
  POUND_EXPIRY_OVERDUE(
      WarningTopic.POUND,
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "Pound keeps restored sessions beyond their TTL",
      "Check Pound's control socket; the daemon's log gives the cause.",
      "Pound restarts the TTL of a session that ssyncd restores through the control socket, so"
          + " ssyncd deletes the session when its real TTL ends. Some deletions are more than two"
          + " minutes overdue. Their clients can keep their backends for up to one more TTL.",
      "Check that the socket in the `Control` line of `pound.cfg` exists and that `poundctl` gets a"
          + " response. The warning clears when ssyncd or Pound has deleted the sessions."),
  POUND_GARBAGE(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The session socket does not speak Pound's protocol",
      "Check that the socket belongs to Zevenet's version of Pound.",
      "The data from a farm's session socket does not follow Pound's protocol. The message says"
          + " where in the stream the invalid data is.",
      "Check that the process behind the session socket is Zevenet's fork of the Pound proxy."),
  POUND_PEER_REFUSED(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The session socket belongs to another user",
      "Stop that process, or set http.user to Pound's user.",
      "A farm's session socket belongs to another user's process, so the daemon neither reads from"
          + " it nor writes to it.",
      "Stop that process. If Pound does not run as root, set `http.user` to its user."),
  POUND_SOCKET_INVALID(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The path of the session socket is not a socket",
      "Check http.socket-dir.",
      "The path of a farm's session socket exists but is not a socket. The message gives the file"
          + " type.",
      "Check `http.socket-dir`."),
  POUND_SESSIONS_LIMIT(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Pound holds more sessions than the limit",
      "Raise http.max-sessions on all members.",
      "A Pound holds more sessions than `http.max-sessions`. The excess sessions are not"
          + " replicated.",
      "Raise `http.max-sessions` on all members."),
  POUND_DEAF(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Pound sends no session events",
      "Restart that Pound, or kill -9 its worker if it has a monitor process.",
      "Pound creates sessions but does not report them to ssyncd, so the sessions are not"
          + " replicated. Pound gets into this state when an ssyncd daemon is killed while it is"
          + " connected to Pound.",
      "Run `kill -9` on the worker process whose pid the message names. Pound's monitor process"
          + " starts a new worker, which serves clients 2 s later. Do not use a plain `kill`, which"
          + " removes Pound's control socket, or `SIGHUP`, which stops Pound. If Pound has no"
          + " monitor process, restart Pound instead.",
      WarningField.PID,
      WarningField.MONITOR) {
    @Override
    public String adviceForOperator(Warning warning) {
      if ("false".equals(WarningField.MONITOR.valueIn(warning))) {
        return "Restart that Pound. It has no monitor process to replace a killed worker.";
      }
      String pid = WarningField.PID.valueIn(warning);
      return pid == null
          ? super.adviceForOperator(warning)
          : "Run kill -9 " + pid + " now. Pound's monitor starts a new worker.";
    }
  },
  DEAF_LEADS(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The leader's Pound sends no session events",
      "Follow the advice for pound-deaf.",
      "This member is the leader, but one of its Pounds sends no session events (`pound-deaf`). If"
          + " another member has more working Pound processes than this one, leadership moves to"
          + " that member.",
      "See `pound-deaf`."),
  MEMBER_UNPREPARED(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A member would refuse sessions after a failover",
      "Run ssyncdctl status on that member for the cause.",
      "After a failover to this member, its Pound would refuse a farm's sessions. Usually"
          + " `pound.cfg` changed after Pound started, so ssyncd does not know which configuration"
          + " Pound runs. If the VIP follows the leader (`promotion.track-file`), other members are"
          + " preferred as leader. While another member is better prepared for a failover,"
          + " `ssyncdctl switch master` refuses to make the affected member the leader unless you"
          + " add `--force`.",
      "Run `status` on that member for the cause. Restart its Pound. While another member holds the"
          + " VIP, you can restart the affected member's Pound without disturbing clients."),
  CONFIGURATION_NEWER_THAN_PROCESS(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "pound.cfg changed after Pound started",
      "Restart that Pound.",
      "A farm's `pound.cfg` changed after Pound started and before this daemon read it, so Pound's"
          + " running configuration is unknown. Pound reports a session's service and backend by"
          + " number, and ssyncd cannot translate the numbers into names without that"
          + " configuration. ssyncd replicates the numbers instead. No sessions are written to that"
          + " Pound.",
      "Restart that Pound. On a standby, you can restart Pound at once without affecting clients."
          + " Until that Pound has restarted, do not reorder the services or backends in"
          + " `pound.cfg` on any balancer. After a reordering, a session could be assigned to the"
          + " wrong service if that service has a backend with the same address."),
  RESTART_PENDING(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Pound has not read its changed pound.cfg",
      "Check ssyncdctl write --dry-run http, then restart that Pound.",
      "The services, backends or session settings in a farm's `pound.cfg` have changed since Pound"
          + " read the file. The old configuration applies until Pound restarts.",
      "Restart that Pound. `ssyncdctl write --dry-run http` lists the sessions that Pound would"
          + " refuse with the new `pound.cfg`."),
  CONFIGURATION_DIFFERS(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "pound.cfg differs between members",
      "Use the same services, session settings and backends on all members.",
      "A farm's `pound.cfg` differs between members in settings that affect sessions: listener"
          + " ports, services and the requests they match, session type, ID and TTL, or backends.",
      "Make the session-related settings in `pound.cfg` the same on all members, and restart each"
          + " Pound whose file changed. Members may still have different listener addresses,"
          + " certificates, timeouts and logging, and may order the blocks of `pound.cfg`"
          + " differently."),
  CONFIGURATION_ERROR(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "pound.cfg cannot be parsed",
      "Fix the file and line named above.",
      "A farm's `pound.cfg` cannot be parsed, or belongs to another farm.",
      "Fix the file and line that the message names."),
  NO_CONFIGURATION(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "pound.cfg does not exist",
      "Check the path in http.farms or http.config-pattern.",
      "A farm's `pound.cfg` does not exist. Sessions from this host's Pound are replicated, but no"
          + " sessions are written to it.",
      "Check the path in `http.farms` or `http.config-pattern`. The file is read as soon as it"
          + " appears."),
  RENAMED_SERVICE(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Services have different names on this member",
      "Use the same service names everywhere; see ssyncdctl write --dry-run http.",
      "This host's Pound would refuse some replicated sessions, because their service has a"
          + " different name in this host's `pound.cfg`, although the backends match. If a service"
          + " was renamed on all members, the warning clears when the old sessions expire.",
      "Use the same service names on all members. `ssyncdctl write --dry-run http` lists the"
          + " sessions."),
  SESSIONS_REFUSED(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "This member's Pound would refuse sessions",
      "Use the same pound.cfg everywhere; see ssyncdctl write --dry-run http.",
      "Some replicated sessions do not fit this host's `pound.cfg`. Either the file has several"
          + " services with the same name on one port, or a backend's address in the file differs"
          + " from the address in the sessions. A failover to this host would send clients to other"
          + " backends. The message gives the reason.",
      "Correct `pound.cfg` and restart that Pound. `ssyncdctl write --dry-run http` lists the"
          + " sessions."),
  GLOBAL_SESSIONS(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Sessions of Pound's global services are not replicated",
      "Move these services into a listener in pound.cfg.",
      "Pound does not report which global service (one outside any listener) a session belongs to,"
          + " so these sessions are not replicated. Pound wrongly attributes every session of a"
          + " global service to the first backend of the first listener's first service. If a"
          + " global service also uses the address of that first backend, ssyncd cannot recognise"
          + " the wrongly attributed sessions. The first backend's own sessions are then not"
          + " replicated either. `ssyncd_sessions_untold_total` counts the affected sessions.",
      "Move each global service into a listener in `pound.cfg`."),
  MAINTENANCE_UNKNOWN(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Backends disabled with poundctl would be enabled after a failover",
      "Check http.farms.FARM.poundctl.",
      "Backends that an operator disables with `poundctl` will be enabled again after a failover,"
          + " because `poundctl` fails or is not configured. If `poundctl` is not configured, the"
          + " warning appears only in `--check` and in the log at startup.",
      "Set `http.farms.FARM.poundctl`, or fix the failure that the message names."),
  POUNDCTL_FAILED(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "poundctl failed",
      "Check the program that the setting http.farms.FARM.poundctl names.",
      "ssyncd runs `poundctl` to verify its writes to Pound. The program failed, or ssyncd refuses"
          + " to run it because it is world-writable. ssyncd still verifies its writes by reading"
          + " the sessions back from Pound's session socket.",
      "Fix the problem that the message names."),
  FOLLOWER_TRAFFIC(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Clients reach a follower",
      "Move the VIP, or run ssyncdctl switch master on this member.",
      "A follower's Pound has received client traffic for 30 s. The message says whether the new"
          + " sessions are forwarded to the leader. The follower does not forward its new sessions"
          + " if another host holds the VIP, if `http.adopt = never` is set, or if the leader is"
          + " unreachable or runs ssyncd 1.0.0.",
      "Move the VIP to the leader, or make this member the leader with `ssyncdctl switch master`."),
  NOT_KEPT_CURRENT(
      WarningTopic.POUND,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A standby's Pound is not up to date",
      "Wait if ssyncd or Pound just started. Otherwise move the VIP to the leader.",
      "This follower's Pound lacks some replicated sessions, so a failover to it would be delayed."
          + " This is normal just after the daemon or Pound has started. With `http.adopt = never`,"
          + " it also happens while this host receives client traffic or holds the VIP, because"
          + " ssyncd then does not write to its Pound. If ssyncd cannot detect the VIP, it assumes"
          + " that a former leader still receives traffic for a few seconds.",
      "Move the VIP to the leader, or leadership to the VIP holder. The standby sync resumes 5 s"
          + " after this Pound's last client traffic, or 5 s after this member lost leadership. If"
          + " this member's daemon or Pound has just started, wait for the warning to clear before"
          + " you put another balancer into maintenance mode."),
  SINK_FAILED(
      WarningTopic.WRITES,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Records could not be restored on this host",
      "Check that the proxy runs or the rules are loaded. The write is retried.",
      "A write to Pound, an xt_recent table or an nftables map failed. The daemon retries the"
          + " write.",
      "Fix the cause that the message names. Check that Pound is running, or that the farm's"
          + " firewall rules are loaded."),
  SINK_PARTIAL(
      WarningTopic.WRITES,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Some records could not be restored on this host",
      "Run ssyncdctl write all --dry-run for the records and reasons.",
      "When ssyncd last wrote replicated records to the proxy or the kernel, some were refused or"
          + " had a different value when read back. The warning clears after a write in which every"
          + " record is accepted, when Pound restarts, or when another member becomes leader. The"
          + " warning also clears when all records from before the incomplete write have expired or"
          + " have been refreshed by new client traffic.",
      "`ssyncdctl write all --dry-run` lists the refused records and the reason for each. Usually"
          + " this host's `pound.cfg` or firewall rules differ from those of the other members."),
  PROMOTION_LATE(
      WarningTopic.WRITES,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The promotion is taking longer than its deadline",
      "Wait. If the warning sink-failed is also shown, fix its cause.",
      "This member has been the leader for longer than `promotion.deadline`, and is still writing"
          + " the replicated sessions to the proxy or the kernel. The message counts the missing"
          + " records of each farm or record kind. This member already serves the farms whose"
          + " sessions it has finished writing.",
      "Wait. If `sink-failed` is also reported, fix the cause of that warning."),
  NOT_WRITTEN(
      WarningTopic.WRITES,
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "Some records would not be restored after a failover",
      "Enable or start the farm or record kind here, and check promotion.write.",
      "The cluster holds replicated records that this member would not write to the proxy or the"
          + " kernel after a failover. Their farm or record kind was stopped with `ssyncdctl stop`,"
          + " is not configured on this host, or is excluded from `promotion.write`.",
      "Enable the farm or record kind in the configuration, run `ssyncdctl start`, or correct"
          + " `promotion.write`. If no member needs the records any more, delete them with"
          + " `ssyncdctl clear`."),
  CLEAR_FAILED(
      WarningTopic.WRITES,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Cleared records remain in the kernel",
      "Run ssyncdctl clear or purge again, or the records are replicated again.",
      "Records that `ssyncdctl clear` or `purge` removed from the replicated state are still in"
          + " this host's kernel. The message gives the cause.",
      "Run `clear` or `purge` again. If the records stay in this host's kernel, they return to the"
          + " replicated state when this member becomes leader."),
  TABLE_FULL(
      WarningTopic.WRITES,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The limit on replicated records is reached",
      "Raise http.max-sessions, recent.max-entries or nft.max-entries.",
      "`http.max-sessions`, `recent.max-entries` or `nft.max-entries` was reached."
          + " Records were rejected and are not replicated. Below 95% of the limit, the warning"
          + " clears and the leader reads those records again.",
      "Raise the limit, or find out what creates so many records."),
  STATE_TOO_LARGE(
      WarningTopic.WRITES,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The replicated state has reached its maximum size",
      "Shorten the lifetime of sessions, or move farms to another cluster.",
      "The records reached 960 MiB. The rest of a 1 GiB Raft snapshot is reserved for other data."
          + " Records were rejected and are not replicated. Below 95% of the limit, the warning"
          + " clears and the leader reads those records again.",
      "If `restore-unfinished` is raised too, run `ssyncdctl snapshot abandon`. Otherwise shorten"
          + " the lifetime of sessions, or move farms to another cluster."),
  UNFIT_CHANGES(
      WarningTopic.WRITES,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Changes were too large for a Raft log entry",
      "This is a bug. Report it with the daemon's log.",
      "Within the last hour, some changes to sessions were not replicated, because they did not fit"
          + " into a Raft log entry.",
      "This is a bug. Report it with the daemon's log."),
  FEED_REFUSED(
      WarningTopic.WRITES,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Replication of a farm or record kind cannot start",
      "Fix the cause named above. The daemon retries every 30 s.",
      "Replication of a farm, of the xt_recent tables or of the nftables maps cannot be started on"
          + " this host.",
      "Fix the cause that the message names. The daemon retries every 30 s."),
  TOO_MANY_FEEDS(
      WarningTopic.WRITES,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Replication is started for too many farms",
      "Stop some farms: ssyncdctl stop http FARM",
      "Replication is started for more than 256 farms. The farms beyond that limit are not"
          + " replicated. Towards the limit of 256 farms, all xt_recent tables together count as"
          + " one farm, and all nftables maps count as another.",
      "Stop some farms with `ssyncdctl stop http FARM`."),
  TABLE_EMPTIED(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A kernel table or map was recreated empty",
      "Find out which program reloads the firewall rules so often.",
      "An xt_recent table or nftables map was recreated empty, for example by a firewall reload."
          + " The daemon refills the table or map from the replicated state, at most once every 10"
          + " s. If you delete records without recreating the table or map, the daemon does not"
          + " write them back.",
      "Find out which program reloads the firewall rules so often."),
  XT_RECENT_MISSING(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "This host has no xt_recent tables",
      "Load the farm's rules, or set recent.enabled = false.",
      "This host has no `xt_recent` tables. The module is not loaded, or no rule uses it.",
      "Load the farm's rules, or set `recent.enabled = false`."),
  TABLE_MISSING(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "An xt_recent table is missing",
      "Load the same iptables rules as on the other members.",
      "The cluster has entries for an xt_recent table that no iptables rule on this host uses, or"
          + " that `recent.tables` excludes. The entries stay in the replicated state, but are not"
          + " written to this host's kernel.",
      "Load the same iptables rules as on the other members. If the farm no longer exists, run"
          + " `ssyncdctl clear recent TABLE`."),
  TABLE_LIMIT(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "An xt_recent table is too small",
      "Give xt_recent the same ip_list_tot on all members.",
      "An xt_recent table on this host is too small for the replicated entries. The oldest"
          + " replicated entries are not written to this host's kernel.",
      "Give `xt_recent` the same `ip_list_tot` on all members."),
  TABLE_UNREADABLE(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "A kernel table cannot be read",
      "Fix the cause named above. The read is retried.",
      "An xt_recent table or nftables map cannot be read, so its changes are not replicated. The"
          + " daemon retries.",
      "Fix the cause that the message names."),
  JIFFIES_CLOCK(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The kernel's jiffies counter cannot be read",
      "Let the daemon read /proc/timer_list.",
      "The kernel's jiffies counter cannot be read, so the ages of xt_recent entries are unknown"
          + " and changes are not replicated.",
      "The message gives the cause. Usually the daemon cannot read `/proc/timer_list`, which only"
          + " root may read."),
  RECENT_FAILURE(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "An internal error occurred while reading kernel tables",
      "This is a bug. Report it with the daemon's log.",
      "An internal error prevented ssyncd from reading the xt_recent tables. The read is retried.",
      "This is a bug. Report it with the daemon's log."),
  TABLE_HITS(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Some xt_recent entries have too many hits to replicate in full",
      "Use a --hitcount of at most 4096.",
      "An xt_recent table has entries with more than 4,096 hits, but only the newest 4,096 hits of"
          + " each are replicated. After a failover, an iptables rule with a `--hitcount` above"
          + " 4,096 does not match until the client has sent enough new packets to make up for the"
          + " lost hits.",
      "Use a `--hitcount` of at most 4,096."),
  TABLE_SLOW(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A large table or map is polled infrequently",
      "Split the clients among several tables or maps, or expire them sooner.",
      "A kernel table is so large that ssyncd has slowed its polling. The warning appears when the"
          + " polling interval exceeds 5 s for an xt_recent table, or 5 minutes for an nftables"
          + " map. More frequent polls would use too much CPU and hold the kernel's lock for too"
          + " long. The message gives the resulting replication delay.",
      "Split the clients among several tables or maps. Alternatively, lower `ip_list_tot` for"
          + " xt_recent, or the `size` or `timeout` of an nftables map."),
  REMOVAL_FAILED(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Expired entries cannot be removed",
      "Fix the cause named above. The daemon retries every 0.5 s.",
      "ssyncd cannot remove expired entries from a table in this host's kernel.",
      "Fix the cause that the message names. The daemon retries every 0.5 s."),
  CONNTRACK_FAILED(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The conntrack tool is not running",
      "Check that the daemon has CAP_NET_ADMIN; modprobe nf_conntrack_netlink.",
      "The `conntrack` program (set by `recent.conntrack`) is not running. ssyncd detects new"
          + " clients with a delay, because it finds them only when it polls the xt_recent tables.",
      "The message gives the cause. The `conntrack` program needs CAP_NET_ADMIN and the kernel's"
          + " `nf_conntrack_netlink`."),
  CONNTRACK_SILENT(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "conntrack reports no new clients",
      "Run sysctl net.netfilter.nf_conntrack_events=1, or turn conntrack off.",
      "New clients appear in the kernel's tables, but conntrack has reported no new connections."
          + " ssyncd still detects the clients by polling, about 0.2 s later.",
      "The message gives the cause. Run `sysctl net.netfilter.nf_conntrack_events=1`. If no rule"
          + " uses conntrack, or all packets of these clients are dropped, set `recent.conntrack ="
          + " off`."),
  HAPROXY_UNREACHABLE(
      WarningTopic.HAPROXY,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "HAProxy is not reachable",
      "Check that HAProxy runs, and matches haproxy.peer and haproxy.name.",
      "ssyncd has had no peer connection to the local HAProxy for a second, or HAProxy refused the"
          + " handshake. The member counts as unable to serve clients.",
      "Start HAProxy, or correct the setting that the message names. See"
          + " [HAProxy](../guides/haproxy.md)."),
  HAPROXY_MALFORMED(
      WarningTopic.HAPROXY,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The peer connection to HAProxy carried invalid data",
      "Check that haproxy.peer belongs to HAProxy 2.6 or later.",
      "A message was malformed or exceeded a limit, or HAProxy keeps omitting a server's name."
          + " ssyncd closes the connection and retries. No replicated entry is lost.",
      "Check which program listens on `haproxy.peer`. If it is HAProxy, report its version and the"
          + " message."),
  HAPROXY_TABLE_MISSING(
      WarningTopic.HAPROXY,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A stick table is missing",
      "Add peers ssyncd to the stick-table line, or check haproxy.tables.",
      "The leader, or every other balancer, replicates a stick table that the local HAProxy does"
          + " not share or that `haproxy.tables` excludes. The member is not ready. The warning"
          + " also appears if a name in `haproxy.tables` matches no table.",
      "Add `peers ssyncd` to the `stick-table` line, and reload HAProxy. If you are removing the"
          + " table, remove it from the other balancers and from `haproxy.tables` too."),
  HAPROXY_TABLE_REMOVED(
      WarningTopic.HAPROXY,
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "A removed stick table still has entries",
      "Wait until they expire, or run ssyncdctl clear haproxy TABLE.",
      "The cluster has entries for a stick table that neither this member nor the leader"
          + " replicates. They are written again if the table returns.",
      "Wait until the entries expire, or run `ssyncdctl clear haproxy TABLE`."),
  HAPROXY_TABLE_EXCLUDED(
      WarningTopic.HAPROXY,
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "haproxy.tables excludes a stick table",
      "Remove haproxy.tables to replicate all tables of the peers section.",
      "A stick table uses the `peers` section, but no pattern of `haproxy.tables` matches it. A"
          + " failover loses its entries.",
      "Remove `haproxy.tables`, or add the table to it. If the table should stay local, remove"
          + " `peers` from its `stick-table` line."),
  HAPROXY_TABLE_LOCAL(
      WarningTopic.HAPROXY,
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "A stick table is not shared with ssyncd",
      "Add peers ssyncd to its stick-table line, unless it should stay local.",
      "The admin socket shows a stick table that does not use ssyncd's `peers` section, and no"
          + " other balancer replicates it. If another does, the warning is"
          + " `haproxy-table-missing`.",
      "Add `peers ssyncd` to the `stick-table` line, and reload HAProxy. Ignore the notice if the"
          + " table should stay local or has other peers."),
  HAPROXY_ADMIN_SOCKET(
      WarningTopic.HAPROXY,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "HAProxy's admin socket is not usable",
      "Set haproxy.admin-socket to a stats socket with level admin.",
      "`haproxy.admin-socket` is set, but has failed for two seconds. Entries are still replicated."
          + " Servers are not compared, so a standby is not ready. The hold lasts until its time"
          + " limit.",
      "Name a `stats socket` of the same HAProxy that has `level admin`, and that the daemon may"
          + " open."),
  HAPROXY_SERVERS_UNCHECKED(
      WarningTopic.HAPROXY,
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "HAProxy's servers are not compared",
      "Set haproxy.admin-socket on all balancers, and run status on each.",
      "A balancer has no working `haproxy.admin-socket`, or runs a release before 1.2.0. `status`"
          + " then cannot tell whether its servers have the same names, addresses and health. That"
          + " balancer also cannot end the hold, or restore server IDs for shared tables.",
      "Set `haproxy.admin-socket` on all balancers. See [HAProxy](../guides/haproxy.md)."),
  HAPROXY_SERVERS_DIFFER(
      WarningTopic.HAPROXY,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Replicated entries would lead to other servers",
      "Compare haproxy.cfg and the health checks here and on the leader.",
      "For three seconds, a server that entries refer to has been missing or down on this standby,"
          + " or has had another address than on the leader. The standby is not ready.",
      "Finish the rollout of `haproxy.cfg`, or find out why the server is down here. With"
          + " `server-template`, add `srvkey addr` to the `stick-table` line. List backends whose"
          + " addresses differ on purpose in `haproxy.per-host-addresses`."),
  HAPROXY_BACKEND_DOWN(
      WarningTopic.HAPROXY,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A backend is down on this balancer only",
      "Check this host's route to the servers, and HAProxy's health checks.",
      "For five seconds, a backend has had no usable server on this member, while another"
          + " balancer's health checks pass. The member counts as unable to serve clients.",
      "Check the routes and firewall between this host and the servers. HAProxy's log says why"
          + " their checks fail."),
  HAPROXY_TABLE_DIFFERS(
      WarningTopic.HAPROXY,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A stick table does not match its replicated entries",
      "Use one stick-table line on all balancers, with a len of at most 254.",
      "The local table has another key type or length, a shorter `expire`, or lacks data that the"
          + " replicated entries have. The warning also appears for keys of more than 254 bytes,"
          + " which are not replicated.",
      "Use the same `stick-table` line and stick rules on all balancers. After a deliberate change"
          + " of the key, wait until the old entries expire, or run `ssyncdctl clear haproxy"
          + " TABLE`."),
  HAPROXY_TABLE_FULL(
      WarningTopic.HAPROXY,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A stick table is full",
      "Raise the table's size in haproxy.cfg, or haproxy.max-entries.",
      "HAProxy did not keep all entries that ssyncd wrote, or has more than twice"
          + " `haproxy.max-entries`. This does not move the VIP.",
      "Raise the table's `size` on all balancers, or the setting that the message names. Avoid"
          + " `nopurge`, because such a table ignores all updates from peers while it is full."),
  HAPROXY_PEER_OPEN(
      WarningTopic.HAPROXY,
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "HAProxy's peer socket is a TCP port",
      "Bind the peers section to a Unix socket with mode 600.",
      "The peers protocol has no authentication. Anyone who can connect to the port can read and"
          + " change the stick tables, and can crash HAProxy 2.6 and 3.0.",
      "Use a Unix socket, or restrict the port with a firewall."),
  NFT_MAP_MISSING(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "An nftables map is missing",
      "Load the rules with nft -f FILE. Compare nft list maps with nft.maps.",
      "The cluster has elements for an nftables map that this host lacks or that `nft.maps`"
          + " excludes. The elements stay in the replicated state, but are not written to this"
          + " host's kernel. The warning also appears if a name in `nft.maps` or `nft.backends`"
          + " matches no map or set.",
      "Load the farm's rules with `nft -f FILE`, and enable `nftables.service` to load them at"
          + " boot. Compare the output of `nft list maps` with `nft.maps`. If the farm no longer"
          + " exists, run `ssyncdctl clear nft FAMILY TABLE MAP`. See"
          + " [nftables](../guides/nftables.md)."),
  NFT_TYPE_DIFFERS(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "An nftables map is declared differently",
      "Compare nft -t list maps on all members, and use the same declaration.",
      "A map on this host cannot hold the replicated elements, because the map has different key or"
          + " value types, has no timeout, or uses the `interval` flag. The message shows the local"
          + " and the replicated declaration.",
      "Compare the output of `nft -t list maps` on all members, and declare the map identically."),
  NFT_MAP_FULL(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "An nftables map is almost full",
      "Raise the map's size in the nftables rules on all members.",
      "An nftables map is 90% full. When the map is completely full, new clients are served but get"
          + " no sticky session.",
      "Raise the map's `size` in the nftables rules on all members."),
  NFT_MAPS_TWICE(
      WarningTopic.KERNEL,
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "nft.maps has a duplicate",
      "Remove the duplicate name from nft.maps, or correct it if it is a typo.",
      "`nft.maps` contains the same name twice. This warning appears only in the daemon's log at"
          + " startup and in the output of `ssyncd --check`.",
      "Remove the duplicate, or correct it if you meant another map."),
  NFT_UNAVAILABLE(
      WarningTopic.KERNEL,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The kernel's nftables cannot be queried through netlink",
      "Give the daemon CAP_NET_ADMIN, and run modprobe nf_tables.",
      "The daemon cannot query nftables through netlink. If possible, it runs the `nft` program"
          + " instead, which uses about ten times as much CPU.",
      "The message gives the cause. The daemon needs CAP_NET_ADMIN, the kernel needs `nf_tables`,"
          + " and Java needs a temporary directory that is not mounted `noexec`."),
  VIP_ELSEWHERE(
      WarningTopic.VIP,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The leader does not hold the VIP",
      "If this persists, move the VIP or run ssyncdctl switch backup.",
      "This member is the leader but does not hold the VIP, so it does not replicate its local"
          + " sessions. The message names the VIP holder.",
      "Wait for the time set in `promotion.hold-down`, after which leadership moves to the VIP"
          + " holder automatically. If the warning persists, move the VIP to this member, or give"
          + " up leadership with `ssyncdctl switch backup`. If no member holds the VIP,"
          + " keepalived's log gives the cause."),
  VIP_TWICE(
      WarningTopic.VIP,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Several hosts hold the VIP",
      "Check that keepalived runs on these hosts and that VRRP is not blocked.",
      "More than one host holds the VIP. The network is partitioned, or keepalived was killed and"
          + " did not remove the VIP. The message names the hosts.",
      "Restore VRRP traffic between the hosts that hold the VIP. On a host where keepalived was"
          + " killed, start keepalived or remove the VIP with `ip addr del`."),
  VIP_UNKNOWN(
      WarningTopic.VIP,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The VIP holder is unknown",
      "Set promotion.vip.",
      "The daemon cannot tell whether this host holds the VIP. Either it cannot read the host's"
          + " addresses, or `promotion.vip` is not set and keepalived has sent no notification"
          + " since the daemon started.",
      "Set `promotion.vip`. If you leave `promotion.vip` unset, the warning clears when keepalived"
          + " next reports a VRRP state through its notify FIFO. Reloading keepalived does not"
          + " always make it report its VRRP state."),
  VIP_REFUSED(
      WarningTopic.VIP,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "keepalived would not take the VIP on a host",
      "Start keepalived on that host. If it runs, read its log.",
      "On one host, keepalived would not take the VIP, whatever priority ssyncd writes to the track"
          + " file. Either keepalived is stopped, or one of its checks has failed, such as the HTTP"
          + " check of Pound.",
      "Read keepalived's log on that host, and check whether its Pound hangs."),
  VIP_FLAPS(
      WarningTopic.VIP,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The VIP is flapping",
      "Read keepalived's log for the cause.",
      "The VIP came to this host and left it at least twice within one minute, or within ten"
          + " `promotion.hold-down` periods if those last longer than a minute. Leadership moves to"
          + " the VIP holder only after the VIP has stayed on that host for the"
          + " `promotion.hold-down` time.",
      "Read keepalived's log for the cause."),
  TRACK_FILE(
      WarningTopic.VIP,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The track file cannot be written",
      "Check the permissions, free space and disk of the track file's directory.",
      "`promotion.track-file` cannot be written, or its disk hangs. If the outdated value in the"
          + " file gives this host too high a keepalived priority, the daemon tries to delete the"
          + " file.",
      "Check the permissions, free space and disk of the track file's directory."),
  NOTIFY_FIFO(
      WarningTopic.VIP,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "keepalived's notify FIFO cannot be read",
      "Start keepalived. It needs the line 'vrrp_notify_fifo THIS_FILE root'.",
      "`promotion.notify-fifo` is missing or is not a FIFO, so the daemon receives no notifications"
          + " from keepalived.",
      "Check that keepalived is running, and that its `vrrp_notify_fifo` names the same file. In"
          + " the `vrrp_notify_fifo` directive, add the user name `root` after the path. Without"
          + " the user name, keepalived 2.2.7 removes the FIFO at a reload and does not create it"
          + " again."),
  FILES_DIFFER(
      WarningTopic.FILES,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A file set is configured differently on members",
      "Give all members the same files.sets, then run ssyncdctl reload.",
      "The configuration of a [file set](../guides/file-sets.md) differs between members, one"
          + " member lacks the file set, or two members share one directory. The message names the"
          + " keys that differ. The leader's configuration decides which members hold the file set."
          + " No change to a file set can be published until the configuration of every member,"
          + " including witnesses, has a `files` section.",
      "Make `files.sets` the same on all members, and run `ssyncdctl reload` there. Changes to"
          + " `path` and `members` need a restart."),
  FILES_UNPUBLISHED(
      WarningTopic.FILES,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Local edits are not published",
      "Review with ssyncdctl files diff SET; publish with files write SET.",
      "This host has a local edit to a file set that is not published to the other members. Either"
          + " ssyncd refused the edit, or the cluster has no quorum, or `collect = by-hand` is set"
          + " and you have not run `ssyncdctl files write` yet.",
      "`ssyncdctl files diff SET` shows the edit, `files write SET` publishes it, and `files"
          + " restore SET --last-known` undoes it. With `collect = auto`, the daemon retries after"
          + " a passing cause, such as a full disk."),
  FILES_WITHHELD(
      WarningTopic.FILES,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Some files of a file set are not replicated",
      "Fix each file as the message says, or exclude it on all members.",
      "The files that the message names are [not published](../guides/file-sets.md#withheld-files),"
          + " for example because they keep changing, exceed 16 MiB, cannot be read, have an ACL,"
          + " or link to a path outside the file set. The other members keep their existing copies"
          + " of these files. The rest of the file set is replicated.",
      "Fix each file as the message says, or add it to `exclude` on all members. The file is"
          + " published, and the warning clears, when the cause is gone."),
  FILES_NOT_STARTED(
      WarningTopic.FILES,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A file set has not been started",
      "On the member with the correct files, run ssyncdctl files write SET.",
      "A [file set](../guides/file-sets.md) is configured, but no member has published its files to"
          + " the cluster yet. None of its files are replicated.",
      "Run `ssyncdctl files write SET` on the member that has the correct files."),
  FILES_DISPLACED(
      WarningTopic.FILES,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "A local edit was replaced or rolled back",
      "Review the conflict copy, then run ssyncdctl files dismiss SET.",
      "A local edit to a file set was [overwritten or rolled"
          + " back](../guides/file-sets.md#displaced-edits), and no published version of the file"
          + " set contains that edit. ssyncd saves the edited file as a conflict copy. The warning"
          + " appears on every member, and names the affected member, the file, the reason why the"
          + " edit was undone, and the path of the conflict copy. If the edit only deleted a file"
          + " or changed its owner or mode, the warning appears but no conflict copy is made. The"
          + " warning affects neither leadership nor the VIP.",
      "Review the conflict copy on the member that the message names. The warning clears when the"
          + " edit is published, or when you run `ssyncdctl files dismiss SET` on any member."),
  FILES_ASIDE(
      WarningTopic.FILES,
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "This host has conflict copies of local edits",
      "Review the copies, run ssyncdctl files dismiss SET, then delete them.",
      "This host has conflict copies: locally edited files that ssyncd saved before it overwrote"
          + " them or rolled them back. This warning also reports conflict copies that the warning"
          + " `files-displaced` omits: those that remain after `ssyncdctl files dismiss`, and those"
          + " made by ssyncd 1.0.0.",
      "Review `.ssyncd/aside/VERSION` below the file set's `path`, and copy any edits that you need"
          + " back into the file set. Delete the directories in `.ssyncd/aside` to clear the"
          + " warning. If the warning `files-displaced` also names these copies, run `ssyncdctl"
          + " files dismiss SET` before you delete them."),
  FILES_BEHIND(
      WarningTopic.FILES,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "A member lacks the live version of a file set",
      "Fix the cause named above. The daemon retries.",
      "A member has not installed the current version of a file set, because its `check` program"
          + " rejects the version, a file's owner is unknown on that host, or its disk is full. The"
          + " warning also appears if the member's `reload` program failed, or if the file set's"
          + " very first version was published and then rolled back.",
      "Fix the cause that the message names. The daemon retries."),
  FILES_SHRUNK(
      WarningTopic.FILES,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Most files of a file set have disappeared",
      "Check the mount, then run ssyncdctl files restore SET --last-known.",
      "More than half of a file set's files are gone on this host, its directory is missing, or"
          + " another file system is mounted there. ssyncd does not replicate the loss of these"
          + " files to the other members.",
      "Mount or create the directory. `ssyncdctl files restore SET --last-known` brings deleted"
          + " files back. If you deleted the files on purpose, run `ssyncdctl files write SET"
          + " --force` to delete them on all members."),
  FILES_ONE_COPY(
      WarningTopic.FILES,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Only one member has the live version of a file set",
      "Start another member of the file set, so that it makes a second copy.",
      "Only one member has the current version of a file set. That version is lost if that member's"
          + " disk fails.",
      "Start another member of the file set, so that it makes a second copy."),
  FILES_UNWATCHED(
      WarningTopic.FILES,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The kernel has no inotify watches left",
      "Raise fs.inotify.max_user_watches. Files are polled every 10 s.",
      "The kernel has no inotify watches left, so directories are polled every 10 s instead.",
      "Raise `fs.inotify.max_user_watches`."),
  FILES_SANDBOX(
      WarningTopic.FILES,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The systemd unit blocks a file set",
      "Add the directory to the unit's files.conf drop-in, and restart ssyncd.",
      "The daemon's systemd unit prevents it from updating a file set on this host. The directory"
          + " is read-only for the daemon, or the unit forbids the mount namespace in which the"
          + " file set's `check` program runs. Sticky sessions are not affected.",
      "Install [files.conf](../../deploy/systemd/files.conf) as a drop-in of the systemd unit, list"
          + " the file set's directory in that drop-in, and restart the daemon."),
  FILES_PROGRAM(
      WarningTopic.FILES,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "A file set's check or reload program cannot be run",
      "Install the program, or check its path. Sessions are not affected.",
      "A file set's `check` or `reload` program cannot be run, so ssyncd cannot install new"
          + " versions of the file set on this host. This warning appears in the daemon's log at"
          + " startup and in the output of `ssyncd --check`.",
      "Install the program, or check its path and permissions."),
  FILES_PLAIN_TEXT(
      WarningTopic.FILES,
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "Files are replicated without TLS",
      "Create certificates: ssyncd tls init",
      "Files, including private keys, travel between hosts in plain text. This warning appears only"
          + " in the daemon's log at startup and in the output of `ssyncd --check`.",
      "Set `cluster.tls`. `ssyncd tls init` creates certificates."),
  DATA_NOT_STARTED(
      WarningTopic.DATASETS,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A dataset has not been started",
      "Make the member with the data the leader; run ssyncdctl data start SET.",
      "A [dataset](../guides/datasets.md)  is configured in `data.sets`, but its replication has"
          + " not been started. ssyncd does not copy or change its data.",
      "On the member that holds the data, run `ssyncdctl switch master`, then `ssyncdctl data start"
          + " SET`."),
  DATA_NOT_LIVE(
      WarningTopic.DATASETS,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A dataset is not live on the leader",
      "Find a replica with ssyncdctl data; run ssyncdctl switch master there.",
      "The leader has not made a dataset writable, so applications cannot use it. `ssyncdctl"
          + " status` on the leader gives the cause.",
      "Start a member that has a replica, or run `ssyncdctl switch master` on one. `ssyncdctl data`"
          + " lists the replicas."),
  DATA_BEHIND(
      WarningTopic.DATASETS,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A replica of a dataset is out of date",
      "Run ssyncdctl status on that member; check data.limit and data.port.",
      "A member's replica of a dataset is missing or out of date, or that member reports a failure."
          + " A replica counts as out of date when it lags by more than three `data.every`"
          + " intervals plus one minute. A failover to that member would lose the newer data.",
      "Run `ssyncdctl status` on that member. Check that the member can reach the leader's"
          + " `data.port`, and that the bandwidth limit `data.limit` exceeds the rate at which"
          + " applications write to the dataset."),
  DATA_AWAY(
      WarningTopic.DATASETS,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "An absent member will soon need a full dataset transfer",
      "Start that member before its absence exceeds the data.away setting.",
      "An absent member can catch up by an incremental transfer only while the other members keep"
          + " the last dataset snapshot that it received. The other members keep that snapshot for"
          + " the time set in `data.away`. This warning means that the snapshot's retention time"
          + " ends within one day or has already ended.",
      "Start the absent member before `data.away` has elapsed. If it returns later, it needs a full"
          + " transfer of the dataset."),
  DATA_FULL(
      WarningTopic.DATASETS,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The pool of a dataset is full",
      "To free up space, lower data.keep or run ssyncdctl data drop NAME.",
      "The storage pool has too little free space for an incoming dataset snapshot, or less than"
          + " `data.min-free`. The daemon deletes old dataset snapshots first, and then stops"
          + " creating new ones.",
      "Make space in the pool: delete a preserved copy (unreplicated data that ssyncd kept) with"
          + " `ssyncdctl data drop NAME`, or lower `data.keep`. Replication then resumes. Deleting"
          + " files frees no space while the newest snapshot still contains them. To replace the"
          + " newest snapshot with one that lacks the deleted files, run `data snapshot SET`, then"
          + " `data pull SET` on each other balancer."),
  DATA_BUSY(
      WarningTopic.DATASETS,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "A dataset is still in use on the former leader",
      "Stop the program or remove the mount. hooks.draining can automate this.",
      "This member is no longer the leader, but a program, a mount, a loop device or an overlay"
          + " still uses the dataset. The daemon retries.",
      "Stop the program or remove the mount that the message names. On ZFS, `fuser -vm` finds it."
          + " To release the dataset automatically whenever this member stops being the leader,"
          + " configure the [`draining` hook](hooks.md#hooks)."),
  DATA_FAILED(
      WarningTopic.DATASETS,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "A dataset operation failed",
      "Fix the cause named above. The daemon retries.",
      "A dataset operation on this host failed. The daemon retries.",
      "Fix the cause that the message names. `ssyncd --check` tests the ZFS or btrfs programs and"
          + " the storage pools."),
  DATA_ASIDE(
      WarningTopic.DATASETS,
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "Unreplicated data was kept as a preserved copy",
      "Recover any files you need, then run ssyncdctl data drop NAME.",
      "A dataset on this host may contain changes that were never replicated. To avoid overwriting"
          + " those changes, ssyncd saved the data as a separate copy (a preserved copy).",
      "Copy the files that you need from the preserved copy into the writable dataset on the"
          + " leader. `ssyncdctl data drop NAME` destroys the preserved copy and clears the"
          + " warning."),
  DATA_NESTED(
      WarningTopic.DATASETS,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Part of a dataset's directory is not replicated",
      "Use plain directories, or list the paths in data.sets.NAME.unreplicated.",
      "The leader's dataset contains a nested btrfs subvolume or another file system. The nested"
          + " contents are not replicated, so the standbys are not ready for a failover.",
      "Convert the nested subvolume or file system to a plain directory, or make it a separate"
          + " dataset. If its contents need no replica, list its path in"
          + " `data.sets.NAME.unreplicated` on all members, and restart the members one by one."),
  DATA_STRAY(
      WarningTopic.DATASETS,
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "A standby has files at a dataset's live path",
      "Copy needed files to the live dataset, then delete them on this standby.",
      "This standby has files at the path where the dataset is mounted after a failover. These"
          + " files are not replicated. At a failover, ssyncd moves them out of the way and keeps"
          + " them as a preserved copy.",
      "Copy the files that you need into the writable dataset on the leader, and delete them on the"
          + " standby. If they reappear, use the `follower` [hook](hooks.md#hooks) to stop the"
          + " program that writes them."),
  DATA_DIFFER(
      WarningTopic.DATASETS,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Members declare different datasets",
      "Give all members the same data.sets, and restart them one by one.",
      "The datasets in `data.sets` differ between members.",
      "Make `data.sets` the same on all members, including witnesses, and restart them one by"
          + " one."),
  DATA_PORT(
      WarningTopic.DATASETS,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The dataset port cannot be opened",
      "Stop the process on that port, or change data.port. The daemon retries.",
      "This member cannot listen on `data.port`, so no member can fetch datasets from it. The"
          + " daemon retries.",
      "Stop the process that uses the port, or configure another port and restart."),
  ADDRESS_LOOPBACK(
      WarningTopic.HOST,
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "A member has a loopback address",
      "Use the member's network address, or correct /etc/hosts.",
      "A member's address resolves to loopback, but the cluster spans several hosts. Debian maps a"
          + " host's own name to 127.0.1.1 in `/etc/hosts`. This warning appears only in the"
          + " daemon's log at startup and in the output of `ssyncd --check`.",
      "Put the host's non-loopback IP address in `cluster.members`, or correct `/etc/hosts`."),
  BOUND_TO_LOOPBACK(
      WarningTopic.HOST,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "This member listens on a loopback address",
      "Correct this host's name in /etc/hosts or cluster.members, then restart.",
      "This member cannot connect to a member on another host, because its own address is a"
          + " loopback address. The other hosts are not at fault.",
      "Put the host's non-loopback IP address in `cluster.members`, or correct `/etc/hosts`. Then"
          + " restart this daemon."),
  NOT_LISTENING(
      WarningTopic.HOST,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "This member does not listen on its address",
      "Correct this member's DNS record, or set cluster.listen.",
      "The host name on which this member should listen does not resolve yet, or now resolves to an"
          + " address that the member cannot bind. The member retries every second.",
      "Correct the DNS record or `/etc/hosts`. Alternatively, set `cluster.listen` to a local IP"
          + " address and restart."),
  ADDRESS_UNRESOLVED(
      WarningTopic.HOST,
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "A member's host name does not resolve",
      "Use an IP address, or add the name to /etc/hosts.",
      "A host name in `cluster.members` does not resolve on this host. This warning appears only in"
          + " the daemon's log at startup and in the output of `ssyncd --check`.",
      "Use an IP address, or add the name to `/etc/hosts`."),
  ADDRESS_NOT_LOCAL(
      WarningTopic.HOST,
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
      WarningTopic.HOST,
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
      WarningTopic.HOST,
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
      WarningTopic.HOST,
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "A part of the setup could not be checked",
      "Run ssyncd --check as root, and check the resolver.",
      "ssyncd skipped a check of this host's setup, because a host name did not resolve within 2 s,"
          + " or the host's addresses or nftables rules could not be read. This warning appears"
          + " only in the daemon's log at startup and in the output of `ssyncd --check`.",
      "Run `ssyncd --check` as root, and check the resolver."),
  DISK_LOW(
      WarningTopic.HOST,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The disk of the Raft log is almost full",
      "Free up some space on the disk of the data directory.",
      "The disk of the Raft log has less than twice `cluster.min-free` of free space. Below"
          + " `cluster.min-free`, the member hands over leadership and stops replicating.",
      "Free up some disk space. The message names the directory, its free space and the minimum."),
  DISK_FULL(
      WarningTopic.HOST,
      Severity.CRITICAL,
      WarningPrivacy.PUBLIC,
      "The disk of the Raft log is full",
      "Free up space on the data directory's disk. The member then resumes.",
      "The member has stopped replicating or cannot start, because the disk of the Raft log has"
          + " less than `cluster.min-free` of free space. The daemon waits for free space."
          + " Meanwhile, `status` and `health` exit with code 2.",
      "Free up the amount of disk space that the message names. The member then starts"
          + " automatically."),
  DATA_DIRECTORY_GONE(
      WarningTopic.HOST,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The data directory was removed or replaced",
      "Restart this daemon while the other members are in sync.",
      "The data directory of a running member was removed or replaced.",
      "Restart the daemon while a majority of the other members is in sync. The restarted daemon"
          + " then copies the replicated state from the other members."),
  CONTROL_OPEN(
      WarningTopic.HOST,
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "The permissions of the control socket are too wide",
      "Set control.mode = \"0660\" and use groups: docs/guides/access.md",
      "`control.mode` lets every user on this host control the cluster with `ssyncdctl`, and even"
          + " delete its replicated records.",
      "Set `control.mode` to `0660`, and grant access through Unix groups: see [the guide to access"
          + " control](../guides/access.md)."),
  KEY_READABLE(
      WarningTopic.HOST,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The permissions of the TLS key are too wide",
      "Run chmod 600 on the private key file of cluster.tls.",
      "Every user on this host can read the private key of `cluster.tls`.",
      "Run `chmod 600` on the key."),
  OTHERS_CAN_CHANGE(
      WarningTopic.HOST,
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
      WarningTopic.HOST,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "A hook failed",
      "Read the hook's output in the daemon's log.",
      "A program in `hooks` returned an error, was killed by a signal, timed out or could not be"
          + " started. The warning lasts until the hook succeeds.",
      "The message names the hook and the cause. The daemon's log contains the hook's output."),
  HOOK_SKIPPED(
      WarningTopic.HOST,
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Hook runs were skipped",
      "Make the hooks faster, or shorten hooks.timeout.",
      "ssyncd skipped the oldest queued calls of hook programs, because the queue had reached its"
          + " limit of 64 calls.",
      "Make the hooks faster, or shorten `hooks.timeout`."),
  IMPORT_DISCONNECTED(
      WarningTopic.OLD_PAIR,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The legacy master is unreachable",
      "Check that the legacy master runs. The daemon retries.",
      "A running `ssyncdctl import` cannot reach the legacy master (the C++ ssyncd that it copies"
          + " sessions from). The import retries every 5 s, and requests all records again after it"
          + " reconnects.",
      "Check that the legacy master is running. The message gives the last error."),
  OLD_BACKUPS(
      WarningTopic.OLD_PAIR,
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "Legacy backups receive sessions in plain text",
      "Use a private network. Remove the legacy section after the migration.",
      "ssyncd sends all sessions, including their keys, in plain text to the legacy backups"
          + " (standbys that run the C++ ssyncd) that `legacy.allow` admits. This warning appears"
          + " only in the daemon's log at startup and in the output of `ssyncd --check`.",
      "Keep the backups that run the C++ ssyncd on a private network, and remove the `legacy`"
          + " section after the migration."),
  OLD_BACKUPS_NOT_SERVED(
      WarningTopic.OLD_PAIR,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The port for legacy backups cannot be opened",
      "Check legacy.listen. The daemon retries.",
      "The port in `legacy.listen` cannot be opened. The daemon retries.",
      "Fix the cause that the message names."),
  OLD_BACKUP_IDS(
      WarningTopic.OLD_PAIR,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Sessions with large ids are not sent to legacy backups",
      "There is no fix: the legacy protocol limits ids to 255.",
      "Sessions whose service or backend id is above 255 are not sent to standbys that run the C++"
          + " ssyncd, because that program would assign them to the wrong service or backend.",
      "There is no fix, because the C++ ssyncd's protocol limits service and backend ids to 255. A"
          + " failover to a host that runs the C++ ssyncd loses the sessions with larger ids."),
  OLD_BACKUP_PLACES(
      WarningTopic.OLD_PAIR,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "Sessions of unknown backends are not sent to legacy backups",
      "Give this host the same pound.cfg as the other members.",
      "Some sessions are not sent to standbys that run the C++ ssyncd, because the leader's"
          + " `pound.cfg` lacks their service or backend. The legacy protocol identifies a service"
          + " or backend by its order in `pound.cfg`, not by name.",
      "Make `pound.cfg` the same on all members, and restart each Pound whose file changed."
          + " If you change nothing, the warning clears when the unsent sessions expire."),
  OLD_BACKUP_SERVICES(
      WarningTopic.OLD_PAIR,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "A legacy backup stores the sessions of only one service per listener",
      "Avoid moving the VIP to that legacy backup, which lacks sessions.",
      "A Pound listener has sessions in several services, but a standby that runs the C++ ssyncd"
          + " stores the sessions of only one service per listener. The sessions of the listener's"
          + " other services are lost if that standby takes over.",
      "There is no fix for this defect of the C++ ssyncd. Avoid moving the VIP to a standby that"
          + " runs the C++ ssyncd."),
  LEGACY_SOCKET(
      WarningTopic.OLD_PAIR,
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The legacy control socket cannot be created",
      "Stop the C++ ssyncd, and check control.legacy-socket.",
      "`control.legacy-socket` cannot be created, because its path is in use or any user may"
          + " replace files in its directory. The daemon retries.",
      "Stop the C++ ssyncd, or fix the cause that the message names.");

  private static final String PLUG_IN_ADVICE =
      "See the manual of the plug-in or release that reports this warning.";

  private static final Map<String, WarningCatalogue> BY_CODE = new HashMap<>();

  static {
    for (WarningCatalogue entry : values()) {
      BY_CODE.put(entry.code, entry);
    }
  }

  private final String code = name().toLowerCase(Locale.ROOT).replace('_', '-');
  private final WarningTopic topic;
  private final Severity severity;
  private final WarningPrivacy privacy;
  private final String title;
  private final String advice;
  private final String meaning;
  private final String remedy;
  private final List<WarningField> fields;

  /**
   * Declares a warning.
   *
   * @param title a short sentence without a full stop; the status page shows it instead of a
   *     private warning's text
   * @param advice one line of at most 75 columns, printed below the warning
   * @param meaning the manual's explanation, in Markdown
   * @param remedy the manual's full advice, in Markdown
   * @param fields the warning's structured fields, apart from {@code member} and {@code subject},
   *     which any warning may have
   */
  WarningCatalogue(
      WarningTopic topic,
      Severity severity,
      WarningPrivacy privacy,
      String title,
      String advice,
      String meaning,
      String remedy,
      WarningField... fields) {
    this.topic = topic;
    this.severity = severity;
    this.privacy = privacy;
    this.title = title;
    this.advice = advice;
    this.meaning = meaning;
    this.remedy = remedy;
    this.fields = List.of(fields);
  }

  /**
   * Returns the catalogue entry for a warning code, or empty if the code comes from a plug-in or a
   * later release.
   */
  public static Optional<WarningCatalogue> find(String code) {
    return Optional.ofNullable(BY_CODE.get(code));
  }

  /**
   * Returns the severity of a warning. A warning that is not in this catalogue, such as one from a
   * plug-in, counts as DEGRADED.
   */
  public static Severity severityOf(Warning warning) {
    WarningCatalogue entry = BY_CODE.get(warning.code());
    return entry == null ? Severity.DEGRADED : entry.severity;
  }

  /**
   * Returns one line of advice for the operator. A warning that is not in this catalogue, such as
   * one from a plug-in, gets generic advice.
   */
  public static String adviceFor(Warning warning) {
    WarningCatalogue entry = BY_CODE.get(warning.code());
    return entry == null ? PLUG_IN_ADVICE : entry.adviceForOperator(warning);
  }

  /**
   * Creates a warning with this catalogue entry's code.
   *
   * @param text the event and its effect; the text must contain no client data if the status page
   *     may show this warning
   * @param values the warning's structured fields, such as {@code
   *     WarningField.MEMBER.withValue(name)}
   */
  public Warning createWarning(String text, WarningField.FieldValue... values) {
    Map<String, String> all = new HashMap<>();
    for (WarningField.FieldValue each : values) {
      all.put(each.field().key(), each.value());
    }
    return new Warning(code, text, all);
  }

  /** Returns whether the warning has this entry's code. */
  public boolean matches(Warning warning) {
    return code.equals(warning.code());
  }

  /**
   * Returns one line of advice for the operator. An override must tolerate missing fields, because
   * warnings from ssyncd 1.0.0 have none. The advice must not quote private data, because the
   * status page shows the advice without a password.
   */
  public String adviceForOperator(Warning warning) {
    return advice;
  }

  /** Returns the stable code, such as {@code two-nodes}. */
  public String code() {
    return code;
  }

  WarningTopic topic() {
    return topic;
  }

  Severity severity() {
    return severity;
  }

  WarningPrivacy privacyOnStatusPage() {
    return privacy;
  }

  String title() {
    return title;
  }

  String explanationForDocumentation() {
    return meaning;
  }

  String remedyTextForDocumentation() {
    return remedy;
  }

  List<WarningField> structuredFields() {
    return fields;
  }
}
