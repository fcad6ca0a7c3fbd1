package io.ssyncd.embed;

import static ch.qos.logback.classic.Level.WARN;
import static io.ssyncd.embed.RecoveryRig.await;
import static io.ssyncd.embed.RecoveryRig.map;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.CapturedLog;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.atomix.server.RollbackDetector;
import io.ssyncd.log.io.FieldReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** Members start from older images of their directories. Isolated because loggers are global. */
@Isolated
@Tag("library")
class RolledBackMemberTest {
  @TempDir Path directory;
  private final CapturedLog alarms = CapturedLog.startCapturing(RollbackDetector.class);
  private RecoveryRig rig;

  @AfterEach
  void stopCluster() {
    alarms.close();
    rig.close();
  }

  @Test
  void waitsForTheOnlyCopyOfAWriteAndAGrantHoweverOftenItRestarts() throws Exception {
    long token = loseLastWriteOnAllButN1();
    for (int i = 0; i < 4; i++) {
      rig.start("n2");
      rig.crash("n2");
    }
    for (int i = 0; i < 2; i++) {
      rig.crash("n2", "n3");
      rig.start("n2", "n3");
      assertNoLeaderBecauseOfN2();
    }
    rig.start("n1");
    assertOwnerIs("alice");
    assertThat(grant("n3")).isGreaterThan(token);
    rig.crash("n1");
    assertOwnerIs("alice");
  }

  @Test
  void survivorsFormANewClusterIfNoEligibleCandidateIsLeft() throws Exception {
    loseLastWriteOnAllButN1();
    rig.start("n3", "n2");
    assertNoLeaderBecauseOfN2();
    Path backup = directory.resolve("backup");
    rig.member("n3").backup(backup).join();
    rig.moveAside("n2", "n3");
    rig.restore(backup, "n2", "n3");
    assertOwnerIs("bob");
    assertThat(alarms.messagesAt(WARN)).hasSize(1);
  }

  @Test
  void detectsImageOfARunningMemberThatWouldWinTheElection() throws Exception {
    form(3);
    takeImage("n2");
    write("bob");
    rig.crash("n1", "n2", "n3");
    byte[] evidence = Files.readAllBytes(marksOf("n3"));
    rollBack("n2");
    // n3 has a log as short as that of n2, as if it had been lagging.
    rollBack("n3");
    Files.write(marksOf("n3"), evidence);
    rig.start("n2", "n3");
    assertNoLeaderBecauseOfN2();
  }

  @Test
  void leaderRepairsAFollowerThatGoesBackTwice() throws Exception {
    form(3);
    String leader = rig.member("n1").raft.status().leader();
    String follower = "n2".equals(leader) ? "n3" : "n2";
    write("bob");
    for (int i = 0; i < 2; i++) {
      rollBack(follower);
      rig.start(follower);
      assertOwnerIs("bob");
      rig.member(leader).raft.snapshot().join();
    }
    await(() -> mark(follower, follower) >= mark(leader, follower));
    rig.crash(leader);
    assertOwnerIs("bob");
  }

  @Test
  void intactMajorityOfFiveEndsTheRestriction() throws Exception {
    form(5);
    write("bob");
    rig.close();
    rollBack("n2");
    rig.start("n3", "n4", "n2");
    assertNoLeaderBecauseOfN2();
    rig.start("n5");
    assertOwnerIs("bob");
    rig.crash("n5");
    assertOwnerIs("bob");
  }

  @Test
  void rolledBackMajorityFollowsTheLongestLog() throws Exception {
    form(3);
    write("bob");
    rig.close();
    rollBack("n2");
    rollBack("n3");
    rig.start("n1", "n2", "n3");
    assertOwnerIs("bob");
  }

  @Test
  void rollbackOfAllMembersRaisesNoAlarm() throws Exception {
    form(3);
    write("bob");
    for (String name : rig.names()) {
      rollBack(name);
    }
    rig.start("n2", "n3");
    assertOwnerIs("nobody");
    assertThat(alarms.messagesAt(WARN)).isEmpty();
  }

