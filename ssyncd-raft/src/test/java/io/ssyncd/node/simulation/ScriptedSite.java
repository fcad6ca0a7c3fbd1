package io.ssyncd.node.simulation;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.internal.PurgeReport;
import io.ssyncd.node.runtime.Simulator;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.state.SessionTable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;

/** Three balancers, numbered from 0, whose faults and clients a test supplies step by step. */
public final class ScriptedSite implements AutoCloseable {
  public static final List<Integer> ALL = List.of(0, 1, 2);

  private final Simulator simulator;
  private final Trace trace;
  private final Site site;

  /** Boots the hosts, and lets the cluster form. */
  public ScriptedSite(long seed, ProxyKind proxies, Path directory) {
    simulator = new Simulator(seed);
    trace = new Trace(simulator, directory.toString());
    Site.Mode mode = proxies.isActiveActive() ? Site.Mode.ACTIVE_ACTIVE : Site.Mode.PRIORITY_GATE;
    site = new Site(simulator, trace, proxies, mode, ALL.size(), /* witnesses= */ 0, directory);
    site.hosts.forEach(Host::boot);
    runFor(Duration.ofSeconds(10));
  }

  public void runFor(Duration time) {
    simulator.runFor(time);
  }

  public int leader() {
    return site.log.leader().index;
  }

  public SessionTable committed() {
    return site.oracle.committed;
  }

  public void killDaemon(int host) {
    site.hosts.get(host).killDaemon();
  }

  public void startDaemon(int host) {
    site.hosts.get(host).startDaemon();
  }

  /** The host's daemon starts within three seconds. */
  public void reboot(int host) {
    site.hosts.get(host).cutPower();
    site.hosts.get(host).boot();
  }

  public void stepClock(int host, Duration step) {
    site.hosts.get(host).stepClock(step);
  }

  /** Withholds the others' status messages and wall-clock offsets from a host, but not the log. */
  public void setMissesStatusMessages(int host, boolean misses) {
    site.hosts.get(host).missesStatusMessages = misses;
  }

  /** Drops a host's requests for the cluster time. */
  public void setMissesClusterTime(int host, boolean misses) {
    setLosesRequests(host, MemberRequest.READ_TIME, misses);
  }

  /** Drops a host's requests and messages of one type. */
  public void setLosesRequests(int host, MemberRequest type, boolean loses) {
    if (loses) {
      site.hosts.get(host).lostRequests.add(type);
    } else {
      site.hosts.get(host).lostRequests.remove(type);
    }
  }

  /** Adds or removes the VIP on a host without keepalived's knowledge. */
  public void setStrayVip(int host, boolean present) {
    site.hosts.get(host).hasStrayVip = present;
  }

  /** Keeps a member from requesting leadership. */
  public void enterMaintenanceMode(int host) throws IOException {
    site.hosts.get(host).node.takeOutOfService(true);
  }

  public PurgeReport purgeAllRecords(int host)
      throws LogUnavailableException, InterruptedException {
    return site.hosts.get(host).node.purge(record -> true, /* dryRun= */ false);
  }

  public void purge(int host, Predicate<SessionRecord> filter)
      throws LogUnavailableException, InterruptedException {
    var unused = site.hosts.get(host).node.purge(filter, /* dryRun= */ false);
  }

  public void clear(int host, Scope scope) {
    var unused = site.hosts.get(host).node.clear(scope.kind(), scope);
  }

  /** Makes a member that has missed an entry catch up from a snapshot. */
  public void compactLeadersLog() {
    var unused = site.log.leader().log.snapshot();
    runFor(Duration.ofSeconds(1));
  }

  /** Returns the codes of the warnings that make {@code ssyncdctl status} exit with 1. */
  public List<String> faults(int host) {
    return Oracle.faults(site.hosts.get(host).node.status()).stream().map(Warning::code).toList();
  }

  /** Returns all events and log messages, for a failed assertion. */
  public String describe() {
    return String.join("\n", trace.lines(line -> true));
  }

  @Override
  public void close() {
    trace.close();
    simulator.close();
  }
}
