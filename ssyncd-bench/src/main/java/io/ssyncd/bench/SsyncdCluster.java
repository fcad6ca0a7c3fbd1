package io.ssyncd.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.pound.standin.SimulatedSession;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.RestartablePoundSimulator;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Three daemons with the default settings and the launcher's JVM flags. Like the other products,
 * they use no TLS unless the benchmark is asked to.
 *
 * <p>Each daemon has a simulated Pound. The leader's Pound generates the load itself, with one
 * socket write per session. The simulators do not imitate the CPU time that a real Pound needs to
 * store a session, because all members share this machine's cores.
 */
final class SsyncdCluster implements MeasuredCluster {
  /** Settings that replace the defaults, separated by semicolons. */
  static final String SETTINGS = System.getProperty("ssyncd.bench.settings", "");

  /** The port after the Raft port is the default {@code data.port}. */
  private static final int METRICS_PORT = Host.PORT + 2;

  private final Path runDirectory = createRunDirectory();
  private final DaemonCluster cluster;
  private final TestClusterMember leader;
  private final long term;
  private int sessions;

  /** Starts the Pounds and the daemons, and waits until the leader replicates sessions. */
  SsyncdCluster(Path directory) throws IOException {
    this(directory, UnpackedDistribution.currentBuild());
  }

  SsyncdCluster(Path directory, UnpackedDistribution release) throws IOException {
    ClusterSpec spec = SystemBench.threeMemberSpec(directory);
    addConfiguredSettings(spec);
    cluster = spec.build();
    try {
      for (TestClusterMember member : cluster.members()) {
        install(member, release, runDirectory);
        startPoundWithControlSocket(member);
      }
      leader = cluster.start().awaitLeader();
      term = readTerm(leader);
    } catch (IOException | RuntimeException | AssertionError e) {
      close();
      throw e;
    }
  }

  /**
   * The directory holds keepalived's track files in memory, as {@code /run} does in the examples.
   */
  static Path createRunDirectory() throws IOException {
    return Files.createTempDirectory(Path.of("/dev/shm"), "ssyncd-bench");
  }

  /** Prepares a member to run the release with its default settings. */
  static void install(TestClusterMember member, UnpackedDistribution release, Path runDirectory)
      throws IOException {
    member.setInstalledDistribution(release);
    restoreDefaults(member);
    member.replaceInConfigFile(
        member.keepalivedTrackFile().toString(), runDirectory.resolve(member.name()).toString());
  }

  static void addConfiguredSettings(ClusterSpec spec) {
    Stream.of(SETTINGS.split(";", -1))
        .map(String::strip)
        .filter(line -> !line.isEmpty())
        .forEach(spec::addConfigLine);
  }

  /** Removes the test kit's Raft timers, and enables the metrics listener that it turns off. */
  static void restoreDefaults(TestClusterMember member) throws IOException {
    Path file = member.configFile();
    Files.writeString(
        file, Files.readString(file).replaceAll("(?m)^ +(election-timeout|heartbeat) = .*\n", ""));
    member.replaceInConfigFile(
        "metrics { listen = off }",
        "metrics { listen = \"%s:%d\" }".formatted(member.host().address(), METRICS_PORT));
  }

  /**
   * Adds a {@code Control} line, as in Zevenet's farms, to the file that the first start writes.
   */
  private static void startPoundWithControlSocket(TestClusterMember member) throws IOException {
    pound(member).start();
    Path file = member.poundConfig(SystemBench.FARM);
    Files.writeString(
        file, "Control \"" + file.resolveSibling("control") + "\"\n" + Files.readString(file));
    pound(member).process().restartWorker();
  }

  static long readTerm(TestClusterMember member) {
    return member
        .status()
        .orElseThrow(() -> new IllegalStateException(member.describeStatusAndLogTail()))
        .required("term")
        .asLong();
  }

  private static RestartablePoundSimulator pound(TestClusterMember member) {
    return member.pound(SystemBench.FARM);
  }

  private List<TestClusterMember> standbys() {
    return cluster.members().stream().filter(member -> member != leader).toList();
  }

  Path leaderControlSocket() {
    return leader.controlSocket();
  }

  @Override
  public List<Long> memberPids() {
    return Stream.concat(Stream.of(leader), standbys().stream())
        .map(member -> member.daemonProcess().pid())
        .toList();
  }

  @Override
  public List<Long> simulatorPids() {
    return cluster.members().stream().map(member -> pound(member).process().pid()).toList();
  }

  /** Returns when all members have applied the sessions. The standbys' Pounds may still lag. */
  @Override
  public void createRecords(SessionKeyGenerator keys, int count) {
    pound(leader).simulateClientRequests(keys.prefix(), count);
    sessions += count;
    awaitApplied();
  }

  @Override
  public void createRecordsAtRate(SessionKeyGenerator keys, int perSecond, int seconds) {
    pound(leader).runSimulatorCommand("rate " + perSecond + " " + seconds + " " + keys.prefix());
    pound(leader).runSimulatorCommand("wait");
    sessions += perSecond * seconds;
  }

  /** Polls one member at a time, because each status request costs that member CPU time. */
  private void awaitApplied() {
    for (TestClusterMember member : cluster.members()) {
      cluster.awaitThat(
          sessions + " sessions on " + member.name(),
          () ->
              readStatusInFirstTerm(member).at("/sessions/http/" + SystemBench.FARM).asInt()
                  >= sessions);
    }
  }

  private JsonNode readStatusInFirstTerm(TestClusterMember member) {
    return member
        .status()
        .filter(status -> status.required("term").asLong() == term)
        .orElseThrow(
            () ->
                new IllegalStateException(
                    member.name()
                        + " is unreachable or has left term "
                        + term
                        + ", so the results are invalid."
                        + cluster.describeMemberStatusesAndLogTails()));
  }

  /** Waits until the standbys' Pounds hold as many sessions as were created. */
  void awaitStandbyPounds() {
    for (TestClusterMember standby : standbys()) {
      cluster.awaitThat(
          sessions + " sessions in the Pound of " + standby.name(),
          () -> pound(standby).sessionCount() >= sessions);
    }
  }

  /** Also requires that all three Pounds assign the same backend to each session. */
  @Override
  public void verify() {
    awaitApplied();
    cluster.awaitSessionCount(SystemBench.FARM, sessions);
    awaitStandbyPounds();
    long expected = checksumOfPound(leader);
    for (TestClusterMember standby : standbys()) {
      cluster.awaitThat(
          "the leader's sessions in the Pound of " + standby.name(),
          () -> checksumOfPound(standby) == expected);
    }
  }

  /** Ignores canaries and last-access times, which differ between the Pounds. */
  private static long checksumOfPound(TestClusterMember member) {
    try {
      long sum = 0;
      for (SimulatedSession session : pound(member).process().sessions()) {
        String key = new String(session.key(), StandardCharsets.ISO_8859_1);
        if (SessionKeyGenerator.isPadded(key)) {
          sum += Integer.toUnsignedLong(key.hashCode()) * (session.backend() + 1L);
        }
      }
      return sum;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    cluster.close();
    try {
      SystemBench.deleteRecursively(runDirectory);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
