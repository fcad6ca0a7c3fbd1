package io.ssyncd.files.cluster;

import static io.ssyncd.files.cluster.FilesCluster.SET;
import static io.ssyncd.files.cluster.FilesCluster.awaitThat;
import static io.ssyncd.node.TestCluster.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.TestCluster;
import io.ssyncd.node.Warning;
import io.ssyncd.session.Bytes;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("files")
class FileSetsTest {
  @TempDir Path directory;
  private FilesCluster cluster;

  @AfterEach
  void tearDown() {
    cluster.close();
  }

  private void startCluster(boolean auto, String... names) throws Exception {
    cluster = new FilesCluster(directory, auto, names).start();
  }

  private List<String> warningCodes(String member) {
    return cluster.sets(member).warnings().stream().map(Warning::code).toList();
  }

  private void awaitReadiness(String member, String reason) {
    awaitThat(
        member + " reports: " + reason,
        () -> {
          Readiness now = cluster.sets(member).readiness().get("files " + SET);
          return now != null
              && (reason.isEmpty() ? now.equals(Readiness.READY) : now.reason().contains(reason));
        });
  }

  @Test
  void memberWithUnreadableFileIsNotReady() throws Exception {
    startCluster(false, "a", "b", "w");
    cluster.editAndPublish("a", "index", "hello");

    cluster.host("b").withheld =
        List.of(new UnpublishablePath("index", UnpublishablePath.UnpublishableReason.UNREADABLE));

    awaitReadiness("b", "some files cannot be read");
    assertThat(cluster.sets("b").readiness().get("files " + SET).deliberate()).isFalse();
  }

  @Test
  void unpublishableFileMovesNoVipUntilTheMemberLacksAVersion() throws Exception {
    startCluster(false, "a", "b", "w");
    long next = cluster.editAndPublish("a", "index", "hello").number() + 1;
    awaitReadiness("a", "");
    cluster.host("a").scanRefusalReason = FileSetRefusedException.RefusalReason.BOUND;
    cluster.host("a").setScanFailure("the set has too many files");
    cluster.host("a").edit("dump", "large");

    awaitReadiness("a", "some local files are not replicated");
    assertThat(cluster.sets("a").readiness().get("files " + SET).isProblem()).isFalse();
    assertThat(warningCodes("a")).contains("files-unpublished");
    FileSetWorker worker = cluster.sets("a").localFileSetsOrThrow().workersByName().get(SET);
    assertThat(
            FileSetReadiness.determineReadiness(worker, worker.stateReportedToPeers(), next)
                .isProblem())
        .isTrue();
  }

  @Test
  void unpublishedLocalFilesDoNotMakeMemberCountAsLagging() throws Exception {
    startCluster(false, "a", "b", "w");
    long next = cluster.editAndPublish("a", "index", "hello").number() + 1;
    awaitReadiness("b", "");
    cluster.host("a").withheld =
        List.of(new UnpublishablePath("shop.key", UnpublishablePath.UnpublishableReason.ACL));
    cluster.host("b").edit("page", "draft");
    for (String member : List.of("a", "b")) {
      FileSetWorker local = cluster.sets(member).localFileSetsOrThrow().workersByName().get(SET);
      awaitThat(
          member + " reports its files", () -> !local.stateReportedToPeers().problem().isEmpty());
      assertThat(local.stateReportedToPeers().isBlockedFromApplyingVersions())
          .as("grounds for files-behind")
          .isFalse();
      assertThat(
              FileSetReadiness.determineReadiness(local, local.stateReportedToPeers(), next)
                  .reason())
          .isEqualTo("version " + next + " is being applied");
    }
  }

