package io.ssyncd.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** A cluster of daemons on loopback, in which each balancer has a real HAProxy. */
public final class HaproxyCluster implements AutoCloseable {
  private final Map<String, HaproxyProcess> proxies = new LinkedHashMap<>();
  private final DaemonCluster daemons;

  /**
   * Writes all configuration files, and starts nothing.
   *
   * @param sections see {@link HaproxyProcess#configure}
   */
  public HaproxyCluster(ClusterSpec spec, String sections) throws IOException {
    for (String name : spec.names) {
      if (!spec.witnesses.contains(name)) {
        HaproxyProcess haproxy = new HaproxyProcess(spec.directory.resolve("haproxy-" + name));
        proxies.put(name, haproxy.configure(sections));
        spec.addMemberConfigLine(name, haproxy.ssyncdSection());
      }
    }
    daemons = spec.build();
  }

  /** Starts all processes, and returns the leader once every member is healthy. */
  public TestClusterMember start() throws IOException {
    for (HaproxyProcess haproxy : proxies()) {
      haproxy.start();
    }
    daemons.start();
    return awaitHealthy();
  }

  /** Waits until {@code status} exits with 0 on every member, and returns the leader. */
  public TestClusterMember awaitHealthy() {
    daemons.awaitLeader();
    daemons.awaitThat(
        "healthy members",
        () -> daemons.members().stream().allMatch(each -> each.runCtl("status").exitCode() == 0));
    return daemons.awaitLeader();
  }

  /** Waits until an HAProxy's table has at least the given number of entries. */
  public void awaitEntries(HaproxyProcess haproxy, String table, int count) {
    daemons.awaitThat(
        count + " entries in the HAProxy of " + haproxy.configFile(),
        () -> {
          try {
            return haproxy.entryCount(table) >= count;
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        });
  }

  public DaemonCluster daemons() {
    return daemons;
  }

  public List<HaproxyProcess> proxies() {
    return List.copyOf(proxies.values());
  }

  public HaproxyProcess haproxy(TestClusterMember member) {
    return Objects.requireNonNull(proxies.get(member.name()));
  }

  @Override
  public void close() {
    daemons.close();
    proxies().forEach(HaproxyProcess::close);
  }
}
