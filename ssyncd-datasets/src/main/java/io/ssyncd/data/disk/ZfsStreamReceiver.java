package io.ssyncd.data.disk;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.SnapshotOffer;
import io.ssyncd.data.disk.ZfsDatasetInfo.SnapshotOrBookmark;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives one ZFS send stream into a local dataset.
 *
 * <p>Another tool may snapshot the dataset during the transfer, for example with a recursive
 * snapshot of the pool. ZFS then rejects an incremental stream when the stream ends. {@code receive
 * -F} would avoid the rejection, but would silently destroy local changes.
 *
 * <p>This class therefore pauses before the stream's last byte. It destroys the other tool's new
 * snapshots if they are identical to the last replicated snapshot, and only then passes the last
 * byte to ZFS.
 */
final class ZfsStreamReceiver {
  private static final Logger log = LoggerFactory.getLogger(ZfsStreamReceiver.class);

  private final ZfsPool pool;
  private final SnapshotOffer from;
  private final SnapshotOffer.StreamRequest request;

  /**
   * The names of the receiving dataset's snapshots at the moment when the last byte of the send
   * stream was passed to {@code zfs receive}; null before that.
   */
  private @Nullable List<String> snapshotsAtStreamEnd;

  /**
   * The error from trying to destroy a snapshot that another tool took during the transfer. It
   * tells the operator why ZFS rejected the stream. Null if there was no error; an error about the
   * snapshot having a clone is not recorded.
   */
  private @Nullable String blockingSnapshotReason;

  /**
   * Thrown if {@code zfs receive} failed because another tool took a snapshot of the receiving
   * dataset just before the stream ended. The same transfer can be retried; no full transfer is
   * needed.
   */
  static final class SnapshotDuringReceiveException extends IOException {
    private static final long serialVersionUID = 1;

    SnapshotDuringReceiveException(String dataset, DatasetException cause) {
      super(
          "another tool took a snapshot of " + dataset + " just as a transfer was finishing",
          cause);
    }
  }

  ZfsStreamReceiver(ZfsPool pool, SnapshotOffer from, SnapshotOffer.StreamRequest request) {
    this.pool = pool;
    this.from = from;
    this.request = request;
  }

  /**
   * Receives a full (non-incremental) ZFS send stream. Unlike an incremental receive, it cannot be
   * disturbed by other tools' recursive snapshots, because ZFS skips a new dataset that is still
   * being received.
   */
  void receiveFull(String dataset) throws IOException {
    pool.zfs.runWithInput(buildReceiveArguments(dataset), to -> from.writeSendStream(request, to));
  }

  /** Receives an incremental stream, or resumes an interrupted full or incremental stream. */
  void receiveIncremental(ZfsDatasetInfo target) throws IOException {
    if (target.ssyncdSnapshots().isEmpty()) {
      receiveFull(target.name());
      return;
    }
    // After a crash, local writes to the replica may exist only in the ZFS intent log, which "zfs
    // receive" silently discards. Replay the log first. If it held any writes, ZFS sees the replica
    // as modified and rejects the stream instead of losing them.
    pool.intentLogs.replayIntentLogOncePerProcess(target);
    try {
      pool.zfs.runWithInput(
          buildReceiveArguments(target.name()),
          to -> {
            LastByteDelayingStream stream = new LastByteDelayingStream(to);
            from.writeSendStream(request, stream);
            to.flush();
            destroySnapshotsTakenDuringTransfer(target);
            stream.writeDelayedByte();
          });
    } catch (DatasetException e) {
      if (blockingSnapshotReason != null) {
        throw new DatasetException(
            DatasetException.FailureReason.FAILED,
            "another tool took a snapshot during the transfer, so ZFS rejects the transfer. Exclude"
                + " "
                + pool.copies
                + " from that tool's snapshots. Details: "
                + blockingSnapshotReason);
      }
      if (snapshotsAtStreamEnd != null
          && !snapshotsAtStreamEnd.containsAll(listSnapshotNames(target))) {
        throw new SnapshotDuringReceiveException(target.name(), e);
      }
      throw e;
    }
  }

  /**
   * Destroys the snapshots that other tools took during the transfer, because they would make ZFS
   * reject the stream. Starts with the newest, and stops at the first one that differs from the
   * last replicated snapshot or cannot be destroyed.
   *
   * <p>A snapshot cannot be destroyed if, for example, ZFS is receiving the stream into a temporary
   * clone of it.
   */
  private void destroySnapshotsTakenDuringTransfer(ZfsDatasetInfo target) throws IOException {
    List<SnapshotOrBookmark> earlier =
        request.resumeToken().isEmpty() ? target.snapshots() : target.ssyncdSnapshots();
    Set<String> known = earlier.stream().map(SnapshotOrBookmark::name).collect(Collectors.toSet());
    String base = target.ssyncdSnapshots().get(target.ssyncdSnapshots().size() - 1).name();
    List<String> present = listSnapshotNames(target);
    int count = present.size();
    while (present.indexOf(base) >= 0
        && !known.contains(present.get(count - 1))
        && destroySnapshotIfIdenticalToBase(present.get(count - 1), base)) {
      count--;
    }
    snapshotsAtStreamEnd = present.subList(0, count);
  }

  private boolean destroySnapshotIfIdenticalToBase(String snapshot, String incrementalBase)
      throws IOException {
    try {
      DeletionSafetyProof proof =
          DeletionSafetyProof.forDataUnchangedSinceSnapshot(
              snapshot, pool.changedBytesBetween(incrementalBase, snapshot) > 0);
      pool.zfs.destroy(proof, "destroy", snapshot);
      log.info(
          "Destroyed the snapshot {}, which was identical to {} and blocked a transfer.",
          snapshot,
          incrementalBase);
      return true;
    } catch (DatasetException e) {
      log.debug("Could not destroy the snapshot {}, so it is kept.", snapshot, e);
      if (!String.valueOf(e.getMessage()).contains("clone")) {
        blockingSnapshotReason = e.getMessage();
      }
      return false;
    }
  }

  /** Returns the names of a dataset's snapshots, oldest first, from a fresh listing. */
  private List<String> listSnapshotNames(ZfsDatasetInfo dataset) throws IOException {
    return pool.zfs.runReadOnly(
        List.of("list", "-H", "-o", "name", "-t", "snapshot", "-d", "1", dataset.name()));
  }

  private List<String> buildReceiveArguments(String dataset) throws IOException {
    return List.of("receive", pool.isOpenZfs() ? "-us" : "-u", dataset);
  }

  private static final class LastByteDelayingStream extends OutputStream {
    private final OutputStream to;
    private int last = -1;

    LastByteDelayingStream(OutputStream to) {
      this.to = to;
    }

    @Override
    public void write(int value) throws IOException {
      writeDelayedByte();
      last = value & 0xff;
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      if (length > 0) {
        writeDelayedByte();
        to.write(bytes, offset, length - 1);
        last = bytes[offset + length - 1] & 0xff;
      }
    }

    @Override
    public void flush() throws IOException {
      to.flush();
    }

    void writeDelayedByte() throws IOException {
      if (last >= 0) {
        to.write(last);
        last = -1;
      }
    }
  }
}