  @Test
  void memberWithUnpublishedEditReportsNotReadyAfterOneSecond() throws Exception {
    startCluster(false, "a", "b", "w");
    assertThat(cluster.sets("a").readiness()).as("no version yet").isEmpty();
    cluster.editAndPublish("a", "index", "hello");
    awaitReadiness("b", "");
    assertThat(cluster.sets("w").readiness()).isEmpty();

    cluster.host("b").edit("index", "draft");
    awaitThat("the warning is raised", () -> warningCodes("b").contains("files-unpublished"));
    FileSetReadiness readiness = new FileSetReadiness(cluster.sets("b").localFileSetsOrThrow());
    long second = Readiness.MAX_DELAY.toNanos();
    assertThat(readiness.readinessByFileSet(0)).containsEntry("files web", Readiness.READY);
    assertThat(readiness.readinessByFileSet(second)).containsEntry("files web", Readiness.READY);
    awaitThat(
        "it counts", () -> readiness.readinessByFileSet(second + 1).get("files web").deliberate());
  }

  @Test
  void operatorCommandSucceedsDuringBurstOfEvents() throws Exception {
    startCluster(false, "a", "b", "w");
    FileSetWorker local = cluster.sets("b").localFileSetsOrThrow().workersByName().get(SET);
    CompletableFuture<Void> burstIsOver = new CompletableFuture<>();
    local.execute(burstIsOver::join);
    for (int event = 0; event < 10_000; event++) {
      local.wakeWorkerThread();
    }

    CompletableFuture<Integer> dismissed = local.dismissConflictCopies();
    burstIsOver.complete(null);

    assertThat(dismissed).succeedsWithin(AWAIT_TIMEOUT).isEqualTo(0);
  }

  @Test
  void balancerWithoutTheFileSetConfiguredIsNotReady() throws Exception {
    cluster = new FilesCluster(directory, false, "a", "b", "c");
    cluster.hosts.remove("c");
    cluster.start().editAndPublish("a", "index", "hello");
    awaitReadiness("c", "files.sets");
  }

  private static FileSetRefusedException awaitRefusal(CompletableFuture<?> of) {
    assertThat(of).failsWithin(AWAIT_TIMEOUT);
    return (FileSetRefusedException) of.handle((done, error) -> FailureCause.unwrap(error)).join();
  }

  @Test
  void allBalancersInstallPublishedVersionAndVipHolderReloadsLast() throws Exception {
    cluster = new FilesCluster(directory, false, "a", "b", "c", "w");
    InetAddress vip = InetAddress.getByName("192.0.2.1");
    cluster.nodes.vip = List.of(vip);
    cluster.nodes.addresses.get("a").add(vip);
    cluster.start();
    awaitThat(
        "all know who has the address",
        () -> cluster.vipHolderByMember().equals(Map.of("a", "a", "b", "a", "c", "a", "w", "a")));

    FileSetVersion first = cluster.editAndPublish("b", "index", "hello".repeat(50_000));
    assertThat(first.state()).isEqualTo(RolloutState.PROVEN);
    assertThat(first.author()).isEqualTo("b");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    assertThat(cluster.reloads).containsExactly("b", "c", "a");

    FileSetVersion second = cluster.editAndPublish("a", "page", "more");
    assertThat(second.base()).isEqualTo(first.number());
    cluster.awaitConvergence(List.of("a", "b", "c"));
    assertThat(cluster.sets("c").history(SET))
        .extracting(FileSetVersion::number)
        .containsExactly(second.number(), first.number());
    awaitThat(
        "all are told to be equal",
        () ->
            cluster.sets("c").status().get(0).members().stream()
                .allMatch(FileSetStatus.MemberCopyStatus::inSync));
    assertThat(cluster.sets("c").rescanOnReachableMembers(SET))
        .succeedsWithin(AWAIT_TIMEOUT)
        .satisfies(
            status ->
                assertThat(status.members())
                    .extracting(FileSetStatus.MemberCopyStatus::name)
                    .containsExactly("a", "b", "c"))
        .satisfies(
            status -> assertThat(status.members()).allMatch(member -> member.lastFullScanMs() > 0));
    awaitThat("all is well", () -> warningCodes("c").isEmpty());
  }

