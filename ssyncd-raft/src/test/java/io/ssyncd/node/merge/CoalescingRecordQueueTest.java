package io.ssyncd.node.merge;

import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class CoalescingRecordQueueTest {
  private final CoalescingRecordQueue outbox = new CoalescingRecordQueue(2);

  @Test
  void fullQueueRejectsNewKeysButUpdatesQueuedOnes() {
    assertThat(outbox.put(session("a", 1))).isTrue();
    assertThat(outbox.put(session("b", 1))).isTrue();
    assertThat(outbox.put(session("c", 1))).isFalse();
    assertThat(outbox.put(session("a", 2))).isTrue();
    assertThat(outbox.peek(9)).containsExactly(session("a", 2), session("b", 1));
    assertThat(outbox.overflowCount()).isEqualTo(1);
  }

  @Test
  void acknowledgingOldSessionVersionKeepsNewerVersionQueued() {
    assertThat(outbox.put(session("a", 2))).isTrue();
    outbox.removeIfUnchanged(session("a", 1));
    outbox.removeIfUnusedSince(session("a", 0).key(), 1);
    assertThat(outbox.putIfNewer(session("a", 1))).isTrue();
    assertThat(outbox.peek(9)).containsExactly(session("a", 2));
    outbox.removeIfUnusedSince(session("a", 0).key(), 2);
    assertThat(outbox.size()).isZero();
  }
}
