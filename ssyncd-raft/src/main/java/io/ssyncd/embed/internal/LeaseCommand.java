package io.ssyncd.embed.internal;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;

/**
 * A change of the {@link LeaseTable}. The stored form of each is its type code, followed by its
 * components in order. There is no command for a renewal, because every batch renews all leases of
 * its writer.
 */
public sealed interface LeaseCommand extends Command {
  /**
   * Grants a free lease to the batch's writer.
   *
   * @param request identifies the attempt among those of the writer, which can therefore release a
   *     grant whose token it never learned
   * @param maxLeases the writer's limit for all leases of the cluster
   */
  record Acquire(Bytes name, long request, long ttlMs, int maxLeases) implements LeaseCommand {
    static final int CODE = 17;

    @Override
    public int encodedSize() {
      return 1 + Short.BYTES + name.length() + 2 * Long.BYTES + Integer.BYTES;
    }

    @Override
    public void writeTo(ByteBuffer to) {
      MapBatch.writeBytes(name, to.put((byte) CODE));
      to.putLong(request).putLong(ttlMs).putInt(maxLeases);
    }

    static Acquire read(ByteBuffer from) {
      return new Acquire(MapBatch.readBytes(from), from.getLong(), from.getLong(), from.getInt());
    }
  }

  /** Frees the lease if the batch's writer still holds it through the given request. */
  record Release(Bytes name, long request) implements LeaseCommand {
    static final int CODE = 18;

    @Override
    public int encodedSize() {
      return 1 + Short.BYTES + name.length() + Long.BYTES;
    }

    @Override
    public void writeTo(ByteBuffer to) {
      MapBatch.writeBytes(name, to.put((byte) CODE));
      to.putLong(request);
    }

    static Release read(ByteBuffer from) {
      return new Release(MapBatch.readBytes(from), from.getLong());
    }
  }

  /**
   * Frees a holder's leases whose time to live is at most {@code silentMs}. It has no effect if a
   * later batch of the holder precedes it in the log, so a delayed command is harmless. If no lease
   * is due yet, the command is a checkpoint of the holder's silence.
   *
   * @param sequence the holder's last batch that the proposer had applied
   * @param silentMs the time since then, by the members' monotonic clocks
   */
  record Expire(long holder, long sequence, long silentMs) implements LeaseCommand {
    static final int CODE = 19;

    @Override
    public int encodedSize() {
      return 1 + 3 * Long.BYTES;
    }

    @Override
    public void writeTo(ByteBuffer to) {
      to.put((byte) CODE).putLong(holder).putLong(sequence).putLong(silentMs);
    }

    static Expire read(ByteBuffer from) {
      return new Expire(from.getLong(), from.getLong(), from.getLong());
    }
  }
}
