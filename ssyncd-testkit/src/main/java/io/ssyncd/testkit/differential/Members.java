package io.ssyncd.testkit.differential;

import static io.ssyncd.testkit.ControlSocketClient.newRequest;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import io.ssyncd.testkit.release.ControlSocketRequests;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Three daemons with the guide's settings. The drill takes keepalived's place: it gives the VIP to
 * the leader once the leader's track file allows that.
 */
final class Members implements AutoCloseable {
  private static final int TEMPORARY_FAILURE = 75;
  private static final String TLS_SECTION =
      """
      cluster.tls { enabled = %1$s, certificate = "%2$s.crt", key = "%2$s.key", ca = "%3$s" }\
      """;

  private final DaemonCluster daemons;

  /** The member that holds the VIP, and its Raft term. */
  record Holder(int index, long term) {}

  /**
   * Writes the configurations, given the {@code haproxy} section of each member.
   *
   * @param busyHost whether to omit TLS and lengthen the election timeout
   */
  Members(Path directory, List<String> haproxySections, boolean active, boolean busyHost) {
    Path tls = createCertificates(directory);
    ClusterSpec spec = ClusterSpec.inDirectory(directory).useProductionElectionTimeout();
    if (!active) {
      spec.addConfigLine("promotion.gate = strict");
    }
    if (busyHost) {
      spec.electionTimeout(Duration.ofSeconds(2));
    }
    for (int i = 0; i < haproxySections.size(); i++) {
      String name = "lb" + (i + 1);
      spec.addMemberConfigLine(name, haproxySections.get(i));
      spec.addMemberConfigLine(
          name, TLS_SECTION.formatted(!busyHost, tls.resolve(name), tls.resolve("ca.crt")));
    }
    daemons = spec.build();
  }

  /** Replaces {@link ClusterSpec#enableTls}, whose time limit an overloaded host can exceed. */
  private static Path createCertificates(Path directory) {
    Path tls = directory.resolve("tls");
    List<String> command = new ArrayList<>();
    command.add(UnpackedDistribution.currentBuild().ssyncdPath().toString());
    command.addAll(List.of("tls", "init", "--cluster", "test", "--dir", tls.toString()));
    command.addAll(List.of("--member", "lb1", "--member", "lb2", "--member", "lb3"));
    ExternalCommand.run(directory, command, DaemonCluster.TIMEOUT.multipliedBy(3)).assertSuccess();
    return tls;
  }

  private TestClusterMember member(int index) {
    return daemons.members().get(index);
  }

  void startMissing() {
    daemons.start();
  }

  void kill(int index) throws IOException {
    member(index).kill();
    Files.deleteIfExists(member(index).keepalivedTrackFile());
  }

  void awaitHealthy() {
    Polling.until(
        "exit code 0 of status on every member",
        () -> daemons.members().stream().allMatch(Members::isHealthy));
  }

  private static boolean isHealthy(TestClusterMember member) {
    try {
      return member.sendRequest(newRequest("status")).exitCode() == 0;
    } catch (IOException starting) {
      return false;
    }
  }

  /** Waits until every running daemon follows the same leader. */
  void awaitAllJoined() {
    daemons.awaitLeader();
  }

  boolean isRunning(int index) {
    return member(index).isAlive();
  }

  /** Waits for a leader, whether or not it could take a VIP. */
  Holder awaitLeader() {
    int index = daemons.members().indexOf(daemons.awaitLeader());
    return new Holder(index, status(index).required("term").asLong());
  }

  /** Runs {@code ssyncdctl purge --key} on one member, and repeats it after a temporary failure. */
  void purge(int index, String key) {
    ObjectNode request = newRequest("purge").put("key", key);
    Polling.until(
        "the purge of " + key,
        () -> ControlSocketRequests.send(member(index), request).exitCode() == 0);
  }

  Holder awaitHolder() {
    return Polling.untilPresent("a leader whose track file lets it take the VIP", this::findHolder);
  }

  private Optional<Holder> findHolder() throws IOException {
    for (TestClusterMember member : daemons.runningMembers()) {
      Path trackFile = member.keepalivedTrackFile();
      if (Files.exists(trackFile) && Files.readString(trackFile).strip().matches("\\d+")) {
        Optional<JsonNode> status =
            member.status().filter(json -> json.path("leader").asText().equals(member.name()));
        if (status.isPresent()) {
          int index = daemons.members().indexOf(member);
          return Optional.of(new Holder(index, status.get().required("term").asLong()));
        }
      }
    }
    return Optional.empty();
  }

  /** Returns false if the cluster refused the handover, for example to an unready member. */
  boolean tryHandOverTo(int index) {
    ObjectNode request = newRequest("switch").put("to", "master").put("timeoutSeconds", 20);
    ControlSocketClient.Reply reply = ControlSocketRequests.send(member(index), request);
    if (reply.exitCode() != 0 && reply.exitCode() != TEMPORARY_FAILURE) {
      throw new IllegalStateException("The handover failed: " + reply);
    }
    return reply.exitCode() == 0;
  }

  /** Returns whether the member has applied an entry with this key. */
  boolean hasCommitted(int index, String table, String key) {
    ObjectNode request = newRequest("show").put("kind", "haproxy").put("scope", table);
    return ControlSocketRequests.send(member(index), request).items().stream()
        .anyMatch(item -> item.path("key").asText().equals(key));
  }

  /**
   * Returns whether the member is still collecting changed counters for {@code haproxy.interval}.
   */
  boolean hasDeferredCounters(int index) {
    for (JsonNode queue : status(index).path("queues")) {
      if (queue.path("name").asText().equals("haproxy counters")) {
        return queue.required("depth").asInt() > 0;
      }
    }
    throw new IllegalStateException("The status lacks the queue 'haproxy counters'.");
  }

  private JsonNode status(int index) {
    return ControlSocketRequests.send(member(index), newRequest("status")).result();
  }

  /** Deletes the replicated entries of the selected tables. */
  void clearTables(Predicate<String> selected) {
    Polling.until(
        "the deletion of the tables' entries",
        () -> {
          TestClusterMember leader = daemons.awaitLeader();
          JsonNode counts =
              status(daemons.members().indexOf(leader)).path("sessions").path("haproxy");
          boolean cleared = true;
          for (String table : (Iterable<String>) counts::fieldNames) {
            if (selected.test(table) && counts.path(table).asInt() > 0) {
              ObjectNode request = newRequest("clear").put("kind", "haproxy").put("scope", table);
              cleared &= ControlSocketRequests.send(leader, request).exitCode() == 0;
            }
          }
          return cleared;
        });
  }

  String describe() {
    return daemons.describeMemberStatusesAndLogTails();
  }

  @Override
  public void close() {
    daemons.close();
  }
}
