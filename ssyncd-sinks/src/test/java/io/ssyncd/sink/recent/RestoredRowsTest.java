package io.ssyncd.sink.recent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.awaitility.Awaitility.await;

import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.Scope;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentAddress;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests, on real kernel tables, what a restarted daemon knows about the rows that it restored. */
@Tag("xt-recent")
class RestoredRowsTest extends RealTablesFixture {
  private static final String OLD_BACKEND = "_shop_0x1_sessions";
  private static final String NEW_BACKEND = "_shop_0x2_sessions";
  private static final String BY_HAND = "10.8.0.1";

  @TempDir Path data;
  private RecentEndpoint daemon;

  @BeforeEach
  void startDaemon() throws Exception {
    follower.createRecentTable(NEW_BACKEND, false);
    daemon = followerEndpoint;
    restart();
  }

  private void restart() {
    daemon.close();
    daemon = new RecentEndpoints(config(follower), data).open(Feed.RECENT);
    open.add(daemon::close);
  }

  private List<String> addresses(String table) throws Exception {
    return readRows(follower, table).stream()
        .map(row -> row.substring("src=".length(), row.indexOf(' ')))
        .toList();
  }

  private void addByHand(String table, String address) throws Exception {
    Files.writeString(tablePath(follower, table), "+" + address);
  }

  private void delete(String table, String address) throws Exception {
    cluster.applyAsIfCommittedByAnotherMember(new Mutation.Delete(key(table, address)));
  }

  private boolean isOnDisk(String address) throws Exception {
    Path file = data.resolve("T.restored");
    return Files.exists(file)
        && Files.readString(file, StandardCharsets.ISO_8859_1)
            .contains(
                new String(
                    InetAddress.getByName(address).getAddress(), StandardCharsets.ISO_8859_1));
  }

  /** Waits until the kernel's rounding can no longer reorder the past and the next event. */
  private void awaitLaterTick() throws Exception {
    long untilMs = System.currentTimeMillis() + 5 * leadersTables.clock().moment().tickMs() + 5;
    await().until(() -> System.currentTimeMillis() > untilMs);
  }

  /** The restore follows the purge, as on a member that started without a quorum. */
  @ParameterizedTest
  @ValueSource(strings = {"T", NEW_BACKEND})
  void removesRestoredRowOfPurgedEntryButKeepsRowAddedByHand(String table) throws Exception {
    InMemoryReplicatedState purged = new InMemoryReplicatedState();
    purged.recordClearOrPurgeTime(Scope.table(table), System.currentTimeMillis() - 30_000);
    replicateEntry(table, FIRST, 60_000);
    write(daemon, table);
    addByHand(table, BY_HAND);
    restart();

    daemon.source().start(purged);
    await().until(() -> !purged.acceptedMutations().isEmpty());
    daemon.sink().write(WriteOrder.ofPromotion(purged.table(), () -> true));

    assertThat(purged.acceptedMutations()).allMatch(put -> isPutOf(put, BY_HAND));
    assertThat(addresses(table)).containsExactly(BY_HAND);
  }

