package io.ssyncd.source.recent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.RecentKey;
import io.ssyncd.source.polled.SourceHealth;
import io.ssyncd.testkit.ClientNetwork;
import io.ssyncd.testkit.InMemoryReplicatedState;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("xt-recent")
class ConntrackEventsTest {
  private final SourceHealth health = new SourceHealth();
  private final AtomicInteger hints = new AtomicInteger();
  @TempDir private Path dir;
  private ConntrackEvents events = new ConntrackEvents(Conntrack.OFF, health);

  @AfterEach
  void stop() {
    events.stop();
  }

  private void start(String script) throws IOException {
    Path tool = dir.resolve("tool");
    Files.writeString(tool, "#!/bin/sh\n" + script);
    Files.setPosixFilePermissions(tool, PosixFilePermissions.fromString("rwx------"));
    events = new ConntrackEvents(Conntrack.by(tool), health);
    events.start(hints::incrementAndGet);
  }

  private long pid() throws IOException {
    return Long.parseLong(Files.readString(dir.resolve("pid")).strip());
  }

  private void awaitPid() {
    await().until(() -> Files.exists(dir.resolve("pid")) && pid() > 0);
  }

  @Test
  void reportsNewConnectionsAndTerminatesConntrackOnStop() throws Exception {
    start("echo \"$@\" > '" + dir + "/args'\necho $$ > '" + dir + "/pid'\necho x\nexec sleep 100");
    await().until(() -> hints.get() == 1);
    awaitPid();
    long tool = pid();

    assertThat(Files.readString(dir.resolve("args"))).isEqualTo("-E -e NEW\n");
    assertThat(events.isRunning()).isTrue();
    events.stop();
    await().until(() -> ProcessHandle.of(tool).isEmpty());
    assertThat(events.isRunning()).isFalse();
    assertThat(events.restartCount()).isZero();
  }

  @Test
  void rateLimitsReadingWhenConntrackPrintsEndlessly() throws Exception {
    start("echo $$ > '" + dir + "/pid'\nexec cat /dev/urandom");
    long began = System.nanoTime();
    await().until(() -> hints.get() >= 5);
    awaitPid();
    long read = 0;
    for (String line : Files.readAllLines(Path.of("/proc/" + pid() + "/io"))) {
      read += line.startsWith("wchar: ") ? Long.parseLong(line.substring(7)) : 0;
    }
    long reads = 1 + Duration.ofNanos(System.nanoTime() - began).toMillis() / 20;

    // Allow for bytes that were written but not yet read: 64 KB in the pipe, plus the blocked
    // write.
    assertThat(read).isLessThanOrEqualTo(reads * ConntrackEvents.READ_BYTES + 256 * 1024);
  }

  @Test
  void restartsFailedConntrackAndShowsItsOutputInAWarning() throws Exception {
    start("echo 'Operation not permitted'\nexit 1");

    await().until(() -> events.restartCount() >= 2);
    assertThat(health.warnings())
        .singleElement()
        .satisfies(
            warning -> {
              assertThat(warning.code()).isEqualTo("conntrack-failed");
              assertThat(warning.text()).contains("tool").contains("Operation not permitted");
            });
    events.stop();
    await().until(() -> health.warnings().isEmpty());
  }

  /**
   * Regression test: each change of leader leaked a conntrack process and the thread that waited
   * for it.
   */
  @Test
  void processThatIgnoresSigtermIsKilled() throws Exception {
    start("trap '' TERM\necho $$ > '" + dir + "/pid'\nwhile :; do sleep 1; done");
    awaitPid();
    long tool = pid();
    ProcessHandle running = ProcessHandle.of(tool).orElseThrow();

    events.stop();

    await().until(() -> !running.isAlive());
  }

  /**
   * Regression test: with a wrapper script, only the script was signalled, while its conntrack
   * child kept the pipe open.
   */
  @Test
  void stopKillsChildProcesses() throws Exception {
    start("sleep 1000 &\necho $! > '" + dir + "/pid'\nwait");
    awaitPid();
    ProcessHandle child = ProcessHandle.of(pid()).orElseThrow();

    events.stop();

    await().until(() -> !child.isAlive());
  }

