package io.ssyncd.demo;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.PoundCfgException;
import io.ssyncd.pound.standin.PoundCfgWriter;
import io.ssyncd.pound.standin.SimulatedSession;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Demonstrates a failover in half a minute. It starts three balancers, generates traffic, kills the
 * leader, and checks that the sticky sessions are in the new leader's Pound.
 */
public final class Demo {
  private static final String FARM = "shop";
  private static final int REQUESTS_PER_SECOND = 500;
  private static final Duration TRAFFIC_DURATION = Duration.ofSeconds(6);
  private static final Duration ELECTION_WAIT = Duration.ofSeconds(8);
  private static final long POLL_INTERVAL_MS = 20;

  private final PrintStream out;

  public Demo(PrintStream out) {
    this.out = out;
  }

  /**
   * Runs the demo for at most 30 s and deletes its temporary files.
   *
   * @return 0 if every committed session survived the failover, otherwise 1
   */
  public int run() throws IOException, InterruptedException {
    Path directory = Files.createTempDirectory("ssyncd-demo");
    List<DemoNode> nodes = new ArrayList<>();
    try {
      return run(directory, nodes);
    } catch (LogRefusedException | PoundCfgException e) {
      out.println("The demo cannot run on this machine: " + e.getMessage());
      return 1;
    } finally {
      Stream<CompletableFuture<Void>> closing =
          nodes.stream().map(node -> CompletableFuture.runAsync(node::close));
      CompletableFuture.allOf(closing.toArray(CompletableFuture[]::new)).join();
      OwnFiles.deleteRecursively(directory);
    }
  }

  private int run(Path directory, List<DemoNode> nodes)
      throws IOException, InterruptedException, LogRefusedException, PoundCfgException {
    out.println("Starting three balancers on this machine, each with a simulated Pound.");
    Farm farm = Farm.ofSpec(FARM, "3x600,2x600/2x600");
    Path poundCfg = directory.resolve("shop.cfg");
    Files.writeString(poundCfg, PoundCfgWriter.write(farm));
    // Backdate pound.cfg. If the file is newer than Pound's process, ssyncd cannot be sure that
    // Pound has loaded it. The simulated Pounds run in this JVM, which started before the file was
    // written.
    Files.setLastModifiedTime(poundCfg, FileTime.from(Instant.EPOCH));
    SortedMap<String, LogConfig.MemberAddress> members = allocateMemberAddresses();
    for (String name : members.keySet()) {
      nodes.add(DemoNode.start(name, members, farm, poundCfg, directory.resolve(name)));
    }
    Optional<DemoNode> first = awaitActiveLeader(nodes);
    if (first.isEmpty()) {
      out.println(
          "No leader was elected within "
              + ELECTION_WAIT.toSeconds()
              + " s. This machine may be overloaded; try again.");
      return 1;
    }
    DemoNode leader = first.get();
    out.printf(
        "%s is the leader. Clients are now creating sticky sessions in its Pound.%n%n",
        leader.name());
    generateTraffic(leader, nodes);
    return killLeaderAndCompareSessions(leader, nodes);
  }

  private void generateTraffic(DemoNode leader, List<DemoNode> nodes) throws InterruptedException {
    var traffic =
        leader
            .pound()
            .startSteadyTraffic(REQUESTS_PER_SECOND, TRAFFIC_DURATION, "customer-", 100_000);
    long began = System.nanoTime();
    for (long second = 1; !traffic.isDone(); second++) {
      long next = began + TimeUnit.SECONDS.toNanos(second);
      TimeUnit.NANOSECONDS.sleep(Math.max(0, next - System.nanoTime()));
      String held =
          nodes.stream()
              .map(node -> String.format("%s %,d", node.name(), node.sessionCount()))
              .collect(Collectors.joining(", "));
      out.printf(
          "%2d s  sessions in the leader's Pound: %,d; replicated: %s%n",
          second, leader.pound().sessionCount(), held);
    }
  }

  private int killLeaderAndCompareSessions(DemoNode leader, List<DemoNode> nodes)
      throws InterruptedException {
    List<DemoNode> others = nodes.stream().filter(node -> !node.equals(leader)).toList();
    // ssyncd writes a dummy session to test whether Pound sends session events. Exclude that
    // session, which is recognisable by its last access time of 1.
    List<SimulatedSession> sessionsAtCrash =
        leader.pound().sessions().stream().filter(session -> session.lastAccess() > 1).toList();
    long killed = System.nanoTime();
    leader.crash();
    out.printf("%nKilled the leader %s and its Pound.%n", leader.name());

    Optional<DemoNode> next = awaitActiveLeader(others);
    if (next.isEmpty()) {
      out.println("No new leader was elected within " + ELECTION_WAIT.toSeconds() + " s.");
      return 1;
    }
    long tookMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - killed);
    DemoNode newLeader = next.get();
    Set<String> newLeaderSessions =
        newLeader.pound().sessions().stream()
            .map(SimulatedSession::toDumpLine)
            .collect(Collectors.toSet());
    long lost = 0;
    for (SessionRecord acknowledged : newLeader.node().table().records(Scope.farm(FARM))) {
      var inPound = newLeader.node().known().here(acknowledged);
      if (inPound.isEmpty()
          || !newLeaderSessions.contains(toDumpLine((HttpSession) inPound.get()))) {
        lost++;
      }
    }
    long kept =
        sessionsAtCrash.stream()
            .map(SimulatedSession::toDumpLine)
            .filter(newLeaderSessions::contains)
            .count();
    out.printf(
        "%s is the new leader. Its Pound has %,d of %,d sessions, %,d ms after the kill.%n",
        newLeader.name(), kept, sessionsAtCrash.size(), tookMs);
    if (kept < sessionsAtCrash.size()) {
      out.printf(
          "Sessions created just before the kill and not yet committed: %,d%n",
          sessionsAtCrash.size() - kept);
    }
    out.printf("Committed sessions lost: %,d%n", lost);
    if (lost > 0) {
      newLeader.node().status().warnings().forEach(warning -> out.println(warning.text()));
    }
    return lost == 0 ? 0 : 1;
  }

  /** Formats a session in the same way as {@link SimulatedSession#toDumpLine}. */
  private static String toDumpLine(HttpSession session) {
    return session.key().listener()
        + " "
        + session.key().service()
        + " "
        + session.backend()
        + " "
        + session.key().key().hex()
        + " "
        + session.address().latin1()
        + " "
        + session.lastAccessMs() / 1000;
  }

  private static Optional<DemoNode> awaitActiveLeader(List<DemoNode> nodes)
      throws InterruptedException {
    long end = System.nanoTime() + ELECTION_WAIT.toNanos();
    while (true) {
      Optional<DemoNode> leader =
          nodes.stream().filter(DemoNode::isLeaderReplicatingSessions).findFirst();
      if (leader.isPresent() || System.nanoTime() >= end) {
        return leader;
      }
      TimeUnit.MILLISECONDS.sleep(POLL_INTERVAL_MS);
    }
  }

  static SortedMap<String, LogConfig.MemberAddress> allocateMemberAddresses() throws IOException {
    SortedMap<String, LogConfig.MemberAddress> members = new TreeMap<>();
    List<ServerSocket> taken = new ArrayList<>();
    try {
      for (String name : List.of("lb1", "lb2", "lb3")) {
        ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        taken.add(free);
        members.put(name, new LogConfig.MemberAddress("127.0.0.1", free.getLocalPort()));
      }
    } finally {
      for (ServerSocket socket : taken) {
        socket.close();
      }
    }
    return members;
  }
}
