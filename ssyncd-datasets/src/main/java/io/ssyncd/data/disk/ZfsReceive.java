package io.ssyncd.data.disk;

import io.ssyncd.data.DataException;
import io.ssyncd.data.Offer;
import io.ssyncd.data.disk.ZfsPart.Mark;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives one ZFS stream. ZFS rejects an incremental stream at its end if the target got a new
 * snapshot meanwhile, such as a recursive snapshot of the pool. {@code receive -F} would silently
 * destroy changes, so it is not used. Instead, the last byte is delayed until such snapshots have
 * been proven equal to the previous generation and destroyed.
 */
final class ZfsReceive {
  private static final Logger log = LoggerFactory.getLogger(ZfsReceive.class);

  private final ZfsPool pool;
  private final Offer from;
  private final Offer.Request request;

  /**
   * The target's snapshots at the moment when the stream's last byte was written; null before that.
   */
  private @Nullable List<String> atEnd;

  /**
   * The reason why a snapshot that blocks the transfer could not be destroyed; null if there is
   * none.
   */
  private @Nullable String obstacle;

  /**
   * Thrown if another tool took a snapshot just before the stream ended. A retry suffices; no full
   * copy is needed.
   */
  static final class SnapshotRace extends IOException {
    private static final long serialVersionUID = 1;

    SnapshotRace(String dataset, DataException cause) {
      super(
          "another tool took a snapshot of " + dataset + " just as a transfer was finishing",
          cause);
    }
  }

  ZfsReceive(ZfsPool pool, Offer from, Offer.Request request) {
    this.pool = pool;
    this.from = from;
    this.request = request;
  }

  /**
   * Receives a full stream. Other tools cannot interfere, because a recursive snapshot skips a
   * dataset that is still incomplete.
   */
  void create(String dataset) throws IOException {
    pool.zfs.feed(command(dataset), to -> from.send(request, to));
  }

  /** Receives an incremental stream, or resumes an interrupted full or incremental stream. */
  void update(ZfsPart target) throws IOException {
    if (target.ours().isEmpty()) {
      create(target.name());
      return;
    }
    // Replay the intent log first. If it contains writes, ZFS then rejects the stream instead of
    // discarding them.
    pool.intentLogs.replayOnce(target);
    try {
      pool.zfs.feed(
          command(target.name()),
          to -> {
            AllButLastByte stream = new AllButLastByte(to);
            from.send(request, stream);
            to.flush();
            destroyNewSnapshots(target);
            stream.release();
          });
    } catch (DataException e) {
      if (obstacle != null) {
        throw new DataException(
            DataException.Reason.FAILED,
            "another tool took a snapshot during the transfer, so ZFS rejects the transfer. Exclude"
                + " "
                + pool.copies
                + " from that tool's snapshots. Details: "
                + obstacle);
      }
      if (atEnd != null && !atEnd.containsAll(snapshots(target))) {
        throw new SnapshotRace(target.name(), e);
      }
      throw e;
    }
  }

  /**
   * Destroys the snapshots that other tools took during the transfer, newest first. Stops at the
   * snapshot at which the receive began, because ZFS uses that one as a clone origin.
   */
  private void destroyNewSnapshots(ZfsPart target) throws IOException {
    List<Mark> earlier = request.token().isEmpty() ? target.snapshots() : target.ours();
    Set<String> known = earlier.stream().map(Mark::name).collect(Collectors.toSet());
    String base = target.ours().get(target.ours().size() - 1).name();
    List<String> present = snapshots(target);
    int count = present.size();
    while (present.indexOf(base) >= 0
        && !known.contains(present.get(count - 1))
        && destroy(present.get(count - 1), base)) {
      count--;
    }
    atEnd = present.subList(0, count);
  }

  private boolean destroy(String snapshot, String base) throws IOException {
    try {
      DeletionProof proof = DeletionProof.duplicate(snapshot, pool.difference(base, snapshot) > 0);
      pool.zfs.destroy(proof, "destroy", snapshot);
      log.info(
          "Destroyed the snapshot {}, which was identical to {} and blocked a transfer.",
          snapshot,
          base);
      return true;
    } catch (DataException e) {
      log.debug("Could not destroy the snapshot {}, so it is kept.", snapshot, e);
      if (!String.valueOf(e.getMessage()).contains("clone")) {
        obstacle = e.getMessage();
      }
      return false;
    }
  }

  /** Returns the names of a dataset's snapshots, oldest first, from a fresh listing. */
  private List<String> snapshots(ZfsPart part) throws IOException {
    return pool.zfs.look(
        List.of("list", "-H", "-o", "name", "-t", "snapshot", "-d", "1", part.name()));
  }

  private List<String> command(String dataset) throws IOException {
    return List.of("receive", pool.isOpenZfs() ? "-us" : "-u", dataset);
  }

  private static final class AllButLastByte extends OutputStream {
    private final OutputStream to;
    private int last = -1;

    AllButLastByte(OutputStream to) {
      this.to = to;
    }

    @Override
    public void write(int value) throws IOException {
      release();
      last = value & 0xff;
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      if (length > 0) {
        release();
        to.write(bytes, offset, length - 1);
        last = bytes[offset + length - 1] & 0xff;
      }
    }

    @Override
    public void flush() throws IOException {
      to.flush();
    }

    void release() throws IOException {
      if (last >= 0) {
        to.write(last);
        last = -1;
      }
    }
  }
}
