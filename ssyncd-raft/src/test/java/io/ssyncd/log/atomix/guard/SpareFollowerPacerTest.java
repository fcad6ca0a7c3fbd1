package io.ssyncd.log.atomix.guard;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.cluster.MemberId;
import io.atomix.primitive.operation.PrimitiveOperation;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.storage.log.entry.CommandEntry;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class SpareFollowerPacerTest {
  private static final MemberId FOLLOWER = MemberId.from("b");

  private final SpareFollowerPacer pacer = new SpareFollowerPacer(0);

  private boolean delays(long index, int bytes, long commitIndex, long atMs) {
    RaftLogEntry entry =
        new CommandEntry(
            1,
            0,
            1,
            index,
            PrimitiveOperation.operation(StateMachineAdapter.APPLY, new byte[bytes]));
    AppendRequest request = new AppendRequest(1, "a", index - 1, 1, List.of(entry), 0);
    return pacer.shouldDelay(FOLLOWER, request, commitIndex, TimeUnit.MILLISECONDS.toNanos(atMs));
  }

  @Test
  void delaysOnlySmallRapidCommitsThatDoNotNeedTheFollower() {
    assertThat(delays(1, 10, 1, 0)).as("the first commit").isFalse();
    assertThat(delays(2, 10, 2, 1)).isTrue();
    assertThat(delays(3, 10, 2, 2)).as("an uncommitted entry").isFalse();
    assertThat(delays(4, SpareFollowerPacer.MAX_REQUEST_BYTES, 4, 3))
        .as("a large request")
        .isFalse();
    assertThat(delays(5, 10, 5, 23)).as("a paced commit").isFalse();
  }

  @Test
  void keepsAnExemptMemberCurrentForASecond() {
    pacer.exempt(FOLLOWER, 0);

    assertThat(delays(1, 10, 1, 998)).isFalse();
    assertThat(delays(2, 10, 2, 999)).isFalse();
    assertThat(delays(3, 10, 3, 1000)).isTrue();
  }
}
