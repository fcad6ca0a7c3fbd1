package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.node.internal.RestoreRefusedException;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpSession;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests the limits on the number and the total size of the replicated records. */
class RecordLimitsTest {
  private static final int CAPACITY = 100;
  private static final long CAPACITY_BYTES =
      CAPACITY * (RecordCodec.size(numbered(0)) + (long) Short.BYTES);

  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  TestCluster cluster;
  ScriptedEndpoint pound;

  @BeforeEach
  void createCluster() {
    cluster = new TestCluster(time, directory, "a", "b", "c");
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  @Test
  void countLimitWarnsUntilRejectedSessionIsReplicated() throws Exception {
    cluster.limits = new NodeConfig.Limits(CAPACITY, CAPACITY);
    assertWarnsUntilRejectedSessionIsReplicated("table http", "table-full");
  }

  @Test
  void sizeLimitWarnsUntilRejectedSessionIsReplicated() throws Exception {
    cluster.maxRecordBytes = CAPACITY_BYTES;
    assertWarnsUntilRejectedSessionIsReplicated("record bytes", "state-too-large");
  }

  @Test
  void sizeLimitRejectsOnlyUpdatesThatEnlargeARecord() throws Exception {
    cluster.maxRecordBytes = CAPACITY_BYTES;
    startWithSessions(CAPACITY);
    HttpSession enlarged = new HttpSession(numbered(0).key(), 1, Bytes.utf8("x".repeat(40)), 2);
    HttpSession refreshed = session("k001", 2);

    pound.putRecord(enlarged);
    pound.putRecord(refreshed);

    time.awaitThat(() -> refreshed.equals(cluster.node("a").table().get(refreshed.key())));
    assertThat(cluster.node("a").table().get(enlarged.key())).isEqualTo(numbered(0));
    assertThat(leaderQueue("record bytes").depth()).isEqualTo(CAPACITY_BYTES);
  }

  @Test
  void restoreIsRefusedIfOldAndNewRecordsTogetherExceedSizeLimit() throws Exception {
    cluster.maxRecordBytes = CAPACITY_BYTES;
    startWithSessions(60);
    SyncNode follower = cluster.node("b");
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    follower.save(backup, key -> false);

    assertThatExceptionOfType(RestoreRefusedException.class)
        .isThrownBy(
            () ->
                follower.restore(
                    new ByteArrayInputStream(backup.toByteArray()),
                    /* otherCluster= */ false,
                    Set.of()))
        .withMessageContaining("exceed the limit");
    time.awaitThat(() -> leaderQueue("record bytes").depth() == CAPACITY_BYTES * 60 / CAPACITY);
    cluster.awaitSessionCountOnAll(60);
  }

  private void assertWarnsUntilRejectedSessionIsReplicated(String queue, String warning)
      throws Exception {
    startWithSessions(CAPACITY);
    HttpSession rejected = numbered(CAPACITY);
    pound.putRecord(rejected);
    time.awaitThat(() -> leaderQueue(queue).overflows() > 0);

    pound.deleteRecord(numbered(0).key());
    cluster.awaitSessionCountOnAll(CAPACITY - 1);
    assertThat(cluster.node("b").table().get(rejected.key())).isNull();
    assertThat(leaderWarnings()).contains(warning);

    for (int i = 1; i < 10; i++) {
      pound.deleteRecord(numbered(i).key());
    }
    time.awaitThat(() -> rejected.equals(cluster.node("b").table().get(rejected.key())));
    assertThat(leaderWarnings()).doesNotContain(warning);
  }

  private void startWithSessions(int count) throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    pound = cluster.farmEndpoint("a");
    for (int i = 0; i < count; i++) {
      pound.putRecord(numbered(i));
    }
    cluster.awaitSessionCountOnAll(count);
  }

  private static HttpSession numbered(int number) {
    return session("k%03d".formatted(number), 1);
  }

  private NodeStatus.QueueStatus leaderQueue(String name) {
    return cluster.node("a").status().queues().stream()
        .filter(queue -> queue.name().equals(name))
        .findFirst()
        .orElseThrow();
  }

  private List<String> leaderWarnings() {
    return cluster.node("a").status().warnings().stream().map(Warning::code).toList();
  }
}
