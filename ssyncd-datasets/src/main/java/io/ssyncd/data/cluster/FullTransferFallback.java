package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.SnapshotOffer;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Switches to a full transfer when incremental transfers keep failing. Only errors from {@code zfs}
 * or {@code btrfs} count as failures, because a full transfer cannot fix a broken connection or a
 * full disk.
 *
 * <p>A failover ({@link DatasetTakeover}) does not use this class, because the dataset would be
 * unavailable during the full transfer. Not thread-safe.
 */
final class FullTransferFallback {
  /** The number of consecutive failures after which the next transfer is a full one. */
  static final int MAX_FAILURES = 2;

  private static final Logger log = LoggerFactory.getLogger(FullTransferFallback.class);

  private final String set;
  private int failures;
  private @Nullable StartingPoint failedFrom;

  /**
   * The state from which a transfer starts. Failures count only while it stays the same, because
   * they say nothing about another leader, or about a replica that was updated in another way.
   *
   * @param epoch the Raft log index at which the sender's leadership began
   * @param held the replica's newest snapshot, or null if there is no replica
   */
  record StartingPoint(long epoch, @Nullable GenerationName held) {}

  /** Transfers the offered snapshot to the local disk. */
  interface SnapshotTransfer {
    void run(SnapshotOffer offer) throws IOException;
  }

  FullTransferFallback(String set) {
    this.set = set;
  }

  void pullIncrementalOrFullCopy(StartingPoint from, SnapshotOffer offer, SnapshotTransfer transfer)
      throws IOException {
    if (!from.equals(failedFrom)) {
      failedFrom = from;
      failures = 0;
    }
    boolean full = failures >= MAX_FAILURES;
    if (full) {
      log.warn(
          "Dataset {}: {} incremental transfers in a row have failed. Pulling a full copy.",
          set,
          failures);
      failures = 0;
    }
    try {
      transfer.run(full ? toFullTransferOffer(offer) : offer);
      failures = 0;
    } catch (DatasetException e) {
      switch (DatasetException.reasonOf(e)) {
        case FAILED, BASE_DIFFERS -> failures += full ? 0 : 1;
        case REFUSED, FULL, BUSY ->
            log.debug(
                "Dataset {}: the transfer failed. ssyncd does not try a full copy instead, because"
                    + " it would fail with the same error.",
                set,
                e);
      }
      throw e;
    }
  }

  private static SnapshotOffer toFullTransferOffer(SnapshotOffer offer) {
    return new SnapshotOffer() {
      @Override
      public List<DatasetOrSubvolume> offeredDatasetsOrSubvolumes() {
        return offer.offeredDatasetsOrSubvolumes().stream()
            .map(
                part ->
                    new DatasetOrSubvolume(part.path(), part.id(), List.of(), part.properties()))
            .toList();
      }

      @Override
      public int maxConcurrentStreams() {
        return offer.maxConcurrentStreams();
      }

      @Override
      public void writeSendStream(StreamRequest request, OutputStream to) throws IOException {
        offer.writeSendStream(request, to);
      }
    };
  }
}
