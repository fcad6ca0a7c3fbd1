package io.ssyncd.system.storage;

import static io.ssyncd.testkit.release.EmbeddedMapCluster.textMap;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertTimeout;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.Lease;
import io.ssyncd.embed.NotAppliedException;
import io.ssyncd.embed.TestCluster;
import io.ssyncd.testkit.DaemonProcess;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.UnpackedDistribution;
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
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs this build's library on the maps that an earlier release stored, and beside release 1.3.0.
 */
@Tag("compatibility")
class ReleasedMapsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Duration TIME_TO_LIVE = Duration.ofMinutes(1);

  /** The seed chooses the first kill, so that different runs cover all steps. */
  private static final int FILES_BETWEEN_KILLS = 11;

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

  /**
   * Each round kills all members at a later step of their first start. The last step is a lease,
   * for which a cluster without an identity must have stored one.
   */
  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesWithStickTablesAndMaps")
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void losesNothingIfKilledDuringTheFirstStart(String release) throws Exception {
    Map<String, Map<String, String>> expected =
        readMaps(ReleasedDataArchive.resource(release, "maps.json"));
    int files = 1 + Math.floorMod(Long.getLong("ssyncd.seed", 0), FILES_BETWEEN_KILLS);
    int kills = 0;
    for (; killFirstStart(release, dir.resolve("after-" + files), files); kills++) {
      try (EmbeddedMapCluster cluster = EmbeddedMapCluster.start(dir.resolve("after-" + files))) {
        assertAllMembersHold(cluster, expected);
        for (ClusterMember member : cluster.members()) {
          awaitLease(member, member.name()).close();
        }
        assertThat(cluster.members().stream().map(each -> each.node().clusterIdentity()).distinct())
            .hasSize(1);
        assertThat(cluster.awaitAllMembersCaughtUp().node().compareDigests().join().equal())
            .isTrue();
        // The last member may lead without a quorum, with a checkpoint of a stored lease pending.
        assertTimeout(TIMEOUT.dividedBy(2), cluster::close);
      }
      files += FILES_BETWEEN_KILLS;
    }
    assertThat(kills).isGreaterThan(1);
  }

  /** Returns false if the start ended before it had changed that many files. */
  private static boolean killFirstStart(String release, Path data, int files) throws Exception {
    ReleasedDataArchive.extract(release, "maps.tgz", Files.createDirectory(data));
    try (ChangedFiles changes = new ChangedFiles(List.of(data));
        DaemonProcess members =
            startProgram(
                UnpackedDistribution.currentBuild().home(),
                FirstStart.class,
                List.of(data.toString()),
                Path.of(data + ".log"))) {
      boolean killed = changes.await(files, () -> !members.isAlive());
      if (killed) {
        members.kill();
      } else {
        assertThat(members.awaitExit()).as(members.readLogTail(30)).isZero();
      }
      return killed;
    }
  }

  /** Starts all three members in the given directory, and exits once they grant leases. */
  static final class FirstStart {
    private FirstStart() {}

    public static void main(String[] args) throws Exception {
      ClusterMember member = EmbeddedMapCluster.start(Path.of(args[0])).members().get(0);
      CountDownLatch granted = new CountDownLatch(1);
      var unused =
          member.runExclusively("first start", Duration.ofMinutes(1), lease -> granted.countDown());
      granted.await();
      Runtime.getRuntime().halt(0);
    }
  }

  @Test
  @Timeout(value = 15, unit = TimeUnit.MINUTES)
  void sharesLeasesAndDigestsWithAMemberOfRelease130() throws Exception {
    Path release = buildRelease("1.3.0");
    // The archive has leases of dead holders, so the new members commit checkpoints throughout.
    ReleasedDataArchive.extract("1.3.0", "maps.tgz", dir);
    try (EmbeddedMapCluster cluster = EmbeddedMapCluster.start(dir, List.of("n1", "n2"))) {
      ClusterMember member = cluster.members().get(0);
      long token = readLeases("1.3.0").required("lastToken").asLong();
      for (String leader : List.of("n2", "n3")) {
        Lease lease = awaitLease(member, "job");
        assertThat(lease.token()).isGreaterThan(token);
        // The purge discards the log, so the old member must load a snapshot of this release.
        cluster.awaitAllMembersCaughtUp().node().purge(record -> false, /* dryRun= */ false);
        try (DaemonProcess old =
            startProgram(
                release,
                ReleasedLeaseMember.class,
                List.of(dir.toString()),
                dir.resolve(leader + ".log"))) {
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
        .ignoreExceptionsMatching(error -> error.getCause() instanceof NotAppliedException)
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