  @Test
  void lostOrDamagedMarksAndAWipeRaiseNoAlarm() throws Exception {
    form(3);
    rig.moveAside("n2");
    rig.start("n2");
    write("bob");
    rig.close();
    Files.delete(marksOf("n2"));
    Files.write(marksOf("n1"), new byte[9]);
    for (String name : List.of("n2", "n1")) {
      rig.start(name, "n3");
      assertOwnerIs("bob");
      rig.close();
    }
    assertThat(alarms.messagesAt(WARN)).isEmpty();
  }

  /** Leaves all members stopped, and returns the fencing token of the lost grant. */
  private long loseLastWriteOnAllButN1() throws Exception {
    form(3);
    write("bob");
    rig.crash("n3");
    assertOwnerIs("bob");
    map(rig.member("n1")).put("owner", "alice").join();
    long token = grant("n1");
    rig.close();
    rollBack("n2");
    return token;
  }

  private long grant(String name) throws Exception {
    try (Lease lease =
        Awaitility.await()
            .atMost(RecoveryRig.TIMEOUT)
            .ignoreExceptions()
            .until(
                () -> rig.member(name).tryAcquire("job", Duration.ofSeconds(5)).join(),
                Optional::isPresent)
            .orElseThrow()) {
      return lease.token();
    }
  }

  /** Forms a cluster, takes an image of each stopped member, and starts the cluster again. */
  private void form(int size) throws Exception {
    rig = new RecoveryRig(directory, size);
    String[] all = rig.names().toArray(String[]::new);
    rig.start(all);
    rig.awaitLeader(all);
    map(rig.member("n1")).put("owner", "nobody").join();
    assertOwnerIs("nobody");
    rig.close();
    for (String name : all) {
      takeImage(name);
    }
    rig.start(all);
    rig.awaitLeader(all);
  }

  /** Writes, and waits until every member remembers that every member has the write. */
  private void write(String owner) throws Exception {
    rig.awaitLeader("n1", "n2");
    map(rig.member("n1")).put("owner", owner).join();
    long index = rig.member("n1").raft.status().commitIndex();
    for (String holder : rig.names()) {
      await(() -> rig.names().stream().allMatch(name -> mark(holder, name) >= index));
    }
  }

  private Path marksOf(String name) {
    return rig.directory(name).resolve("log/progress");
  }

  private long mark(String holder, String member) {
    byte[] stored = new ChecksummedFile(marksOf(holder).getParent(), "progress", 1000).read();
    FieldReader from =
        new FieldReader("the marks", stored == null ? new byte[] {1, 0} : stored, 1000);
    for (int left = from.requireVersion(1).readU8(); left > 0; left--) {
      String name = from.readName();
      long mark = from.readI64();
      if (name.equals(member)) {
        return mark;
      }
    }
    return 0;
  }

  private void assertNoLeaderBecauseOfN2() {
    assertThat(rig.awaitWarning("n2", "not-a-member")).contains("rolled back", "restoreFrom");
    assertThatThrownBy(() -> rig.member("n3").awaitLeader(Duration.ofSeconds(3)))
        .isInstanceOf(ClusterUnavailableException.class);
  }

  private void assertOwnerIs(String owner) throws InterruptedException {
    for (ClusterMember member : rig.running.values()) {
      member.awaitLeader(RecoveryRig.TIMEOUT);
      assertThat(map(member).get("owner")).contains(owner);
    }
  }

  private void takeImage(String name) throws IOException {
    copyLog(rig.directory(name).resolve("log"), directory.resolve(name + ".image"));
  }

  private void rollBack(String name) throws IOException {
    rig.moveAside(name);
    copyLog(directory.resolve(name + ".image"), rig.directory(name).resolve("log"));
  }

  private static void copyLog(Path from, Path to) throws IOException {
    Files.createDirectories(to);
    try (Stream<Path> files = Files.list(from)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        if (!file.toString().endsWith(".new")) {
          Files.copy(file, to.resolve(file.getFileName()), StandardCopyOption.REPLACE_EXISTING);
        }
      }
    }
  }
}
