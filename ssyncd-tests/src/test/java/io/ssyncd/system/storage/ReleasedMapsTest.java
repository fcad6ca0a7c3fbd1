package io.ssyncd.system.storage;

import static io.ssyncd.testkit.release.EmbeddedMapCluster.textMap;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.Lease;
import io.ssyncd.embed.NotAppliedException;
import io.ssyncd.embed.TestCluster;
import io.ssyncd.embed.Transaction;
import io.ssyncd.testkit.DaemonProcess;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.release.EarlierReleases;
import io.ssyncd.testkit.release.EmbeddedMapCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs this build's library on the maps that an earlier release stored, and beside that release.
 */
@Tag("compatibility")
class ReleasedMapsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Duration TIME_TO_LIVE = Duration.ofMinutes(1);

  /** The exit code of {@code scripts/build-release} without the Git history. */
  private static final int NO_HISTORY = 69;

  @TempDir Path dir;

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesWithStickTablesAndMaps")
  void readsAndChangesMapsStoredByAnEarlierRelease(String release) throws Exception {
    ReleasedDataArchive.extract(release, "maps.tgz", dir);
    Map<String, Map<String, String>> expected =
        readMaps(ReleasedDataArchive.resource(release, "maps.json"));
    try (EmbeddedMapCluster cluster = EmbeddedMapCluster.start(dir)) {
      assertAllMembersHold(cluster, expected);

      ClusterMember writer = cluster.members().get(0);
      assertThat(textMap(writer, "flags").replace("snapshot-n1-absent", "first", "upgraded").join())
          .isTrue();
      expected.get("flags").put("snapshot-n1-absent", "upgraded");
      cluster.awaitAllMembersCaughtUp();
      assertAllMembersHold(cluster, expected);
    }
  }

  @ParameterizedTest
  @MethodSource(EarlierReleases.SINCE_1_2_0)
  void keepsTheIdentityAndLeasesStoredByAnEarlierRelease(String release) throws Exception {
    ReleasedDataArchive.extract(release, "maps.tgz", dir);
    JsonNode leases = readLeases(release);
    try (EmbeddedMapCluster cluster = EmbeddedMapCluster.start(dir)) {
      for (ClusterMember member : cluster.members()) {
        assertThat(member.node().clusterIdentity())
            .contains(leases.required("clusterIdentity").asText());
        assertThat(leases.required("held"))
            .isNotEmpty()
            .allSatisfy(
                name ->
                    assertThat(member.tryAcquire(name.asText(), TIME_TO_LIVE).join()).isEmpty());
      }
      assertGrantsWithHigherTokens(cluster.members().get(0), leases, "released");
    }
  }

  @ParameterizedTest
  @MethodSource(EarlierReleases.SINCE_1_2_0)
  void restoresTheBackupOfAnEarlierRelease(String release) throws Exception {
    Path backup = ReleasedDataArchive.resource(release, "maps.backup");
    try (TestCluster cluster =
        TestCluster.start(
            1, (name, builder) -> builder.restoreFrom(backup).requestTimeout(TIMEOUT))) {
      ClusterMember member = cluster.awaitLeader();
      assertThat(readMaps(ReleasedDataArchive.resource(release, "maps.json")))
          .isNotEmpty()
          .allSatisfy(
              (name, entries) ->
                  assertThat(textMap(member, name))
                      .containsExactlyInAnyOrderElementsOf(entries.entrySet()));
      // A restore drops all leases.
      assertGrantsWithHigherTokens(member, readLeases(release), "held");
    }
  }

  private static JsonNode readLeases(String release) throws IOException {
    return new ObjectMapper()
        .readTree(ReleasedDataArchive.resource(release, "leases.json").toFile());
  }

  private static void assertGrantsWithHigherTokens(
      ClusterMember member, JsonNode leases, String list) {
    assertThat(leases.required(list)).isNotEmpty();
    for (JsonNode name : leases.required(list)) {
      try (Lease lease = member.tryAcquire(name.asText(), TIME_TO_LIVE).join().orElseThrow()) {
        assertThat(lease.token()).isGreaterThan(leases.required("lastToken").asLong());
      }
    }
  }

  @Test
  @Timeout(value = 15, unit = TimeUnit.MINUTES)
  void enablesLeasesAndTransactionsOnlyAfterTheLastMemberIsUpgraded() throws Exception {
    Path release = buildRelease("1.1.0");
    ReleasedDataArchive.extract("1.1.0", "maps.tgz", dir);
    Map<String, Map<String, String>> expected =
        readMaps(ReleasedDataArchive.resource("1.1.0", "maps.json"));
    try (EmbeddedMapCluster cluster = EmbeddedMapCluster.start(dir, List.of("n1", "n2"))) {
      // No running member has seen n3 yet, so its release is unknown.
      assertNewCallsFail(cluster, "after all members run it");

      try (DaemonProcess old = startOldMember(release, "first.log")) {
        assertOldMemberWritesAndHolds(old, "joined", expected);
        assertNewCallsFail(cluster, "upgrade n3");
        put(cluster, "through-the-log", expected);
        assertOldMemberWritesAndHolds(old, "after-refusals", expected);
      }

      put(cluster, "through-a-snapshot", expected);
      // A purge makes the running members take a Raft snapshot and discard the earlier log entries.
      ClusterMember leader = cluster.awaitAllMembersCaughtUp();
      leader.node().purge(record -> false, /* dryRun= */ false);
      long snapshotIndex = leader.node().logFigures().snapshotIndex();
      try (DaemonProcess old = startOldMember(release, "second.log")) {
        assertOldMemberWritesAndHolds(old, "restarted", expected);
        assertThat(dir.resolve("n3/log/ssyncd-" + snapshotIndex + ".snapshot")).exists();
        assertThat(old.readLog()).as("n3 received the snapshot").doesNotContain("Saved a snapshot");
        assertNewCallsFail(cluster, "upgrade n3");
        assertOldMemberWritesAndHolds(old, "before-the-upgrade", expected);
      }

      cluster.add(dir, ReleasedMapMember.NAME);
      for (ClusterMember member : cluster.members()) {
        try (Lease lease =
            await("leases on " + member.name())
                .atMost(TIMEOUT)
                .ignoreExceptionsMatching(error -> error.getCause() instanceof NotAppliedException)
                .until(() -> member.tryAcquire("job", TIME_TO_LIVE).join(), Optional::isPresent)
                .orElseThrow()) {
          Transaction write = member.transaction().ifHeld(lease);
          assertThat(write.put(textMap(member, "flags"), member.name(), "fenced").commit().join())
              .isTrue();
          expected.get("flags").put(member.name(), "fenced");
        }
      }
      cluster.awaitAllMembersCaughtUp();
      assertAllMembersHold(cluster, expected);
    }
  }

  @Test
  @Timeout(value = 15, unit = TimeUnit.MINUTES)
  void sharesLeasesAndDigestsWithAMemberOfRelease120() throws Exception {
    Path release = buildRelease("1.2.0");
    // The archive has leases of dead holders, so the new members commit checkpoints throughout.
    ReleasedDataArchive.extract("1.2.0", "maps.tgz", dir);
    try (EmbeddedMapCluster cluster = EmbeddedMapCluster.start(dir, List.of("n1", "n2"))) {
      ClusterMember member = cluster.members().get(0);
      long token = readLeases("1.2.0").required("lastToken").asLong();
      for (String leader : List.of("n2", "n3")) {
        Lease lease = awaitLease(member, "job");
        assertThat(lease.token()).isGreaterThan(token);
        // The purge discards the log, so the old member must load a snapshot of this release.
        cluster.awaitAllMembersCaughtUp().node().purge(record -> false, /* dryRun= */ false);
        try (DaemonProcess old =
            startOldMember(release, ReleasedLeaseMember.class, leader + ".log")) {
          assertThat(acquireOnOldMember(old, member, "job")).isZero();
          await()
              .atMost(TIMEOUT)
              .ignoreExceptions()
              .until(
                  () -> {
                    if (!member.awaitLeader(TIMEOUT).equals(leader)) {
                      member.node().transfer(leader).join();
                    }
                    return member.awaitLeader(TIMEOUT).equals(leader);
                  });
          lease.close();
          token = acquireOnOldMember(old, member, "job");
          assertThat(token).isGreaterThan(lease.token());
          assertThat(member.tryAcquire("job", TIME_TO_LIVE).join()).isEmpty();
          assertThat(awaitLease(member, "under " + leader).token()).isGreaterThan(token);
          assertThat(member.node().compareDigests().join().equal()).isTrue();
          old.kill();
        }
      }
      assertThat(awaitLease(member, "job").token()).isGreaterThan(token);
    }
  }

  private static Lease awaitLease(ClusterMember member, String name) {
    return await(name)
        .atMost(TIMEOUT)
        .until(() -> member.tryAcquire(name, TIME_TO_LIVE).join(), Optional::isPresent)
        .orElseThrow();
  }

  /** Returns the token, or 0 if the lease is held. */
  private static long acquireOnOldMember(DaemonProcess old, ClusterMember observer, String name)
      throws IOException {
    textMap(observer, "tokens").remove(name).join();
    old.sendLine(name);
    return Long.parseLong(
        await(name)
            .atMost(TIMEOUT)
            .until(() -> textMap(observer, "tokens").get(name), Optional::isPresent)
            .orElseThrow());
  }

  /** Returns the release's distribution. The upgrade drill reuses the cached build. */
  static Path buildRelease(String release) {
    ExternalCommand.ExitCodeAndOutput build =
        ExternalCommand.run(
            Path.of("."), List.of("../scripts/build-release", release), Duration.ofMinutes(10));
    assumeTrue(build.exitCode() != NO_HISTORY, build.stderr());
    return Path.of(build.assertSuccess().stdout().strip());
  }

  private DaemonProcess startOldMember(Path release, String logName) throws Exception {
    return startOldMember(release, ReleasedMapMember.class, logName);
  }

  private DaemonProcess startOldMember(Path release, Class<?> program, String logName)
      throws Exception {
    return startProgram(release, program, List.of(dir.toString()), dir.resolve(logName));
  }

  /** Starts a test program on the jars of a distribution. */
  static DaemonProcess startProgram(
      Path release, Class<?> program, List<String> arguments, Path log) throws Exception {
    StringJoiner classPath = new StringJoiner(":").add(release + "/lib/*");
    for (Class<?> type : List.of(program, EmbeddedMapCluster.class)) {
      classPath.add(
          Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI()).toString());
    }
    return DaemonProcess.startProgram(
        List.of(), classPath.toString(), program, arguments, Map.of(), log);
  }

  /** A member that has halted cannot write. */
  private void assertOldMemberWritesAndHolds(
      DaemonProcess old, String key, Map<String, Map<String, String>> expected) throws IOException {
    Path report = dir.resolve(key + ".json");
    old.sendLine(key);
    await(key).atMost(TIMEOUT.multipliedBy(2)).until(() -> Files.exists(report) || !old.isAlive());
    assertThat(report).as(old.readLogTail(30)).exists();
    expected.get("flags").put(key, ReleasedMapMember.VALUE);
    assertThat(readMaps(report)).isEqualTo(expected);
  }

  private static void assertNewCallsFail(EmbeddedMapCluster cluster, String advice) {
    for (ClusterMember member : cluster.members()) {
      Transaction write = member.transaction().put(textMap(member, "flags"), "refused", "applied");
      List<Supplier<CompletableFuture<?>>> calls =
          List.of(() -> member.tryAcquire("job", TIME_TO_LIVE), write::commit);
      for (Supplier<CompletableFuture<?>> call : calls) {
        // Only the advice may lag, until the old member's announcement has arrived.
        await(advice)
            .atMost(TIMEOUT)
            .pollInSameThread()
            .until(() -> messageOfRefusal(call.get()), message -> message.contains(advice));
      }
    }
  }

  private static String messageOfRefusal(CompletableFuture<?> call) {
    return assertThatThrownBy(call::join)
        .cause()
        .isInstanceOf(NotAppliedException.class)
        .hasMessageContaining("need release 1.2.0 or later on every member")
        .actual()
        .getMessage();
  }

  private static void put(
      EmbeddedMapCluster cluster, String key, Map<String, Map<String, String>> expected) {
    textMap(cluster.members().get(0), "flags").put(key, "new").join();
    expected.get("flags").put(key, "new");
  }

  private static Map<String, Map<String, String>> readMaps(Path json) throws IOException {
    return new ObjectMapper().readValue(json.toFile(), new TypeReference<>() {});
  }

  private static void assertAllMembersHold(
      EmbeddedMapCluster cluster, Map<String, Map<String, String>> expected) {
    for (ClusterMember member : cluster.members()) {
      expected.forEach(
          (name, entries) ->
              assertThat(textMap(member, name))
                  .as("the map %s on %s", name, member.name())
                  .containsExactlyInAnyOrderElementsOf(entries.entrySet()));
    }
  }
}
