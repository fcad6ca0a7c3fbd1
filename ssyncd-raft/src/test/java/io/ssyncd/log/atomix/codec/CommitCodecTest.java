package io.ssyncd.log.atomix.codec;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.primitive.operation.OperationId;
import io.atomix.primitive.operation.PrimitiveOperation;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.storage.log.entry.CommandEntry;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Compares the codec with Kryo, which every earlier release uses for the same bytes. */
class CommitCodecTest {
  private final long seed = Long.getLong("ssyncd.seed", 1);
  private final Random random = new Random(seed);

  @Test
  void writesAndReadsExactlyKryosBytes() {
    for (int round = 0; round < 300; round++) {
      CommandEntry command = command(CommitCodec.APPLY);
      assertThat(CommitCodec.encodeForLog(command))
          .as("seed %d", seed)
          .isEqualTo(RaftKryoRegistrations.STORAGE.serialize(command));
      for (Object message : List.of(request(), request(command), response(true))) {
        byte[] kryo = RaftKryoRegistrations.PROTOCOL.serialize(message);

        assertThat(CommitCodec.encode(message)).as("seed %d", seed).isEqualTo(kryo);
        assertThat(CommitCodec.encode(CommitCodec.decode(new BoundedKryoInput(kryo))))
            .as("seed %d", seed)
            .isEqualTo(kryo);
      }
    }
  }

  @Test
  void leavesEverythingElseToKryo() {
    CommandEntry barrier = command(OperationId.command("b"));
    assertThat(CommitCodec.encodeForLog(barrier)).isNull();
    for (Object message :
        List.of(request(barrier), request(command(CommitCodec.APPLY), barrier), response(false))) {
      assertThat(CommitCodec.encode(message)).isNull();
      assertThat(
              CommitCodec.decode(
                  new BoundedKryoInput(RaftKryoRegistrations.PROTOCOL.serialize(message))))
          .isNull();
    }
  }

  private CommandEntry command(OperationId operation) {
    byte[] payload = new byte[random.nextInt(1 << random.nextInt(17))];
    random.nextBytes(payload);
    return new CommandEntry(
        number(), number(), number(), number(), PrimitiveOperation.operation(operation, payload));
  }

  private AppendRequest request(RaftLogEntry... entries) {
    List<RaftLogEntry> list =
        entries.length == 0 ? Collections.emptyList() : new ArrayList<>(List.of(entries));
    return new AppendRequest(
        number(), "m".repeat(random.nextInt(1, 70)), number(), number(), list, number());
  }

  private AppendResponse response(boolean succeeded) {
    return new AppendResponse(RaftResponse.Status.OK, null, number(), succeeded, number());
  }

  private long number() {
    return random.nextLong() >> random.nextInt(Long.SIZE);
  }
}
