package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.SimulatedSession;
import io.ssyncd.pound.standin.SimulatorControlSocketServer;
import io.ssyncd.pound.standin.SimulatorSessionType;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.RealPound;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/**
 * Measures how fast a daemon with default settings fills an empty real Pound, with and without a
 * usable control socket. The time runs from the appearance of the restarted Pound's sockets until
 * the daemon has written all sessions and read them back. poundctl then checks every backend. A
 * second figure ends earlier, when Pound has all sessions and the member reports that it is ready.
 */
final class PoundFillBenchmark {
  private static final String CONTROL = "controlSocketPerSecond";
  private static final String SESSION = "sessionSocketPerSecond";
  private static final int BACKENDS = 4;

  private final Path directory;
  private final int sessions;

  PoundFillBenchmark(Path directory, int sessions) {
    this.directory = directory;
    this.sessions = sessions;
  }

  void run(int rounds, ObjectNode out) throws IOException {
    BenchmarkResults results = new BenchmarkResults();
    for (int round = 0; round < rounds; round++) {
      measure(directory.resolve("control" + round), /* useControlSocket= */ true, results);
      measure(directory.resolve("session" + round), /* useControlSocket= */ false, results);
    }
    out.put("sessions", sessions);
    results.writeToJson(out);
    results.writeRatio(out, "controlToSessionSocket", CONTROL, SESSION);
  }

  private void measure(Path where, boolean useControlSocket, BenchmarkResults results)
      throws IOException {
    ClusterSpec spec =
        SystemBench.baseClusterSpec(where)
            .setMemberNames("lb1")
            .useProductionElectionTimeout()
            .addFarm(farm());
    try (DaemonCluster cluster = spec.build()) {
      TestClusterMember member = cluster.member("lb1");
      try (RealPound pound = RealPound.start(member.directory().resolve("pound"), farm())) {
        Path control = pound.sessionSocket().resolveSibling("pound.ctl");
        Path hidden = control.resolveSibling("hidden.ctl");
        createSessions(control);
        Map<String, Integer> expected = backendsByKey(pound);
        member.start();
        cluster.awaitLeader();
        cluster.awaitSessionCount(SystemBench.FARM, sessions);
        if (!useControlSocket) {
          // The daemon then falls back at once, and poundctl can still check the result.
          Files.move(control, hidden);
          Files.createFile(control);
        }

        int logOffset = member.readDaemonLog().length();
        pound.restartWorker();
        long daemonPid = member.daemonProcess().pid();
        double daemonBefore = cpuMicros(daemonPid);
        long began = System.nanoTime();
        String readBack = "(pid " + pound.pid() + ") with " + sessions + " sessions";
        awaitAnyLogMessage(member, logOffset, " is ready.", readBack);
        double secondsUntilReady = (System.nanoTime() - began) / 1e9;
        awaitAnyLogMessage(member, logOffset, readBack);
        double seconds = (System.nanoTime() - began) / 1e9;
        String socket = useControlSocket ? "controlSocket" : "sessionSocket";
        results.add(socket + "DaemonMicrosEach", (cpuMicros(daemonPid) - daemonBefore) / sessions);
        results.add(socket + "PoundMicrosEach", cpuMicros(pound.pid()) / sessions);

        if (!useControlSocket) {
          Files.move(hidden, control, StandardCopyOption.REPLACE_EXISTING);
        }
        if (!backendsByKey(pound).equals(expected)) {
          throw new IllegalStateException("Pound's sessions differ after the fill");
        }
        results.add(socket + "PerSecondUntilReady", sessions / secondsUntilReady);
        results.add(useControlSocket ? CONTROL : SESSION, sessions / seconds);
      }
    }
  }

  private static void awaitAnyLogMessage(TestClusterMember member, int offset, String... texts) {
    Awaitility.await("the daemon logs one of " + List.of(texts))
        .atMost(DaemonCluster.TIMEOUT)
        .pollInterval(Duration.ofMillis(20))
        .until(() -> Stream.of(texts).anyMatch(member.readDaemonLog().substring(offset)::contains));
  }

  private static double cpuMicros(long pid) {
    return ProcessHandle.of(pid)
            .flatMap(process -> process.info().totalCpuDuration())
            .orElseThrow()
            .toNanos()
        / 1e3;
  }

  private static Farm farm() {
    Farm.SimulatedService service =
        new Farm.SimulatedService(
            "web",
            SimulatorSessionType.COOKIE,
            "sid",
            3600,
            Collections.nCopies(BACKENDS, Farm.SimulatedBackend.of("127.0.0.1", 0)));
    return new Farm(
        SystemBench.FARM, List.of(new Farm.SimulatedListener("127.0.0.1", 0, List.of(service))));
  }

  /** Adds the sessions as {@code poundctl -N} of Pound 2.8a.15 does, without a process for each. */
  private void createSessions(Path control) throws IOException {
    ByteBuffer command =
        ByteBuffer.allocate(4 * Integer.BYTES + 128).order(ByteOrder.nativeOrder());
    for (int i = 0; i < sessions; i++) {
      command
          .clear()
          .putInt(SimulatorControlSocketServer.ADD_SESSION)
          .putInt(0)
          .putInt(0)
          .putInt(i % BACKENDS);
      UUID key = UUID.nameUUIDFromBytes(Integer.toString(i).getBytes(StandardCharsets.US_ASCII));
      command.put(key.toString().replace("-", "").getBytes(StandardCharsets.US_ASCII));
      try (SocketChannel connection = SocketChannel.open(UnixDomainSocketAddress.of(control))) {
        connection.write(command.clear());
      }
    }
  }

  private static Map<String, Integer> backendsByKey(RealPound pound) throws IOException {
    return pound.sessions().stream()
        .filter(session -> !session.keyText().contains("ssyncd-canary-"))
        .collect(Collectors.toMap(SimulatedSession::keyText, SimulatedSession::backend));
  }
}
