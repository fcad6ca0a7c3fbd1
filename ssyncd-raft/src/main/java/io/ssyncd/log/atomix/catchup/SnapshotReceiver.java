package io.ssyncd.log.atomix.catchup;

import io.atomix.protocols.raft.RaftError;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.InstallRequest;
import io.atomix.protocols.raft.protocol.InstallResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.log.atomix.storage.CrashSafeSnapshotStore;
import io.ssyncd.log.atomix.storage.EntryApplier;
import io.ssyncd.log.concurrent.RepeatedFailure;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.internal.SnapshotGate;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes a leader's snapshot to disk as its chunks arrive, and adopts it once it is verified. A
 * failed transfer leaves this member as it was. The fields are confined to the receiver's thread.
 */
public final class SnapshotReceiver {
  private static final Logger log = LoggerFactory.getLogger(SnapshotReceiver.class);

  /** A leader has at most 48 chunks in flight, and repeats those that are rejected. */
  private static final int MAX_QUEUED_CHUNKS = 128;

  private static final int CHUNKS_PER_SPACE_CHECK = 32;

  /** Keeps the chunks between two checks from taking the free space below its minimum. */
  private static final long SPACE_MARGIN_BYTES = 4 * 1024 * 1024;

  private static final long STOP_TIMEOUT_SECONDS = 5;

  private final RaftContext context;
  private final CrashSafeSnapshotStore store;
  private final FreeSpace space;
  private final SnapshotGate gate;
  private final ThreadPoolExecutor thread;
  private final RepeatedFailure refusals = new RepeatedFailure();

  /** Other threads only compare it with null. */
  private volatile @Nullable Transfer transfer;

  private volatile long lastChunkNanos;
  private int nextChunk;

  private record Transfer(InstallRequest first, int bodyBytes, CrashSafeSnapshotStore.Draft draft) {
    /** Two members' snapshots at the same index need not have the same bytes. */
    boolean includes(InstallRequest chunk) {
      return chunk.term() == first.term()
          && chunk.snapshotIndex() == first.snapshotIndex()
          && chunk.snapshotTimestamp() == first.snapshotTimestamp()
          && chunk.snapshotVersion() == first.snapshotVersion();
    }
  }

  public SnapshotReceiver(RaftContext context, FreeSpace space, SnapshotGate gate) {
    this.context = context;
    this.store = CrashSafeSnapshotStore.of(context);
    this.space = space;
    this.gate = gate;
    this.thread = Threads.newOnDemandExecutor("ssyncd-receive-" + context.getName());
  }

  /** Takes a chunk from the current leader. The calls must be in the order of arrival. */
  public CompletableFuture<InstallResponse> receive(InstallRequest chunk) {
    lastChunkNanos = System.nanoTime();
    if (thread.getQueue().size() >= MAX_QUEUED_CHUNKS) {
      throw new RejectedExecutionException("the disk is too slow for further snapshot chunks");
    }
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            store(chunk);
            return new InstallResponse(RaftResponse.Status.OK, null);
          } catch (IOException e) {
            discard();
            if (refusals.toSay(System.nanoTime()) > 0) {
              log.warn(
                  "Refused the snapshot at index {} from {}: {}. This member stays behind until a"
                      + " transfer succeeds.",
                  chunk.snapshotIndex(),
                  chunk.leader(),
                  e.getMessage());
            }
            return refusal(String.valueOf(e.getMessage()));
          }
        },
        thread);
  }

  public static InstallResponse refusal(String reason) {
    return new InstallResponse(
        RaftResponse.Status.ERROR, new RaftError(RaftError.Type.ILLEGAL_MEMBER_STATE, reason));
  }

  private void store(InstallRequest chunk) throws IOException {
    if (chunk.snapshotIndex() <= Math.max(store.index(), context.getLastApplied())) {
      discard();
      return;
    }
    ByteBuffer data = ByteBuffer.wrap(chunk.data());
    Transfer current = transfer;
    if (chunk.chunkOffset() == 0 && (current == null || !current.includes(chunk))) {
      discard();
      int bodyBytes = data.remaining() < Integer.BYTES ? 0 : data.getInt();
      current =
          new Transfer(
              chunk, bodyBytes, store.create(chunk.snapshotIndex(), chunk.snapshotTimestamp()));
      transfer = current;
      nextChunk = 0;
    }
    if (current == null || !current.includes(chunk)) {
      throw new IOException("the chunks before number " + chunk.chunkOffset() + " are missing");
    }
    if (chunk.chunkOffset() > nextChunk) {
      // Unlike a refusal, a failed request makes the leader repeat only its chunks in flight.
      throw new RejectedExecutionException("snapshot chunk " + nextChunk + " has not arrived");
    }
    if (chunk.chunkOffset() < nextChunk) {
      return;
    }
    CrashSafeSnapshotStore.Draft draft = current.draft;
    long missingBytes = (long) current.bodyBytes - draft.bodyBytes();
    if (data.remaining() > missingBytes) {
      throw new IOException("it is longer than it declares");
    }
    if (nextChunk++ % CHUNKS_PER_SPACE_CHECK == 0) {
      long free = space.measure().freeBytes();
      if (free - missingBytes - SPACE_MARGIN_BYTES < space.minFreeBytes()) {
        throw new IOException(
            "it needs "
                + ((missingBytes + SPACE_MARGIN_BYTES) >> 20)
                + " MiB more, but "
                + space.describeFreeAndRequiredSpace(free));
      }
    }
    draft.write(chunk.data(), data.position(), data.remaining());
    if (chunk.complete()) {
      if (draft.bodyBytes() != current.bodyBytes || chunk.snapshotVersion() != draft.checksum()) {
        throw new IOException("it has a wrong length or checksum");
      }
      draft.finish();
      gate.beforeAdopting(chunk.snapshotIndex());
      draft.adopt();
      discard();
      log.info("Received the snapshot at index {} from {}.", chunk.snapshotIndex(), chunk.leader());
      context.getThreadContext().execute(EntryApplier.of(context)::advance);
    }
  }

  private void discard() {
    Transfer ended = transfer;
    transfer = null;
    if (ended != null) {
      ended.draft.close();
    }
  }

  /** Frees the disk space of a transfer that its leader has given up. Call it periodically. */
  public void discardAbandonedTransfer() {
    if (transfer != null
        && System.nanoTime() - lastChunkNanos > 2 * FollowerCatchUp.MAX_SILENCE.toNanos()) {
      lastChunkNanos = System.nanoTime();
      thread.execute(this::discard);
    }
  }

  /** Call it once, after the log is closed. */
  public void stop() {
    thread.getQueue().clear();
    thread.execute(this::discard);
    thread.shutdown();
    try {
      if (!thread.awaitTermination(STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        log.warn(
            "Stopping while a snapshot is still being received. The next start deletes the"
                + " incomplete file.");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