  @Test
  void noMemberInstallsVersionThatOneMemberRejects() throws Exception {
    startCluster(false, "a", "b", "c");
    cluster.editAndPublish("a", "index", "hello");
    FileSetVersion bad = cluster.editAndPublish("a", "page", "refuse c");
    assertThat(bad.state()).isEqualTo(RolloutState.DROPPED);
    assertThat(bad.why()).isEqualTo("c: " + FakeHost.CHECK_FAILED + "page is bad");
    assertThat(cluster.host("b").liveFiles()).containsOnlyKeys("index");
    assertThat(cluster.sets("c").counters().get("refused_check")).isPositive();

    cluster.host("a").edit("page", "refuse a");
    assertThat(awaitRefusal(cluster.publish("a")).reason())
        .isEqualTo(FileSetRefusedException.RefusalReason.CHECK);
    awaitThat("the edit is reported", () -> warningCodes("a").equals(List.of("files-unpublished")));
    cluster.editAndPublish("a", "page", "good");
    cluster.awaitConvergence(List.of("a", "b", "c"));
  }

  @Test
  void reloadFailureOnSecondMemberRollsBackVersion() throws Exception {
    startCluster(false, "a", "b", "c");
    FileSetVersion good = cluster.editAndPublish("a", "index", "hello");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    cluster.reloads.clear();
    FileSetVersion bad = cluster.editAndPublish("c", "page", "crash b");
    assertThat(bad.state()).isEqualTo(RolloutState.BACK);
    assertThat(bad.why()).isEqualTo("b: page is bad");
    awaitThat("who had reloaded does so again", () -> cluster.reloads.size() == 4);
    cluster.awaitConvergence(List.of("a", "b", "c"));
    assertThat(cluster.host("c").conflictCopies)
        .as("its author's")
        .containsExactly(Map.of("page", "crash b"));
    assertThat(cluster.host("a").conflictCopies).isEmpty();
    assertThat(cluster.host("a").version()).isEqualTo(good.number());
    assertThat(cluster.reloads)
        .as("c had not, and keeps what it runs with")
        .startsWith("a", "b")
        .containsExactlyInAnyOrder("a", "b", "a", "b");
  }

  @Test
  void rollbackOfRepublishedVersionCreatesNoConflictCopy() throws Exception {
    startCluster(false, "a", "b");
    cluster.editAndPublish("a", "index", "hello");
    FileSetVersion bad = cluster.editAndPublish("a", "index", "crash b");
    cluster.awaitCurrentVersion("a");
    cluster.awaitConvergence(List.of("a", "b"));

    assertThat(cluster.sets("b").republishEarlierVersion(SET, bad.number()))
        .succeedsWithin(AWAIT_TIMEOUT)
        .satisfies(again -> assertThat(again.state()).isEqualTo(RolloutState.BACK));

    cluster.awaitCurrentVersion("b");
    assertThat(cluster.host("b").conflictCopies).isEmpty();
  }

  @Test
  void warnsAboutConflictCopiesEvenIfScanFails() throws Exception {
    startCluster(false, "a", "b");
    cluster.host("b").edit("index", "its own");
    cluster.host("b").setScanFailure("no scan ends");

    cluster.editAndPublish("a", "index", "hello");

    awaitThat("the warning is raised", () -> warningCodes("b").contains("files-aside"));
  }

  @Test
  void rollsBackVersionWhenOneMemberCannotInstallIt() throws Exception {
    startCluster(false, "a", "b", "c");
    cluster.editAndPublish("a", "index", "hello");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    cluster.host("b").setImmutable(true);
    FileSetVersion back = cluster.editAndPublish("a", "index", "other");
    assertThat(back.state()).isEqualTo(RolloutState.BACK);
    assertThat(back.why()).startsWith("b: ").endsWith("not permitted");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    assertThat(cluster.host("a").liveFiles()).containsEntry("index", "hello");
    awaitThat("it says that it is equal", () -> reportsInSync("b"));

    cluster.host("b").setImmutable(false);
    cluster.editAndPublish("a", "index", "other");
    cluster.awaitConvergence(List.of("a", "b", "c"));
  }

