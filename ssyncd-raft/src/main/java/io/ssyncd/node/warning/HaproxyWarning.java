package io.ssyncd.node.warning;

import java.util.List;

/** The warnings about HAProxy and its stick tables. */
public enum HaproxyWarning implements WarningType {
  HAPROXY_UNREACHABLE(
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "HAProxy is not reachable",
      "Check that HAProxy runs, and matches haproxy.peer and haproxy.name.",
      "ssyncd has had no peer connection to the local HAProxy for a second, or HAProxy refused the"
          + " handshake. The member counts as unable to serve clients.",
      "Start HAProxy, or correct the setting that the message names. See"
          + " [HAProxy](../guides/haproxy.md)."),
  HAPROXY_MALFORMED(
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The peer connection to HAProxy carried invalid data",
      "Check that haproxy.peer belongs to HAProxy 2.6 or later.",
      "A message was malformed or exceeded a limit, or HAProxy keeps omitting a server's name."
          + " ssyncd closes the connection and retries. No replicated entry is lost.",
      "Check which program listens on `haproxy.peer`. If it is HAProxy, report its version and the"
          + " message."),
  HAPROXY_TABLE_MISSING(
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
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "A removed stick table still has entries",
      "Wait until they expire, or run ssyncdctl clear haproxy TABLE.",
      "The cluster has entries for a stick table that neither this member nor the leader"
          + " replicates. They are written again if the table returns.",
      "Wait until the entries expire, or run `ssyncdctl clear haproxy TABLE`."),
  HAPROXY_TABLE_EXCLUDED(
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "haproxy.tables excludes a stick table",
      "Remove haproxy.tables to replicate all tables of the peers section.",
      "A stick table uses the `peers` section, but no pattern of `haproxy.tables` matches it. A"
          + " failover loses its entries.",
      "Remove `haproxy.tables`, or add the table to it. If the table should stay local, remove"
          + " `peers` from its `stick-table` line."),
  HAPROXY_TABLE_LOCAL(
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
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "HAProxy's admin socket is not usable",
      "Add a stats socket with level admin, or correct haproxy.admin-socket.",
      "ssyncd finds no admin socket, or the socket has failed for two seconds. Entries are still"
          + " replicated. Servers are not compared, so a standby is not ready if another balancer's"
          + " socket works. ssyncd cannot end the hold, and deleted entries are only"
          + " set to zero.",
      "Add `stats socket /run/haproxy/admin.sock mode 660 level admin` to the `global` section, and"
          + " reload HAProxy. The daemon must be allowed to open it. See [the admin"
          + " socket](../guides/haproxy.md#the-admin-socket)."),
  HAPROXY_SERVERS_UNCHECKED(
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "HAProxy's servers are not compared",
      "If this persists, run ssyncdctl status on the named balancer.",
      "Another balancer has not reported its servers, because its admin socket does not work or its"
          + " list is too large. `status` then cannot tell whether they have the same names,"
          + " addresses and health.",
      "Correct that balancer's [admin socket](../guides/haproxy.md#the-admin-socket)."),
  HAPROXY_SERVERS_DIFFER(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Replicated entries would lead to other servers",
      "Compare the servers and their health checks on all balancers.",
      "For three seconds, a server that entries refer to has been missing or down on this standby,"
          + " or has had another address than on the leader. The standby is not ready. In"
          + " active-active mode, every balancer also reports such a server if it is missing or"
          + " down here and works on any other. The leader stays ready.",
      "Finish the rollout of `haproxy.cfg`, or find out why the server is down here. With"
          + " `server-template`, add `srvkey addr` to the `stick-table` line. List backends whose"
          + " addresses differ on purpose in `haproxy.per-host-addresses`."),
  HAPROXY_RULES_DIFFER(
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "A standby has other stick rules than the leader",
      "Use the same stick rules on all balancers, and reload HAProxy.",
      "For three seconds, a backend of this standby has lacked a `stick` rule that the leader has"
          + " for a replicated table, or has had another rule before it or another `mode`."
          + " The standby is not ready.",
      "Finish the rollout of `haproxy.cfg`, or correct the rules that the message shows."),
  HAPROXY_RULES_UNCHECKED(
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "HAProxy's stick rules are not compared",
      "Reload HAProxy on that balancer, or see the cause in its status.",
      "ssyncd reads the stick rules from the files that HAProxy has loaded. On one balancer, such a"
          + " file is unreadable, or changed before the daemon connected to that HAProxy process."
          + " A rule in an `.if` block or with an environment variable has the same effect. The"
          + " position of the hold is not checked in files that are unreadable or changed.",
      "Reload HAProxy if the file has changed. Start HAProxy with absolute paths that the daemon"
          + " can read. In a container, mount their directory at the same path as on the host."),
  HAPROXY_BACKEND_DOWN(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A backend is down on this balancer only",
      "Check this host's route to the servers, and HAProxy's health checks.",
      "For five seconds, a backend has had no usable server on this member, while another"
          + " balancer's health checks pass. The member counts as unable to serve clients.",
      "Check the routes and firewall between this host and the servers. HAProxy's log says why"
          + " their checks fail. To exempt a backend, list it in `haproxy.ignore-health`."),
  HAPROXY_LOCAL_SERVICE(
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "A local service runs on few balancers",
      "Start the service here, or list its backend in haproxy.ignore-health.",
      "A backend is down on this member, and has a working local server on at most half of the"
          + " balancers. ssyncd treats it as a helper, such as an ACME client, so the member stays"
          + " ready.",
      "If clients need the service on every balancer, start it. Otherwise list its backend in"
          + " `haproxy.ignore-health`."),
  HAPROXY_TABLE_DIFFERS(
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
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A stick table is full",
      "Raise the table's size in haproxy.cfg, or haproxy.max-entries.",
      "HAProxy did not keep all entries that ssyncd wrote, or has more than twice"
          + " `haproxy.max-entries`. This does not move the VIP.",
      "Raise the table's `size` on all balancers, or the setting that the message names. Avoid"
          + " `nopurge`, because such a table ignores all updates from peers while it is full."),
  HAPROXY_MODE_DIFFERS(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The balancers have different modes",
      "Set the same haproxy.mode on all balancers.",
      "`haproxy.mode` is `active-active` on only some balancers. They then settle conflicts and"
          + " `clear table` by different rules, so a client can change its server.",
      "Set the same mode everywhere, and run `ssyncdctl reload`. Send clients to one balancer"
          + " until then."),
  HAPROXY_ONLY_ACTIVE_ACTIVE(
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "Only HAProxy is active-active",
      "Send the clients of Pound, nftables and xt_recent to the leader only.",
      "`haproxy.mode` is `active-active`, and the member also replicates Pound sessions, nftables"
          + " maps or xt_recent tables. Those remain active-standby.",
      "Give those farms one VIP that follows the leader. See"
          + " [Active-active](../guides/active-active.md#limits)."),
  HAPROXY_RELEASE_FAULTY(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "This HAProxy release withholds updates",
      "Follow the message, or install this HAProxy branch's newest release.",
      "HAProxy 3.0 before 3.0.5 and 3.2 before 3.2.8 can fail to report a change to an entry that a"
          + " peer wrote. In active-active mode, a move or a ban then reaches the other balancers"
          + " only after a full read. Debian 12's 2.6.12 and other releases from before October"
          + " 2023 replicate nothing if the `peers` section has more tables than"
          + " `tune.peers.max-updates-at-once`, which is 200 by default.",
      "Install the newest release of that branch, or raise that setting as the message says. Plain"
          + " peers have the same faults."),
  HAPROXY_HOLD_MISSING(
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "A reload of HAProxy can move clients or skip bans",
      "Change haproxy.cfg as the message says, and reload HAProxy.",
      "A frontend uses a replicated or summed table, a replicated map or replicated server states,"
          + " and no effective hold precedes that use. Or the path of the peer socket is not valid"
          + " in HAProxy's chroot, so a reload loses entries. The member stays ready.",
      "Add or move [the hold](../guides/haproxy.md#hold-clients-until-the-tables-are-filled), or"
          + " correct [the path](../guides/haproxy.md#if-haproxy-has-a-chroot), as the message"
          + " says."),
  HAPROXY_BACKENDS_DIFFER(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A backend command has not reached all balancers",
      "Send the same backend commands to every balancer.",
      "For five seconds, another balancer has served a backend that is unpublished or deleted"
          + " here, or that it got from `add backend` and this one lacks. These commands of HAProxy"
          + " 3.4 are not replicated. A member is not ready if the leader serves that backend, but"
          + " the VIP does not move.",
      "Repeat the commands on the other balancers, or undo them. A reload also undoes them, so"
          + " change `haproxy.cfg` too. To exempt a backend, list it in `haproxy.ignore-health`."),
  HAPROXY_SUMS_INVALID(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A summed table is not set up correctly",
      "Change haproxy.cfg as the message says, and reload HAProxy.",
      "A table in `haproxy.summed-tables` is not shared, has no `expire`, or has plain peers; or"
          + " its `NAME.others` is missing, differs, or is tracked by a rule. A limit then does not"
          + " hold across the balancers.",
      "Add the lines from the message, and reload HAProxy. See"
          + " [Active-active](../guides/active-active.md#rate-limits)."),
  HAPROXY_SUMS_INCOMPLETE(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "The sums lack some requests",
      "Give all balancers the same summed tables, or raise haproxy.max-entries.",
      "A reachable balancer has sent no counters for five seconds, or its table differs. The"
          + " warning also lasts for a minute after the shares of all balancers have exceeded twice"
          + " `haproxy.max-entries`. Further keys are then limited on each balancer separately.",
      "Upgrade the named member, and give it the same `haproxy.summed-tables` and tables. For too"
          + " many keys, shorten `expire` or raise `haproxy.max-entries`."),
  HAPROXY_SUMMED_TABLE_STICKS(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A summed table stores servers or tags",
      "Keep counters in a summed table, and servers and tags in another.",
      "A summed table is not replicated, so its servers and tags stay on one balancer.",
      "Add the tables from the message, point the tracking rules at them, and correct"
          + " `haproxy.summed-tables`."),
  HAPROXY_COUNTERS_UNSUMMED(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "An active-active table stores counters",
      "Keep counters in a table that haproxy.summed-tables lists.",
      "A replicated table keeps the highest count of any balancer, not the sum. With three"
          + " balancers, a limit can admit three times as many requests.",
      "Add the lines from the message, and add `NAME.others` to the rule's count. Remove counters"
          + " that no rule reads."),
  HAPROXY_GPC0_UNSUMMED(
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "gpc0 is replicated, not summed",
      "Change nothing if gpc0 is a ban flag. Move a count to a summed table.",
      "The only counter of a replicated active-active table is `gpc0`. That works as a ban flag. As"
          + " a count, it misses increments that several balancers make at the same time.",
      "Keep a ban flag in this table, because summed tables are not stored on disk. Using `gpt0`"
          + " instead ends the notice. Move a count to a summed table."),
  HAPROXY_CONNECTIONS_UNSUMMED(
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "conn_cur is not summed",
      "Remove conn_cur from NAME.others.",
      "`NAME.others` stores `conn_cur`, which HAProxy ignores in a peer's updates by default.",
      "Remove `conn_cur` from `NAME.others`, and divide a limit on open connections by the number"
          + " of balancers."),
  HAPROXY_SERVERS_HELD(
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "Servers are held in maintenance",
      "List them with ssyncdctl overrides list.",
      "An operator has put these servers into maintenance or drained them. The state applies on all"
          + " balancers, and survives reloads and restarts.",
      "When the work is done, set the servers to `ready` through the cluster socket, or run"
          + " `ssyncdctl overrides reset BACKEND/SERVER`."),
  HAPROXY_OVERRIDES_SUPERSEDED(
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "This balancer lacks an overridden server or file",
      "Deploy the same files on all balancers.",
      "This HAProxy has not loaded the server or the file of an override. The override still"
          + " applies on the other balancers.",
      "Deploy the same files everywhere, and reload HAProxy. An override that no balancer needs is"
          + " deleted."),
  HAPROXY_OVERRIDES_UNAPPLIED(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "Run-time changes are missing on this balancer",
      "Correct the cause, or run ssyncdctl overrides reset.",
      "HAProxy refused a committed change, or cannot be reached through its admin socket. ssyncd"
          + " retries every two seconds. The member is not ready unless the change is a deletion.",
      "Correct the cause that the message names, or remove the change with `ssyncdctl overrides"
          + " reset`."),
  HAPROXY_OVERRIDES_CONTRADICTED(
      Severity.DEGRADED,
      WarningPrivacy.PUBLIC,
      "A local command contradicts an override",
      "Repeat the command on the cluster socket, or end the override.",
      "A command to HAProxy's own socket, Lua or a rule has changed an overridden server, key or"
          + " certificate on this balancer. That change stays until the next reload.",
      "If the change should apply everywhere, send it to the cluster socket. Otherwise run the"
          + " `ssyncdctl overrides reset` of the message, or reload HAProxy."),
  HAPROXY_OVERRIDES_VOLATILE(
      Severity.NOTICE,
      WarningPrivacy.PUBLIC,
      "Overrides need the daemon after a reload",
      "Load ssyncd-overrides.lua in haproxy.cfg.",
      "HAProxy does not apply the overrides at its start, because it lacks the script for that, or"
          + " because the script's files are unreadable or cannot be saved.",
      "Follow [Set up](../guides/haproxy-runtime.md#set-up), or correct the cause that the message"
          + " names."),
  HAPROXY_CLUSTER_SOCKET(
      Severity.DEGRADED,
      WarningPrivacy.PRIVATE,
      "The cluster socket is missing",
      "Correct haproxy.cluster-socket.",
      "ssyncd cannot create `haproxy.cluster-socket`. It never replaces another file, a socket that"
          + " is in use, or HAProxy's own socket. Overrides from other balancers still apply.",
      "Correct the cause that the message names, or choose another path."),
  HAPROXY_PEER_OPEN(
      Severity.NOTICE,
      WarningPrivacy.PRIVATE,
      "HAProxy's peer socket is a TCP port",
      "Bind the peers section to a Unix socket with mode 600.",
      "The peers protocol has no authentication. Anyone who can connect to the port can read and"
          + " change the stick tables, and can crash HAProxy 2.6 and 3.0.",
      "Use a Unix socket, or restrict the port with a firewall.");

  @SuppressWarnings("ImmutableEnumChecker") // The record holds an unmodifiable list.
  private final Definition definition;

  HaproxyWarning(
      Severity severity,
      WarningPrivacy privacy,
      String title,
      String advice,
      String meaning,
      String remedy) {
    definition =
        new Definition(
            WarningTopic.HAPROXY, severity, privacy, title, advice, meaning, remedy, List.of());
  }

  @Override
  public Definition definition() {
    return definition;
  }
}