  @Test
  void firstWriteKeepsRowsAddedByHandAfterAPurgeADeletionOrABackendChange() throws Exception {
    follower.createRecentTable(OLD_BACKEND, false);
    cluster.recordClearOrPurgeTime(Scope.table(NEW_BACKEND), System.currentTimeMillis() - 30_000);
    replicateEntry(NEW_BACKEND, FIRST, 60_000);
    replicateEntry(OLD_BACKEND, SECOND, 60_000);
    write(daemon, NEW_BACKEND);
    delete(NEW_BACKEND, FIRST);
    awaitLaterTick();
    for (String address : List.of(BY_HAND, FIRST, SECOND)) {
      addByHand(NEW_BACKEND, address);
    }
    restart();

    write(daemon, NEW_BACKEND);

    assertThat(addresses(NEW_BACKEND)).containsExactlyInAnyOrder(BY_HAND, FIRST, SECOND);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void keepsBackendChangeDespiteAnOlderEntryForTheNewBackend(boolean deleted) throws Exception {
    replicateEntry(NEW_BACKEND, FIRST, 120_000);
    write(daemon, NEW_BACKEND);
    replicateEntry(OLD_BACKEND, FIRST, 60_000);
    if (deleted) {
      delete(NEW_BACKEND, FIRST);
    }
    awaitLaterTick();
    follower.sendUdpPacketsToSelf(FIRST, 1);
    follower.createRecentTable(OLD_BACKEND, false);
    restart();

    write(daemon, OLD_BACKEND);

    assertThat(addresses(OLD_BACKEND)).isEmpty();
    assertThat(addresses(NEW_BACKEND)).containsExactly(FIRST);
  }

  /** The refreshed row keeps the TTL of its packet, so only the file identifies it. */
  @Test
  void ownRefreshOfAClientsRowIsNoBackendChange() throws Exception {
    follower.sendUdpPacketsToSelf(FIRST, 1);
    follower.createRecentTable(OLD_BACKEND, false);
    awaitLaterTick();
    replicateEntry(NEW_BACKEND, FIRST, 1);
    awaitLaterTick();
    assertThat(write(daemon, NEW_BACKEND).applied()).isEqualTo(1);
    long seenMs = replicatedEntry(NEW_BACKEND, FIRST).lastSeenMs();
    cluster.applyAsIfCommittedByAnotherMember(
        new Mutation.Put(new RecentEntry(key(OLD_BACKEND, FIRST), 64, seenMs + 1)));
    restart();

    write(daemon, OLD_BACKEND);

    assertThat(addresses(OLD_BACKEND)).containsExactly(FIRST);
    assertThat(addresses(NEW_BACKEND)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void purgeErasesTheClientFromTheFile(boolean missed) throws Exception {
    replicateEntry("T", FIRST, 1000);
    replicateEntry("T", SECOND, 1000);
    write(daemon, "T");
    assertThat(isOnDisk(FIRST)).isTrue();
    delete("T", FIRST);

    if (missed) {
      restart();
      daemon.forgetDeleted(cluster.table());
    } else {
      daemon.forget(Set.of(key("T", FIRST)));
    }

    assertThat(isOnDisk(FIRST)).isFalse();
    assertThat(isOnDisk(SECOND)).isTrue();
    assertThat(addresses("T")).containsExactly(SECOND);
  }

  @Test
  void purgeDeletesTheFilesOfARemovedTable() throws Exception {
    replicateEntry("T", FIRST, 1000);
    write(daemon, "T");
    Files.copy(data.resolve("T.restored"), data.resolve("T.restored.tmp"));
    follower.dropRecentTable("T", false);

    daemon.forgetDeleted(cluster.table());

    assertThat(data).isEmptyDirectory();
  }

  @Test
  void recognisesRowsOfAWriteThatCrashedAndIgnoresAPartialEntry() throws Exception {
    KernelTables crashing = new KernelTables(config(follower));
    crashing.saveRestoredRowsIn(data);
    crashing.table("T").saveRestoredRows(List.of(RecentAddress.of(key("T", FIRST).address())));
    addByHand("T", FIRST);
    Files.write(data.resolve("T.restored"), new byte[7], StandardOpenOption.APPEND);

    write(daemon, "T");

    assertThat(addresses("T")).isEmpty();
  }

  @Test
  void ignoresTheFileOfAnEarlierBoot() throws Exception {
    replicateEntry("T", FIRST, 1000);
    write(daemon, "T");
    byte[] content = Files.readAllBytes(data.resolve("T.restored"));
    content[0] ^= 1;
    Files.write(data.resolve("T.restored"), content);
    restart();

    daemon.forgetDeleted(new InMemoryReplicatedState().table());

    assertThat(addresses("T")).containsExactly(FIRST);
    assertThat(data).isEmptyDirectory();
  }

  @Test
  void restoresEvenIfTheFileCannotBeWritten() throws Exception {
    Files.createDirectory(data.resolve("T.restored.tmp"));
    replicateEntry("T", FIRST, 1000);

    assertThat(write(daemon, "T").applied()).isEqualTo(1);
  }

  @Test
  void failedRewriteKeepsTheMarksOfTheOtherRows() throws Exception {
    replicateEntry("T", FIRST, 1000);
    write(daemon, "T");
    Path obstacle = Files.createDirectories(data.resolve("T.restored.tmp/obstacle"));

    assertThatIOException().isThrownBy(() -> daemon.forgetDeleted(cluster.table()));
    Files.delete(obstacle);
    Files.delete(obstacle.getParent());
    daemon.forgetDeleted(new InMemoryReplicatedState().table());

    assertThat(addresses("T")).isEmpty();
  }

  /** A failed append leaves such a file, and so does a release that does not write the file. */
  @Test
  void doesNotReplicateTheRestoreTimeOfARowThatTheFileLacks() throws Exception {
    replicateEntry("T", FIRST, 60_000);
    write(daemon, "T");
    byte[] incomplete = Files.readAllBytes(data.resolve("T.restored"));
    replicateEntry("T", SECOND, 60_000);
    write(daemon, "T");
    Files.write(data.resolve("T.restored"), incomplete);
    addByHand("T", BY_HAND);
    restart();

    daemon.source().start(cluster);
    await().until(() -> !cluster.acceptedMutations().isEmpty());
    addByHand("T", "10.8.0.2");
    await()
        .until(
            () -> cluster.acceptedMutations().stream().anyMatch(put -> isPutOf(put, "10.8.0.2")));

    assertThat(cluster.acceptedMutations()).noneMatch(put -> isPutOf(put, SECOND));
  }

  @Test
  void doesNotRefreshARowWhoseClientHasSinceChangedItsBackend() throws Exception {
    follower.sendUdpPacketsToSelf(FIRST, 1);
    follower.createRecentTable(OLD_BACKEND, false);
    addByHand(OLD_BACKEND, FIRST);
    awaitLaterTick();
    replicateEntry(OLD_BACKEND, FIRST, 1);
    awaitLaterTick();
    // The row keeps the TTL of its packet, so this counts as the client's next request.
    addByHand(NEW_BACKEND, FIRST);

    assertThat(write(daemon, OLD_BACKEND).applied()).isZero();
  }

  @Test
  void fileStaysSmallWhileClientsComeAndGo() throws Exception {
    for (int round = 0; round < 30; round++) {
      cluster.applyAsIfCommittedByAnotherMember(new Mutation.ClearScope(Scope.table("T")));
      for (int host = 0; host < 50; host++) {
        replicateEntry("T", "10.7." + round + "." + host, 1000);
      }
      write(daemon, "T");
      assertThat(Files.size(data.resolve("T.restored"))).isLessThan(32_000);
    }
  }
}