  @Test
  void concurrentPublishersConvergeWithoutLosingEdits() throws Exception {
    startCluster(false, "a", "b", "c");
    cluster.editAndPublish("a", "index", "hello");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    cluster.host("a").edit("page", "of a");
    cluster.host("b").edit("page", "of b");
    CompletableFuture<FileSetVersion> one = cluster.publish("a");
    CompletableFuture<FileSetVersion> other = cluster.publish("b");
    assertThat(one.handle((v, e) -> e == null)).succeedsWithin(AWAIT_TIMEOUT);
    boolean first = !one.isCompletedExceptionally();
    assertThat(awaitRefusal(first ? other : one).reason())
        .isEqualTo(FileSetRefusedException.RefusalReason.CONFLICT);
    assertThat(first ? one : other).succeedsWithin(AWAIT_TIMEOUT);
    cluster.awaitConvergence(List.of("a", "b", "c"));
    String loser = first ? "b" : "a";
    assertThat(cluster.host(loser).conflictCopies).containsExactly(Map.of("page", "of " + loser));
    awaitThat("the warning is raised", () -> warningCodes(loser).contains("files-aside"));
  }

  @Test
  void wipedMemberRestoresFilesFromPeers() throws Exception {
    startCluster(true, "a", "b", "c");
    cluster.editAndPublish("a", "index", "hello");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    cluster.kill("c");
    cluster.host("c").wipeDisk();
    cluster.editAndPublish("a", "page", "more");
    cluster.restart("c");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    assertThat(cluster.host("a").liveFiles()).containsOnlyKeys("index", "page");
    assertThat(cluster.sets("a").history(SET)).hasSize(2);

    cluster.host("a").corruptBlobs();
    cluster.kill("c");
    cluster.host("c").wipeDisk();
    cluster.restart("c");
    cluster.awaitConvergence(List.of("a", "b", "c"));
  }

  @Test
  void reloadsServiceOnceAfterStateDirectoryIsLost() throws Exception {
    startCluster(false, "a", "b", "c");
    cluster.editAndPublish("a", "index", "hello");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    cluster.kill("b");
    cluster.host("b").deleteBlobs();
    Files.delete(cluster.stateDirectory("b").resolve(SET + ".set"));
    Files.delete(cluster.stateDirectory("b"));
    cluster.reloads.clear();
    cluster.restart("b");
    awaitThat("it reloads", () -> cluster.reloads.equals(List.of("b")));
    awaitThat("it is equal", () -> reportsInSync("b") && warningCodes("b").isEmpty());

    cluster.kill("b");
    cluster.restart("b");
    awaitThat("it is equal again", () -> reportsInSync("b"));
    assertThat(cluster.reloads).containsExactly("b");
  }

  /** Returns whether the member's own status reports that its files match the current version. */
  private boolean reportsInSync(String member) {
    return cluster.sets(member).status().get(0).members().stream()
        .anyMatch(each -> each.name().equals(member) && each.inSync());
  }

  private FileSetStatus.MemberCopyStatus copyStatusOf(String member) {
    return cluster.sets("a").status().get(0).members().stream()
        .filter(each -> each.name().equals(member))
        .findFirst()
        .orElseThrow();
  }

  /**
   * A periodic or operator-requested scan can run in the middle of a copy, and must not publish the
   * partial files.
   */
  @Test
  void doesNotPublishPartiallyCopiedFiles() throws Exception {
    startCluster(true, "a", "b");
    FileSetVersion first = cluster.editAndPublish("a", "index", "hello");
    cluster.awaitConvergence(List.of("a", "b"));
    cluster.host("b").setCopyInProgress(true);
    cluster.host("b").edit("index", "half");
    awaitThat("it is seen", () -> !copyStatusOf("b").inSync());
    assertThat(cluster.sets("b").manifest(SET, "")).succeedsWithin(AWAIT_TIMEOUT);
    assertThat(cluster.sets("b").history(SET).get(0).number()).isEqualTo(first.number());
    cluster.host("b").edit("index", "whole");
    cluster.host("b").setCopyInProgress(false);
    awaitThat("it is there", () -> "whole".equals(cluster.host("a").liveFiles().get("index")));
  }

