package io.ssyncd.data.disk;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.disk.ZfsMountTable.Mount;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replays ZFS intent logs. After a crash, the last synchronous writes to a dataset exist only in
 * its intent log, which OpenZFS replays only when it mounts the dataset. Until then a snapshot
 * lacks these writes, the dataset counts as unmodified, and a receive or rollback discards the log.
 * Thread-safe.
 *
 * <p>An encrypted dataset is replayed only on a former leader, before its final snapshot.
 */
final class ZfsIntentLogReplayer {
  private static final Logger log = LoggerFactory.getLogger(ZfsIntentLogReplayer.class);
  private static final String PREFIX = "ssyncd-replay-";
  private static final Pattern MOUNT_POINT = Pattern.compile(".*/" + PREFIX + "[^/]+/mnt");

  private final ZfsPool pool;
  private final ZfsOrBtrfsCommandRunner mount = new ZfsOrBtrfsCommandRunner(List.of("mount"));
  private final ZfsOrBtrfsCommandRunner umount = new ZfsOrBtrfsCommandRunner(List.of("umount"));

  /**
   * The GUIDs of the datasets whose intent logs were replayed. The set need not be persisted,
   * because only a host crash leaves a new log to replay, and a crash also restarts this process.
   */
  private final Set<String> replayed = ConcurrentHashMap.newKeySet();

  ZfsIntentLogReplayer(ZfsPool pool) {
    this.pool = pool;
  }

  void replayIntentLogOncePerProcess(ZfsDatasetInfo dataset) throws IOException {
    if (!replayed.contains(dataset.guid())) {
      replayIntentLogUnlessEncrypted(dataset);
    }
  }

  /**
   * Replays the ZFS intent log of a replica by mounting the replica. Does nothing if the replica is
   * encrypted.
   *
   * <p>Even a read-only mount would modify an encrypted replica, because OpenZFS updates its
   * per-user space accounting when it is mounted after a receive.
   *
   * <p>Skipping the replay normally loses nothing, because an encrypted replica has an intent log
   * only if an operator mounted it or ssyncd 1.0.0 took it offline.
   */
  void replayIntentLogUnlessEncrypted(ZfsDatasetInfo dataset) throws IOException {
    if (!dataset.isEncrypted()) {
      replayIntentLog(dataset);
    }
  }

  /**
   * Replays an unmounted dataset's intent log by briefly mounting it read-only in a directory that
   * only root can read.
   */
  void replayIntentLog(ZfsDatasetInfo dataset) throws IOException {
    if (!pool.isOpenZfs()
        || dataset.isMounted()
        || !dataset.propertyValue("type").equals("filesystem")) {
      return;
    }
    Path point = Files.createDirectory(Files.createTempDirectory(PREFIX).resolve("mnt"));
    try {
      // Run "mount -i", which bypasses the mount.zfs program. Both mount.zfs and "zfs mount" refuse
      // any directory except the dataset's configured mount point.
      mount.run("-cin", "-t", "zfs", "-o", "ro,nosuid,nodev", dataset.name(), point.toString());
    } catch (DatasetException e) {
      deleteTemporaryMountPoint(point);
      if (!String.valueOf(e.getMessage()).contains("already mounted")) {
        throw new DatasetException(
            DatasetException.FailureReason.FAILED,
            "cannot replay the intent log of " + dataset.name() + ": " + e.getMessage());
      }
      log.debug(
          "{} is mounted in another namespace, so its intent log has already been replayed.",
          dataset.name(),
          e);
      return;
    }
    unmount(point);
    replayed.add(dataset.guid());
  }

  /**
   * Unmounts the temporary mounts left by an interrupted intent log replay, because they would be
   * mistaken for the mounts of a dataset in use.
   */
  void unmountLeftoverTemporaryMounts() throws IOException {
    for (Mount each : pool.mounts.read()) {
      if (MOUNT_POINT.matcher(each.mountPoint()).matches()
          && pool.isManagedDataset(each.source())) {
        unmount(Path.of(each.mountPoint()));
      }
    }
  }

  private void unmount(Path mountPoint) throws IOException {
    umount.run("-cin", mountPoint.toString());
    pool.invalidateCache();
    deleteTemporaryMountPoint(mountPoint);
  }

  private static void deleteTemporaryMountPoint(Path mountPoint) throws IOException {
    Files.delete(mountPoint);
    Files.delete(mountPoint.getParent());
  }
}
