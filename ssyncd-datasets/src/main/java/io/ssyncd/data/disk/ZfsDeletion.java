package io.ssyncd.data.disk;

import io.ssyncd.data.DataException;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.disk.ZfsPart.Mark;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Discards the remains of incomplete transfers, and finds the reasons to keep a ZFS dataset. */
final class ZfsDeletion {
  private static final Logger log = LoggerFactory.getLogger(ZfsDeletion.class);

  private final ZfsPool pool;
  private final Program zfs;

  ZfsDeletion(ZfsPool pool) {
    this.pool = pool;
    this.zfs = pool.zfs;
  }

  /**
   * Discards a dataset's partially received stream. Its snapshots and current contents are
   * unaffected.
   */
  void abortReceive(ZfsPart part) throws IOException {
    pool.listAnew();
    // A failed receive may already have removed its partial stream, or even the new dataset.
    if (pool.exists(part.name()) && !pool.get("receive_resume_token", part.name()).equals("-")) {
      zfs.destroy(DeletionProof.incomplete(part.name()), "receive", "-A", part.name());
    }
  }

  /**
   * Destroys the received datasets that were never moved into the replica. If any has data from
   * another source, they become a preserved copy instead.
   */
  void discardIncoming(long epoch) throws IOException {
    if (!pool.exists(pool.incoming)) {
      return;
    }
    pool.listAnew();
    List<ZfsPart> copy = pool.tree(pool.copy);
    Set<String> origins = pool.origins();
    DeletionProof proof = DeletionProof.incomplete(pool.incoming);
    for (ZfsPart part : pool.tree(pool.incoming)) {
      proof =
          proof
              .unless(pinned(part.snapshots(), origins))
              .unless(notFromTransfer(part.ours(), copy));
      proof =
          part.path().isEmpty()
              ? proof.unless(
                  part.own().contains("mountpoint"), "its ZFS mountpoint property has been set")
              : proof.unless(changes(part));
    }
    if (proof.holds()) {
      zfs.destroy(proof, "destroy", "-r", pool.incoming);
    } else {
      log.warn(
          "{}. ssyncd keeps this data as a preserved copy, which ssyncdctl data lists.", proof);
      pool.setAside(pool.incoming, epoch);
    }
  }

  /**
   * Rolls a dataset back to a snapshot, provided that all later snapshots come from incomplete
   * transfers.
   *
   * @return false if the dataset has other data; it is then unchanged
   */
  boolean rollBack(String dataset, Mark to) throws IOException {
    pool.listAnew();
    ZfsPart part = pool.tree(dataset).get(0);
    List<Mark> ahead =
        part.snapshots().stream().filter(each -> each.transaction() > to.transaction()).toList();
    DeletionProof proof =
        DeletionProof.incomplete(dataset)
            .unless(notFromTransfer(ahead, pool.tree(pool.copy)))
            .unless(pinned(ahead, pool.origins()))
            .unless(changes(part));
    if (!proof.holds()) {
      log.warn("{}. ssyncd does not roll back this ZFS dataset.", proof);
      return false;
    }
    zfs.destroy(proof, "rollback", "-r", to.name());
    return true;
  }

  /**
   * Returns the reasons why a dataset may have data that its last generation lacks. That includes
   * its intent log and the later snapshots of other tools.
   */
  List<String> changes(ZfsPart part) throws IOException {
    List<Mark> ours = part.ours();
    if (ours.isEmpty()) {
      return List.of(part.name() + " is not part of any replicated snapshot");
    }
    if (part.isMounted()) {
      return List.of(part.name() + " is mounted");
    }
    Mark last = ours.get(ours.size() - 1);
    try {
      pool.intentLogs.replayCopy(part);
      return differs(part, last)
          ? List.of(part.name() + " has changed since " + last.name())
          : List.of();
    } catch (DataException e) {
      if (DataException.reasonOf(e) != DataException.Reason.FAILED) {
        throw e;
      }
      return List.of(part.name() + " cannot be compared: " + e.getMessage());
    }
  }

  /**
   * Compares a dataset with a snapshot by taking a temporary snapshot. Only a send stream
   * distinguishes real changes from ZFS's own bookkeeping.
   */
  private boolean differs(ZfsPart part, Mark last) throws IOException {
    String probe = part.name() + "@" + ZfsPool.PROBE;
    if (pool.exists(probe)) {
      zfs.destroy(DeletionProof.incomplete(probe), "destroy", probe);
    }
    if (pool.isOpenZfs() && pool.written(last.name(), part.name()) == 0) {
      return false;
    }
    zfs.run("snapshot", probe);
    boolean differs = pool.difference(last.name(), probe) > 0;
    zfs.destroy(DeletionProof.incomplete(probe), "destroy", probe);
    return differs;
  }

  /**
   * Returns a reason for each snapshot that does not come from an interrupted transfer. The top
   * dataset is received last, so any generation that it has was transferred completely.
   */
  private static List<String> notFromTransfer(List<Mark> snapshots, List<ZfsPart> copy) {
    List<String> doubts = new ArrayList<>();
    for (Mark each : snapshots) {
      GenerationName name = each.generation().orElse(null);
      if (name == null || name.epoch() == 0) {
        doubts.add(each.name() + " is not a snapshot that ssyncd replicates");
      } else if (!copy.isEmpty() && copy.get(0).snapshot(name).isPresent()) {
        doubts.add(each.name() + " comes from a completed transfer, not from an interrupted one");
      }
    }
    return doubts;
  }

  private static List<String> pinned(List<Mark> snapshots, Set<String> origins) {
    return snapshots.stream()
        .filter(each -> each.held() || origins.contains(each.name()))
        .map(each -> each.name() + " has a hold or a clone")
        .toList();
  }
}
