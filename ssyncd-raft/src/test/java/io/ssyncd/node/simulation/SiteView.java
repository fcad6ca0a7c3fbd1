package io.ssyncd.node.simulation;

import io.ssyncd.node.internal.PurgeReport;
import io.ssyncd.node.runtime.Simulator;
import io.ssyncd.session.SessionKey;
import io.ssyncd.table.state.SessionTable;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Lets a {@link ProxyKind} add its own clients and checks to a history. Balancers are numbered from
 * 0, in the order in which their proxies were created.
 */
public final class SiteView {
  /** The history itself uses no client from this number on. */
  public static final int FIRST_CLIENT = 100;

  private final History history;
  private final Site site;

  SiteView(History history, Site site) {
    this.history = history;
    this.site = site;
  }

  public Simulator simulator() {
    return site.simulator;
  }

  public int balancerCount() {
    return site.balancers().size();
  }

  /** Returns the balancers that receive clients now. */
  public List<Integer> serving() {
    List<Host> hosts =
        site.mode == Site.Mode.ACTIVE_ACTIVE ? history.routedTo() : site.keepalived.holders();
    return hosts.stream().filter(host -> host.proxyRuns).map(host -> host.index).toList();
  }

  /** Returns the member that leads with a quorum, which may be a witness, or -1. */
  public int leader() {
    Host leader = site.log.leader();
    return leader == null ? -1 : leader.index;
  }

  /** Returns whether the daemon has started, and is neither paused nor stopping. */
  public boolean daemonRuns(int balancer) {
    Host host = site.hosts.get(balancer);
    return host.node != null && host.isDaemonActive();
  }

  public boolean isConnected(int member, int other) {
    return site.isConnected(site.hosts.get(member), site.hosts.get(other));
  }

  public SessionTable committed() {
    return site.oracle.committed;
  }

  public void afterEachCommit(Runnable check) {
    site.oracle.afterCommit = check;
  }

  /** Starts a purge, which may fail during a fault. */
  public void purge(int balancer, Set<SessionKey> keys, Consumer<PurgeReport> onSuccess) {
    history.command(
        site.hosts.get(balancer),
        "purge of " + keys.size() + " clients",
        node -> {
          PurgeReport report =
              node.purge(record -> keys.contains(record.key()), /* dryRun= */ false);
          if (report.unsearched().isEmpty()) {
            onSuccess.accept(report);
          }
        });
  }

  public void trace(int client, String event) {
    site.trace(client, event);
  }

  public void count(Exemption exemption) {
    site.oracle.exemptions.merge(exemption, 1L, Long::sum);
  }

  /** Returns the error that fails the history, and prints this client's events. */
  public AssertionError violation(int client, String message) {
    return new Oracle.Violation(client, message);
  }
}