  /**
   * The edits follow each other so quickly that the publishing member never sees its files match
   * the live version.
   */
  @Test
  void rejectedEditCanBePublishedAgainAfterAnotherVersion() throws Exception {
    startCluster(true, "a", "b");
    cluster.editAndPublish("a", "index", "hello");
    cluster.awaitConvergence(List.of("a", "b"));
    FakeHost author = cluster.host("a");
    cluster.host("b").rejectInCheck("wanted");
    author.edit("index", "wanted");
    awaitThat("the edit is refused", () -> warningCodes("a").contains("files-unpublished"));

    // Holding the lock of host b keeps the second edit from going live until a copy is marked as in
    // progress on host a.
    synchronized (cluster.host("b")) {
      cluster.host("b").rejectInCheck("");
      int versions = cluster.sets("a").history(SET).size();
      author.edit("index", "other");
      awaitThat("it is proposed", () -> cluster.sets("a").history(SET).size() > versions);
      author.setCopyInProgress(true);
    }
    awaitThat(
        "it is live", () -> "other".equals(cluster.host("b").filesLoadedByService().get("index")));
    author.edit("index", "wanted");
    author.setCopyInProgress(false);

    awaitThat("it is published", () -> "wanted".equals(cluster.host("b").liveFiles().get("index")));
  }

  /** Otherwise files that only one member excludes would be deleted on the other members. */
  @Test
  void refusesToPublishWhileMembersHaveDifferentExcludes() throws Exception {
    startCluster(false, "a", "b");
    cluster.editAndPublish("a", "index", "hello");
    cluster.awaitConvergence(List.of("a", "b"));
    cluster.sets("b").reconfigure(cluster.fileSetWithExcludes("local"));
    awaitThat("the warning is raised", () -> warningCodes("a").contains("files-differ"));
    cluster.host("a").edit("index", "more");
    assertThat(awaitRefusal(cluster.publish("a")))
        .hasMessageContaining("exclude or only differs on b");
    cluster.sets("a").reconfigure(cluster.fileSetWithExcludes("local"));
    awaitThat("they agree", () -> !warningCodes("a").contains("files-differ"));
    assertThat(cluster.editAndPublish("a", "index", "more").state()).isEqualTo(RolloutState.PROVEN);
  }

  @Test
  void rollbackSucceedsDespiteMissingBlobs() throws Exception {
    startCluster(false, "a", "b");
    cluster.editAndPublish("a", "index", "good");
    cluster.awaitConvergence(List.of("a", "b"));
    cluster.host("a").deleteBlob("good");
    cluster.host("b").deleteBlob("good");

    assertThat(cluster.editAndPublish("a", "index", "crash b").state())
        .isEqualTo(RolloutState.BACK);

    cluster.awaitConvergence(List.of("a", "b"));
    assertThat(cluster.host("a").liveFiles()).containsEntry("index", "good");
  }

  @Test
  void deletesStoredContentOfOldVersions() throws Exception {
    startCluster(false, "a", "b");
    cluster.editAndPublish("a", "key", "secret");
    cluster.awaitConvergence(List.of("a", "b"));
    assertThat(cluster.sets("a").rescanOnReachableMembers(SET)).succeedsWithin(AWAIT_TIMEOUT);
    for (int i = 0; i <= cluster.fileSetWithExcludes().keep(); i++) {
      cluster.editAndPublish("b", "key", "next " + i);
      cluster.awaitConvergence(List.of("a", "b"));
    }
    assertThat(cluster.editAndPublish("b", "key", "refuse a").state())
        .isEqualTo(RolloutState.DROPPED);
    cluster.editAndPublish("b", "key", "last");

    awaitThat(
        "both are gone",
        () ->
            Collections.disjoint(
                cluster.host("a").allStoredContents(), List.of("secret", "refuse a")));
    assertThat(cluster.host("b").allStoredContents()).contains("refuse a");
  }