  @Test
  void warnsWithExitCodeWhenConntrackExitsWithoutOutput() throws Exception {
    start("sleep 1000 &\nexit 3");

    await().until(() -> !health.warnings().isEmpty());
    assertThat(health.warnings().get(0).text()).contains("code 3");
  }

  @Test
  void warnsWhenConntrackIsNotInstalled() {
    events = new ConntrackEvents(Conntrack.by(dir.resolve("none")), health);
    events.start(hints::incrementAndGet);

    await().until(() -> !health.warnings().isEmpty());
    assertThat(health.warnings().get(0).text()).contains(dir.resolve("none").toString());
  }

  @Test
  void refusesToRunAWorldWritableProgram() throws Exception {
    Path tool = dir.resolve("tool");
    Files.writeString(tool, "#!/bin/sh\necho x\n");
    Files.setPosixFilePermissions(tool, PosixFilePermissions.fromString("rwxrwxrwx"));
    events = new ConntrackEvents(Conntrack.by(tool), health);
    events.start(hints::incrementAndGet);

    await().until(() -> !health.warnings().isEmpty());
    assertThat(health.warnings().get(0).text()).contains("chmod o-w");
    assertThat(hints.get()).isZero();
  }

  @Test
  void startsNoProcessWhenDisabled() {
    events.start(hints::incrementAndGet);

    assertThat(events.isRunning()).isFalse();
    assertThat(Conntrack.OFF.findProgram()).isEmpty();
  }

  /** Without conntrack events, polling would find the new client only after 15 s. */
  @Test
  void newClientIsReportedBeforeTheNextScheduledPoll() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "needs root for network namespaces");
    InMemoryReplicatedState intake = new InMemoryReplicatedState();
    try (ClientNetwork network = ClientNetwork.createWithClients(2)) {
      network.balancerNamespace().createRecentTable("T", false);
      RecentSource source =
          new RecentSource(
              new KernelTables(
                  RecentConfig.defaults()
                      .withProcDir(network.balancerNamespace().recentTablesDirectory())
                      .withConntrack(Conntrack.by(network.writeConntrackWrapperScript(dir)))
                      .withInterval(Duration.ofMinutes(1))));
      try {
        source.start(intake);
        // Keep sending packets, because events are lost until conntrack has subscribed.
        await()
            .until(
                () -> {
                  network.sendPacket(1);
                  return intake.table().get(key(1)) != null;
                });
        network.sendPacket(2);
        await().atMost(Duration.ofSeconds(8)).until(() -> intake.table().get(key(2)) != null);
      } finally {
        source.stop();
      }
    }
  }

  /**
   * No rule in the test's namespace uses conntrack, so the kernel tracks no connections and sends
   * no events.
   */
  @Test
  void warnsIfNewClientsProduceNoConntrackEvents() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "needs root for network namespaces");
    try (NetworkNamespace balancer = NetworkNamespace.create()) {
      balancer.createRecentTable("T", false);
      Path tool = dir.resolve("of-the-balancer");
      Files.writeString(
          tool, "#!/bin/sh\nexec ip netns exec " + balancer.name() + " conntrack \"$@\"\n");
      Files.setPosixFilePermissions(tool, PosixFilePermissions.fromString("rwx------"));
      RecentSource source =
          new RecentSource(
              new KernelTables(
                  RecentConfig.defaults()
                      .withProcDir(balancer.recentTablesDirectory())
                      .withConntrack(Conntrack.by(tool))));
      try {
        source.start(new InMemoryReplicatedState());
        int[] client = {0};
        await()
            .atMost(Duration.ofMinutes(1))
            .until(
                () -> {
                  String next = "10.9.0." + ++client[0];
                  balancer.addLoopbackAddress(next);
                  balancer.sendUdpPacketsToSelf(next, 1);
                  return source.status().warnings().stream()
                      .anyMatch(warning -> warning.code().equals("conntrack-silent"));
                });
      } finally {
        source.stop();
      }
    }
  }

  private static RecentKey key(int client) throws IOException {
    byte[] address = InetAddress.getByName(ClientNetwork.clientAddress(client)).getAddress();
    return new RecentKey("T", Bytes.of(address));
  }
}
