package io.ssyncd.system.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.testkit.DaemonProcess;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Passes log entries, snapshots and data directories between this build and release 1.3.0. */
@Tag("compatibility")
@Timeout(value = 15, unit = TimeUnit.MINUTES)
class ReleasedCatchUpTest {
  private static final String CURRENT = "current";
  private static final Duration TIMEOUT = Duration.ofSeconds(150);

  /** These exceed the compaction threshold, and make a snapshot of about 500 chunks. */
  private static final int BATCHES_FOR_COMPACTION = 7;

  @TempDir Path dir;

  private final List<Host> hosts = Host.createLoopbackHosts(3);
  private final Map<String, DaemonProcess> members = new TreeMap<>();
  private int batches;
  private int commands;

  @AfterEach
  void killMembers() {
    members.values().forEach(DaemonProcess::close);
  }

  @ParameterizedTest(name = "{0} from {1}")
  @CsvSource({"1.3.0,current", "current,1.3.0"})
  void catchesUpByLogAndBySnapshot(String follower, String leader) throws Exception {
    formClusterAndKillThirdMember(follower, leader);
    write("n1", 1);
    start(follower, "n3");
    assertHoldAllWrites("n3");
    assertThat(files("n3", ".snapshot")).isEmpty();

    members.get("n3").close();
    writeUntilCompacted();
    start(follower, "n3");
    assertHoldAllWrites("n3");
    assertThat(files("n3", ".snapshot")).isNotEmpty();

    // The follower must be able to restart from what it received, and to complete a quorum.
    members.get("n2").close();
    members.get("n3").close();
    start(follower, "n3");
    write("n3", 1);
    assertHoldAllWrites("n1", "n3");
  }

  @Test
  void rollsBackToRelease130AndUpgradesAgain() throws Exception {
    // n3 keeps the upgrade from ending. It stays down, so it cannot repair the others.
    formClusterAndKillThirdMember("1.3.0", CURRENT);
    writeUntilCompacted();
    write("n1", 1);
    for (String release : List.of("1.3.0", CURRENT)) {
      killMembers();
      for (String name : List.of("n1", "n2")) {
        assertThat(files(name, ".log")).hasSizeGreaterThan(2);
        assertThat(files(name, ".snapshot")).isNotEmpty();
      }
      start(release, "n1", "n2");
      assertHoldAllWrites("n1", "n2");
      write("n2", 1);
      assertHoldAllWrites("n1", "n2");
    }
  }

  private void formClusterAndKillThirdMember(String third, String others) throws Exception {
    start(third, "n3");
    start(others, "n1", "n2");
    assertHoldAllWrites("n1", "n2", "n3");
    members.get("n3").close();
  }

  /** Afterwards, neither n1 nor n2 has the entries that n3 needs next. */
  private void writeUntilCompacted() throws IOException {
    List<Path> segments = new ArrayList<>(files("n1", ".log"));
    segments.addAll(files("n2", ".log"));
    assertThat(segments).isNotEmpty();
    write("n1", BATCHES_FOR_COMPACTION);
    await("the compaction").atMost(TIMEOUT).until(() -> segments.stream().noneMatch(Files::exists));
  }

  private void start(String release, String... names) throws Exception {
    Path home =
        release.equals(CURRENT)
            ? UnpackedDistribution.currentBuild().home()
            : ReleasedMapsTest.buildRelease(release);
    for (String name : names) {
      List<String> arguments = new ArrayList<>(List.of(dir.toString(), name));
      for (int i = 0; i < hosts.size(); i++) {
        arguments.add("n" + (i + 1) + "=" + hosts.get(i).address() + ":" + Host.PORT);
      }
      members.put(
          name,
          ReleasedMapsTest.startProgram(
              home, ReleasedCatchUpMember.class, arguments, dir.resolve(name + ".out")));
    }
  }

  private void write(String name, int count) {
    for (int i = 0; i < count; i++) {
      run(name, "write " + batches++);
    }
  }

  private void assertHoldAllWrites(String... names) {
    for (String name : names) {
      run(name, "check " + batches);
    }
  }

  private void run(String name, String command) {
    DaemonProcess member = members.get(name);
    Path done = dir.resolve("done-" + commands++);
    member.sendLine(command + " " + done.getFileName());
    await(command).atMost(TIMEOUT).until(() -> Files.exists(done) || !member.isAlive());
    String logs =
        members.values().stream().map(each -> each.readLogTail(30)).collect(Collectors.joining());
    assertThat(done).as("%s on %s%s", command, name, logs).exists();
  }

  private List<Path> files(String name, String suffix) throws IOException {
    try (Stream<Path> all = Files.list(dir.resolve(name).resolve("log"))) {
      return all.filter(file -> file.toString().endsWith(suffix)).toList();
    }
  }
}
