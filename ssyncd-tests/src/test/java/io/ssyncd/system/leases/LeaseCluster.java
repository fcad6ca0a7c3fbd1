package io.ssyncd.system.leases;

import static io.ssyncd.system.leases.LeaseWorkload.MEMBERS;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.DaemonProcess;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.MovableClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;

/**
 * Three JVMs that run {@link LeaseWorkload}, each with its own network namespace and wall clock.
 * The history grows only while the caller waits for a condition. Not thread-safe.
 */
final class LeaseCluster implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  final LeaseHistory history = new LeaseHistory();

  private final Path directory;
  private final long seed;
  private final BalancerNetwork network;
  private final Map<String, MovableClock> clocks = new HashMap<>();
  private final Map<String, Run> running = new TreeMap<>();
  private int runs;

  /** One start of one member. */
  private final class Run {
    final String member;
    final DaemonProcess process;
    final HistoryFile.Reader records;

    Run(String member) throws IOException {
      this.member = member;
      int run = ++runs;
      Path file = Files.createFile(directory.resolve(member + "-" + run + ".history"));
      String addresses =
          MEMBERS.stream()
              .map(name -> name + "=" + host(name).address() + ":" + Host.PORT)
              .collect(Collectors.joining(","));
      records = new HistoryFile.Reader(file);
      process =
          DaemonProcess.startProgram(
              host(member).commandPrefix(),
              System.getProperty("java.class.path"),
              LeaseWorkload.class,
              List.of(
                  member,
                  directory.resolve(member).toString(),
                  file.toString(),
                  Integer.toString(run),
                  Long.toString(seed + run),
                  addresses),
              clocks.get(member).environmentVariables(),
              directory.resolve(member + ".log"));
    }

    void readRecords() throws IOException {
      records.readNewLines().forEach(line -> history.add(member, line));
    }
  }

  /** Creates the network. No member runs yet. */
  LeaseCluster(Path directory, long seed) throws IOException, InterruptedException {
    this.directory = directory;
    this.seed = seed;
    for (String member : MEMBERS) {
      clocks.put(member, MovableClock.create(directory.resolve(member + ".clock")));
    }
    network = BalancerNetwork.createWithBalancers(MEMBERS.size());
  }

  private Host host(String member) {
    return network.hosts().get(MEMBERS.indexOf(member));
  }

  void start(List<String> members) throws IOException {
    for (String member : members) {
      running.put(member, new Run(member));
    }
  }

  /** Sends SIGKILL to all these members before it waits for any of them. */
  void kill(List<String> members) throws IOException {
    members.forEach(
        member ->
            ProcessHandle.of(process(member).pid()).ifPresent(ProcessHandle::destroyForcibly));
    for (String member : members) {
      Run run = running.remove(member);
      run.process.close();
      run.readRecords();
      run.records.close();
      history.onKilled(member);
    }
  }

  DaemonProcess process(String member) {
    return running.get(member).process;
  }

  void setConnected(String member, boolean connected) throws IOException, InterruptedException {
    network.setLinkUp(network.namespaces().get(MEMBERS.indexOf(member)), connected);
  }

  /** Steps a member's wall clock by more than an hour, and verifies that its JVM sees the step. */
  void stepClock(String member, Duration step) {
    long before = execute(member, "clock");
    clocks.get(member).shiftTime(step);
    assertThat(Duration.ofMillis(execute(member, "clock") - before))
        .as("the step of the clock of %s", member)
        .isCloseTo(step, TIMEOUT.multipliedBy(2));
  }

  /** Sends a command to a workload, and returns its reply. */
  long execute(String member, String command) {
    process(member).sendLine(command);
    return awaitValue(member + " to execute " + command, () -> history.takeReply(member));
  }

  void await(String description, Callable<Boolean> condition) {
    awaitValue(description, () -> Optional.of(condition.call()).filter(holds -> holds));
  }

  /** Waits for a value, and fails immediately if a member's JVM has exited unexpectedly. */
  <T> T awaitValue(String description, Callable<Optional<T>> source) {
    try {
      return Awaitility.await(description)
          .atMost(TIMEOUT)
          .pollInSameThread()
          .pollDelay(Duration.ZERO)
          .pollInterval(Duration.ofMillis(25))
          .until(
              () -> {
                for (Run run : running.values()) {
                  run.readRecords();
                  if (!run.process.isAlive()) {
                    throw new AssertionError(run.member + " has exited. " + describeState());
                  }
                }
                return source.call();
              },
              Optional::isPresent)
          .orElseThrow();
    } catch (ConditionTimeoutException e) {
      throw new AssertionError("Timed out waiting for " + description + ". " + describeState(), e);
    }
  }

  private String describeState() {
    return "Violations: "
        + history.check()
        + running.values().stream()
            .map(run -> run.process.readLogTail(30))
            .collect(Collectors.joining());
  }

  @Override
  public void close() throws IOException, InterruptedException {
    try (network) {
      kill(List.copyOf(running.keySet()));
    }
  }
}