  @Test
  void warnsWhenThereIsNoEarlierVersionToRollBackTo() throws Exception {
    startCluster(false, "a", "b");
    assertThat(cluster.editAndPublish("a", "index", "crash b").state())
        .isEqualTo(RolloutState.BACK);
    awaitThat(
        "the warning is raised",
        () ->
            warningCodes("a").contains("files-behind")
                && copyStatusOf("b").mismatchReason().contains("no earlier version"));
    assertThat(cluster.editAndPublish("a", "index", "good").state()).isEqualTo(RolloutState.PROVEN);
    awaitThat("all is well", () -> warningCodes("a").isEmpty());
  }

  /**
   * An upgraded service may reject its old configuration. The rollback then fails, but a new
   * version must still be accepted.
   */
  @Test
  void publishesNewVersionAfterRollbackFails() throws Exception {
    startCluster(false, "a", "b");
    cluster.editAndPublish("a", "index", "old");
    cluster.awaitConvergence(List.of("a", "b"));
    cluster.host("a").rejectInCheck("old");
    cluster.host("b").rejectInCheck("old");
    assertThat(cluster.editAndPublish("a", "index", "crash b").state())
        .isEqualTo(RolloutState.BACK);
    awaitThat("the warning is raised", () -> warningCodes("a").contains("files-behind"));
    assertThat(cluster.editAndPublish("a", "index", "new").state()).isEqualTo(RolloutState.PROVEN);
    cluster.awaitConvergence(List.of("a", "b"));
  }

  @Test
  void memberWhoseReloadFailedIsNotInSync() throws Exception {
    startCluster(false, "a", "b", "c");
    cluster.editAndPublish("a", "index", "hello");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    cluster.kill("c");
    assertThat(cluster.editAndPublish("a", "index", "crash c").state())
        .isEqualTo(RolloutState.PROVEN);
    cluster.restart("c");
    awaitThat("the warning is raised", () -> warningCodes("a").contains("files-behind"));
    assertThat(copyStatusOf("c").inSync()).isFalse();
    awaitReadiness("c", "failed to reload");
  }

  @Test
  void verifyCommandReportsWhyMemberCannotReadItsDirectory() throws Exception {
    startCluster(false, "a", "b");
    cluster.editAndPublish("a", "index", "hello");
    cluster.awaitConvergence(List.of("a", "b"));
    cluster.host("b").setScanFailure("out links to /etc");
    assertThat(cluster.sets("a").rescanOnReachableMembers(SET)).succeedsWithin(AWAIT_TIMEOUT);
    assertThat(copyStatusOf("b").inSync()).isFalse();
    assertThat(copyStatusOf("b").mismatchReason()).contains("out links to /etc");
    awaitReadiness("b", "cannot be read");
    assertThat(cluster.sets("a").manifest(SET, "b"))
        .failsWithin(AWAIT_TIMEOUT)
        .withThrowableThat()
        .withMessageContaining("out links to /etc");
  }

  @Test
  void memberWithoutFileSetSupportBlocksPublishingButKeepsRunning() throws Exception {
    cluster = new FilesCluster(directory, false, "a", "b", "w");
    Function<String, List<ClusterService>> with = cluster.nodes.services;
    cluster.nodes.services = name -> name.equals("w") ? List.of() : with.apply(name);
    cluster.start();
    awaitThat(
        "a warns", () -> warningCodes("a").equals(List.of("files-differ", "files-not-started")));
    cluster.host("a").edit("index", "hello");
    assertThat(cluster.publish("a"))
        .failsWithin(AWAIT_TIMEOUT)
        .withThrowableThat()
        .withMessageContaining("Waiting for: w");
    assertThat(cluster.nodes.node("a").status().awaited()).isEmpty();

    cluster.nodes.services = with;
    cluster.nodes.stop("w");
    cluster.restart("w");
    awaitThat("all have them", () -> !warningCodes("a").contains("files-differ"));
    assertThat(cluster.editAndPublish("a", "index", "hello").state())
        .isEqualTo(RolloutState.PROVEN);
    cluster.awaitConvergence(List.of("a", "b"));
  }

