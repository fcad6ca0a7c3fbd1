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
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The balancers' daemons with the guide's settings, and a witness. With this fourth voter, two
 * balancers can reach each other without having a quorum. The drill takes keepalived's place: it
 * gives the VIP to the leader once the leader's track file allows that.
 */
final class Members implements AutoCloseable {
  private static final int TEMPORARY_FAILURE = 75;
  private static final String WITNESS = "witness";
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
    spec.setMemberNames("lb1", "lb2", "lb3", WITNESS).markAsWitness(WITNESS);
    spec.addMemberConfigLine(
        WITNESS, TLS_SECTION.formatted(!busyHost, tls.resolve(WITNESS), tls.resolve("ca.crt")));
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
    command.addAll(List.of("--member", WITNESS));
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

  /** Suspends the witness, and kills or suspends one balancer's daemon. */
  void breakQuorum(int index, boolean kill) throws IOException {
    daemons.member(WITNESS).suspend();
    if (kill) {
      kill(index);
    } else {
      member(index).suspend();
    }
  }

  /** Waits until the running daemons have noticed that they lack a quorum. */
  void awaitNoLeader() {
    Polling.until(
        "the end of the leader's term",
        () -> running().stream().allMatch(i -> status(i).path("leader").asText("").isEmpty()));
  }

  void restoreQuorum() {
    daemons.members().stream()
        .filter(member -> member.isAlive() && !member.isAliveAndNotSuspended())
        .forEach(TestClusterMember::resume);
    startMissing();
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
    return member(index).isAliveAndNotSuspended();
  }

  /** Returns the balancers whose daemons are neither dead nor suspended. */
  List<Integer> running() {
    return IntStream.range(0, Testbed.BALANCERS).filter(this::isRunning).boxed().toList();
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

  /** Runs {@code ssyncdctl unban} until only the balancers without a daemon are outstanding. */
  void unban(int index, String address) {
    ObjectNode request = newRequest("unban").put("client", address);
    Polling.until(
        "the unban of " + address,
        () -> {
          ControlSocketClient.Reply reply = ControlSocketRequests.send(member(index), request);
          if (reply.exitCode() != 0 && reply.exitCode() != TEMPORARY_FAILURE) {
            throw new IllegalStateException("The unban failed: " + reply);
          }
          return reply.exitCode() == 0 || reply.result().path("done").size() >= running().size();
        });
  }

  Holder awaitHolder() {
    return Polling.untilPresent("a leader whose track file lets it take the VIP", this::findHolder);
  }

  private Optional<Holder> findHolder() throws IOException {
    for (int index : running()) {
      TestClusterMember member = member(index);
      Path trackFile = member.keepalivedTrackFile();
      if (Files.exists(trackFile) && Files.readString(trackFile).strip().matches("\\d+")) {
        Optional<JsonNode> status =
            member.status().filter(json -> json.path("leader").asText().equals(member.name()));
        if (status.isPresent()) {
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
    return hasCommitted(index, table, List.of(key));
  }

  boolean hasCommitted(int index, String table, List<String> keys) {
    return records(index, table).map(item -> item.path("key").asText()).toList().containsAll(keys);
  }

  /** Returns whether the member has applied an entry with this key in which gpt0 is 1. */
  boolean hasCommittedTag(int index, String table, String key) {
    return records(index, table)
        .anyMatch(
            item -> item.path("key").asText().equals(key) && item.toString().contains("gpt0=1"));
  }

  private Stream<JsonNode> records(int index, String table) {
    ObjectNode request =
        newRequest("show").put("kind", "haproxy").put("scope", table).put("reveal", true);
    return ControlSocketRequests.send(member(index), request).items().stream();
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
