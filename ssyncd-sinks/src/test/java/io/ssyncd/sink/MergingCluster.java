package io.ssyncd.sink;

import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.Figure;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.TestCluster;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Function;

/**
 * An in-process cluster of three members with real endpoints, for testing how the leader merges
 * records forwarded by followers. Leadership and the VIP move only when the test moves them. Member
 * "a" starts with both.
 */
public final class MergingCluster implements AutoCloseable {
  public static final List<String> MEMBERS = List.of("a", "b", "c");
  private static final InetAddress VIP = InetAddress.getLoopbackAddress();

  public final TestCluster nodes;
  private final Path directory;
  private final Feed feed;

  /**
   * Starts the three members and elects member "a".
   *
   * @param standbySync whether followers continuously write replicated records to their proxy or
   *     kernel
   * @param open creates the endpoint for a member name
   */
  public MergingCluster(
      Path directory, Feed feed, boolean standbySync, Function<String, Endpoint> open)
      throws LogRefusedException {
    this.directory = directory;
    this.feed = feed;
    Kind kind = feed.kind();
    nodes = new TestCluster(directory, MEMBERS.toArray(String[]::new));
    nodes.feeds = List.of(feed);
    nodes.vip = List.of(VIP);
    nodes.endpoints = name -> List.of(factory(kind, name, open));
    if (standbySync) {
      nodes.materialise =
          new NodeConfig.Materialise(
              Set.of(kind), Map.of(), Map.of(kind, Duration.ofMillis(50)), 100, Set.of());
    }
    nodes.log.refuseTransfers(true);
    nodes.addresses.get("a").add(VIP);
    for (String name : MEMBERS) {
      nodes.start(name);
    }
    nodes.electAndAwaitIngest("a");
  }

  private static EndpointFactory factory(Kind kind, String name, Function<String, Endpoint> open) {
    return new EndpointFactory() {
      @Override
      public Kind kind() {
        return kind;
      }

      @Override
      public Endpoint open(Feed feed) {
        return open.apply(name);
      }
    };
  }

  public static void until(String description, Callable<Boolean> condition) {
    await(description)
        .atMost(TestCluster.AWAIT_TIMEOUT)
        .pollInterval(Duration.ofMillis(5))
        .until(condition);
  }

  /**
   * Assigns the VIP to the given members, removes it from all others, and waits until each member
   * has noticed.
   */
  public void assignVipTo(String... holders) {
    for (String name : MEMBERS) {
      boolean holds = List.of(holders).contains(name);
      nodes.addresses.get(name).retainAll(holds ? Set.of(VIP) : Set.of());
      if (holds) {
        nodes.addresses.get(name).add(VIP);
      }
      String expected = holds ? "here" : "elsewhere";
      until(expected, () -> nodes.node(name).status().address().vip().equals(expected));
    }
  }

  /**
   * Elects a member that does not hold the VIP, and waits until that member has written the
   * replicated records to its proxy or kernel.
   */
  public void electWithoutVip(String name) {
    nodes.log.elect(name);
    nodes.awaitState(name, NodeState.VERIFIED);
  }

  /**
   * Returns the records of the tested farms, tables or maps in the member's copy of the replicated
   * state.
   */
  public List<SessionRecord> records(String member) {
    TableView table = nodes.node(member).table();
    return table.counts().keySet().stream()
        .filter(feed::covers)
        .flatMap(scope -> table.records(scope).stream())
        .toList();
  }

  /** Returns how many records the member has forwarded to a leader and had acknowledged. */
  public long forwardedRecordCount(String member) {
    return (long)
        nodes.node(member).status().feeds().stream()
            .flatMap(status -> status.figures().stream())
            .filter(metric -> metric.name().equals("sessions_forwarded"))
            .mapToDouble(Figure::value)
            .sum();
  }

  /**
   * Stops a member once it has recorded that it was up to date, as every established member has.
   */
  public void stopEstablished(String name) {
    until("a saved time", () -> Files.exists(directory.resolve(name).resolve("current")));
    nodes.stop(name);
  }

  /** Starts a member so late that its usual look back misses the records of its outage. */
  public void startLate(String name) throws LogRefusedException {
    long nowMs = System.currentTimeMillis();
    until("older records", () -> System.currentTimeMillis() - nowMs > 3000);
    nodes.start(name);
  }

  @Override
  public void close() {
    nodes.close();
  }
}