  @Test
  void canPublishFilesWhileNewLeaderRestoresSessions() throws Exception {
    CompletableFuture<Void> taken = new CompletableFuture<>();
    cluster = new FilesCluster(directory, false, "a", "b", "c");
    cluster.nodes.hosts.get("a").prepare(TestCluster.F1).gate = taken;
    cluster.nodes.startAll();
    cluster.nodes.log.elect("a");
    cluster.nodes.awaitState("a", NodeState.WRITING);

    assertThat(cluster.editAndPublish("c", "pound.cfg", "mended").state())
        .isEqualTo(RolloutState.PROVEN);
    cluster.awaitConvergence(List.of("a", "b", "c"));
    taken.complete(null);
  }

  @Test
  void warnsWhileOnlyOneMemberHoldsThePublishedVersion() throws Exception {
    startCluster(true, "a", "b", "w");
    cluster.editAndPublish("a", "index", "hello");
    cluster.awaitConvergence(List.of("a", "b"));
    cluster.host("b").edit("index", "hello again");
    awaitThat(
        "it is everywhere", () -> "hello again".equals(cluster.host("a").liveFiles().get("index")));
    cluster.awaitConvergence(List.of("a", "b"));

    cluster.kill("b");
    cluster.editAndPublish("a", "page", "by one alone");
    awaitThat("the warning is raised", () -> warningCodes("a").contains("files-one-copy"));
    cluster.restart("b");
    cluster.awaitConvergence(List.of("a", "b"));
    awaitThat("all is well", () -> warningCodes("a").isEmpty());
  }

  @Test
  void restartedMemberKeepsOldFilesIfCurrentVersionFailsItsCheck() throws Exception {
    startCluster(false, "a", "b", "c");
    cluster.editAndPublish("a", "index", "hello");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    cluster.kill("c");
    assertThat(cluster.editAndPublish("a", "page", "refuse c").state())
        .isEqualTo(RolloutState.PROVEN);
    cluster.restart("c");
    awaitThat("the warning is raised", () -> warningCodes("a").contains("files-behind"));
    assertThat(cluster.host("c").liveFiles()).containsOnlyKeys("index");
    awaitReadiness("c", "cannot be applied");
    cluster.editAndPublish("a", "page", "good");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    awaitReadiness("c", "");
  }

  @Test
  void canRepublishEarlierVersionAfterDryRunPublish() throws Exception {
    startCluster(false, "a", "b", "c");
    FileSetVersion first = cluster.editAndPublish("a", "index", "one");
    cluster.editAndPublish("a", "index", "two");
    cluster.host("a").edit("index", "three");
    assertThat(cluster.sets("a").publish(SET, Optional.empty(), "", true, false))
        .succeedsWithin(AWAIT_TIMEOUT)
        .satisfies(dry -> assertThat(dry.state()).isEqualTo(RolloutState.DROPPED))
        .satisfies(dry -> assertThat(dry.note()).isEqualTo("dry run"))
        .satisfies(dry -> assertThat(dry.why()).isNull());
    assertThat(cluster.host("b").liveFiles()).containsEntry("index", "two");
    cluster.awaitCurrentVersion("b");
    assertThat(cluster.sets("b").republishEarlierVersion(SET, 0)).succeedsWithin(AWAIT_TIMEOUT);
    cluster.awaitConvergence(List.of("a", "b", "c"));
    assertThat(cluster.host("c").liveFiles()).containsEntry("index", "one");
    assertThat(cluster.host("a").allStoredContents()).as("put aside").contains("three");
    assertThat(cluster.sets("c").manifest(SET, Long.toString(first.number())))
        .succeedsWithin(AWAIT_TIMEOUT)
        .isEqualTo(FakeHost.manifest(cluster.host("c").liveFiles()));
    assertThat(cluster.sets("c").manifest(SET, "a"))
        .succeedsWithin(AWAIT_TIMEOUT)
        .isEqualTo(FakeHost.manifest(cluster.host("c").liveFiles()));
    Hash two = Hash.of(Bytes.utf8("two").toArray());
    assertThat(cluster.sets("c").readFileContent(SET, two, 2))
        .isEqualTo(Bytes.utf8("tw").toArray());
  }

  /**
   * Otherwise the host that made the dry run would mistake its old files for a local edit of the
   * new version.
   */
  @Test
  void contentFromDryRunCanLaterBePublishedByAnotherMember() throws Exception {
    startCluster(false, "a", "b", "c");
    cluster.editAndPublish("a", "index", "one");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    cluster.host("a").edit("index", "two");
    assertThat(cluster.sets("a").publish(SET, Optional.empty(), "", true, false))
        .succeedsWithin(AWAIT_TIMEOUT);
    cluster.host("a").edit("index", "one");
    cluster.awaitCurrentVersion("b");
    cluster.editAndPublish("b", "index", "two");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    assertThat(cluster.host("a").liveFiles()).containsEntry("index", "two");
  }

  @Test
  void memberWithoutQuorumCanRestoreFilesFromLastStoredVersion() throws Exception {
    startCluster(false, "a", "b", "c");
    cluster.editAndPublish("a", "index", "hello");
    cluster.awaitConvergence(List.of("a", "b", "c"));
    cluster.kill("b");
    cluster.kill("c");
    cluster.host("a").edit("index", "broken");
    awaitThat("it is seen", () -> !cluster.sets("a").status().get(0).members().get(0).inSync());
    assertThat(cluster.sets("a").installLastLocallyStoredVersion(SET))
        .succeedsWithin(AWAIT_TIMEOUT);
    assertThat(cluster.sets("a").status().get(0).members().get(0).inSync()).isTrue();
    assertThat(cluster.host("a").liveFiles()).containsEntry("index", "hello");
    assertThat(cluster.host("a").allStoredContents()).contains("broken");
  }

  @Test
  void transfersSmallBlobsInBatchesAndLargeBlobsInChunks() throws Exception {
    startCluster(false, "a", "b");
    for (int i = 0; i < 2 * FileSetPeerRequest.MAX_BLOBS_PER_REQUEST; i++) {
      cluster.host("a").edit("small" + i, "text " + i);
    }
    for (int bytes = FileSetPeerRequest.CHUNK_BYTES - 3;
        bytes <= FileSetPeerRequest.CHUNK_BYTES;
        bytes++) {
      cluster.host("a").edit("large" + bytes, "x".repeat(bytes));
    }
    cluster.editAndPublish("a", "larger", "x".repeat(3 * FileSetPeerRequest.CHUNK_BYTES));
    cluster.awaitConvergence(List.of("a", "b"));
    assertThat(cluster.host("b").liveFiles()).isEqualTo(cluster.host("a").liveFiles());
  }

  @Test
  void servesFileContentOnlyToMembersOfTheFileSet() throws Exception {
    startCluster(false, "a", "b", "w");
    FileSetVersion version = cluster.editAndPublish("a", "key", "secret");
    Hash key = Hash.of(Bytes.utf8("secret").toArray());
    byte[] request =
        FileSetPeerRequest.createBlobChunkRequest(SET, version.manifest(), key, 0)
            .encode()
            .toArray();
    assertThat(cluster.sets("a").answer("b", request))
        .succeedsWithin(AWAIT_TIMEOUT)
        .isEqualTo(Bytes.utf8("secret").toArray());
    assertThat(cluster.sets("a").answer("w", request))
        .failsWithin(AWAIT_TIMEOUT)
        .withThrowableThat()
        .withMessageContaining("w is not a member");
    byte[] other =
        FileSetPeerRequest.createBlobChunkRequest(SET, version.manifest(), Hash.of(new byte[1]), 0)
            .encode()
            .toArray();
    assertThat(cluster.sets("a").answer("b", other))
        .failsWithin(AWAIT_TIMEOUT)
        .withThrowableThat()
        .withMessageContaining("requested hashes");
  }
}
