package io.ssyncd.node.base;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.log.io.DiskErrors;
import io.ssyncd.node.Warning;
import io.ssyncd.node.internal.Identity;
import io.ssyncd.node.warning.HostWarning;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessMode;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.Objects;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A member's persistent directory, private to the daemon's user. The directory is locked while the
 * daemon runs and is bound to one member of one cluster, because a Raft log reused under another
 * name could vote twice.
 *
 * <ul>
 *   <li>{@code lock}: locked by the running daemon; contains its PID
 *   <li>{@code identity}: the cluster name and member name, one per line
 *   <li>{@code current}: the applied index when the member was last up to date; the modification
 *       time says when
 *   <li>{@code confirmed}: the index of the last purge or clear that this host has executed
 *   <li>{@code synced-KIND}: the index up to which a proxy was in sync; see {@link SyncedReplicas}
 *   <li>{@code synced-KIND.records}: the records at that index, if a snapshot has overtaken it
 *   <li>{@code log/}: the Raft log
 *   <li>{@code staged-backup}: the daemon's copy of a backup from which to form a new cluster
 *   <li>{@code before-restore-TIME/}: the Raft log that such a restore replaced
 *   <li>{@code pound/}: copies of the configurations that the Pound proxies loaded
 *   <li>{@code recent/}: the xt_recent rows that ssyncd restored on a stock kernel
 *   <li>{@code stick-clock}: this host's copy of the cluster time
 *   <li>{@code out-of-service}: present in maintenance mode
 *   <li>{@code last-served} and {@code failed-handover}: see {@link ServingRecord}
 *   <li>{@code proxies-run-on-standby}: present once a proxy has run while this member was a
 *       standby
 * </ul>
 */
public final class DataDirectory implements AutoCloseable {
  private static final int MAX_INDEX_BYTES = 32;
  private static final Logger log = LoggerFactory.getLogger(DataDirectory.class);

  private final Path directory;
  private final FileChannel channel;
  private final FileLock lock;
  private final @Nullable Object lockKey;
  private volatile @Nullable Warning missingDirectoryWarning;

  private DataDirectory(Path directory, FileChannel channel, FileLock lock) {
    this.directory = directory;
    this.channel = channel;
    this.lock = lock;
    this.lockKey = fileKey(directory.resolve("lock"));
  }

  /**
   * Creates the directory if necessary, locks it, and removes other users' access.
   *
   * @param allowClusterRename whether to accept this member's directory from a cluster with another
   *     name, and rebind it to this cluster
   * @throws LogRefusedException if the directory is unusable, locked, or belongs to another member
   */
  public static DataDirectory open(
      Path directory, String cluster, String member, boolean allowClusterRename)
      throws LogRefusedException {
    ensureWritableDirectory(directory);
    DataDirectory opened = lock(directory);
    try {
      opened.verifyOrStoreMemberIdentity(cluster, member, allowClusterRename);
      OwnFiles.closeOne(directory.resolve("log"));
      OwnFiles.closeOne(directory.resolve("pound"));
      OwnFiles.close(directory);
      return opened;
    } catch (LogRefusedException e) {
      opened.close();
      throw e;
    } catch (IOException e) {
      opened.close();
      throw new LogRefusedException("The data directory " + directory + " cannot be used: " + e, e);
    }
  }

  private static void ensureWritableDirectory(Path directory) throws LogRefusedException {
    if (Files.exists(directory) && !Files.isDirectory(directory)) {
      throw new LogRefusedException(
          "The data directory "
              + directory
              + " is a file. Move the file away, or configure a directory.");
    }
    try {
      OwnFiles.makeDirectory(directory);
    } catch (IOException e) {
      throw new LogRefusedException(
          "The data directory " + directory + " cannot be created: " + e, e);
    }
    try {
      if (!DiskErrors.isAccessible(directory, AccessMode.WRITE)) {
        throw new LogRefusedException(
            "The data directory " + directory + " is not writable for this user.");
      }
    } catch (IOException e) {
      throw new LogRefusedException(
          "The data directory " + directory + " is not writable: " + e, e);
    }
  }

  private static DataDirectory lock(Path directory) throws LogRefusedException {
    Path file = directory.resolve("lock");
    FileChannel channel = null;
    try {
      channel =
          FileChannel.open(
              file, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
      FileLock lock = tryLock(channel);
      if (lock == null) {
        String pid = readPid(channel);
        channel.close();
        throw new LogRefusedException(
            "The data directory "
                + directory
                + " is in use by another member"
                + (pid == null ? "" : ", process " + pid)
                + ".",
            new FileSystemException(file.toString(), null, "locked"));
      }
      writePid(channel, file);
      return new DataDirectory(directory, channel, lock);
    } catch (IOException e) {
      OwnFiles.closeQuietly(channel);
      throw new LogRefusedException(
          "The data directory " + directory + " cannot be locked: " + e, e);
    }
  }

  /** Overwrites the file in place. A full disk must not keep the member from starting. */
  private static void writePid(FileChannel channel, Path file) throws IOException {
    byte[] pid = (ProcessHandle.current().pid() + "\n").getBytes(StandardCharsets.US_ASCII);
    int written = 0;
    try {
      written = channel.write(ByteBuffer.wrap(pid), 0);
    } catch (IOException e) {
      log.warn("Cannot write this process's PID to {}: {}", file, e.getMessage());
    }
    channel.truncate(written);
  }

  private static @Nullable FileLock tryLock(FileChannel channel) throws IOException {
    try {
      return channel.tryLock();
    } catch (OverlappingFileLockException e) {
      // This exception means that another member in the same JVM holds the directory lock.
      return null;
    }
  }

  private static @Nullable String readPid(FileChannel channel) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(20);
    int unused = channel.read(bytes, 0);
    String text = StandardCharsets.US_ASCII.decode(bytes.flip()).toString().strip();
    return text.matches("\\d+") ? text : null;
  }

  private void verifyOrStoreMemberIdentity(
      String cluster, String member, boolean allowClusterRename)
      throws IOException, LogRefusedException {
    Identity wanted = new Identity(cluster, member);
    Identity found = Identity.read(directory).orElse(null);
    boolean same = found != null && allowClusterRename && found.member().equals(member);
    if (found == null || (same && !found.equals(wanted))) {
      wanted.write(directory);
      return;
    }
    if (!found.equals(wanted)) {
      throw new LogRefusedException(
          "The data directory "
              + directory
              + " belongs to ["
              + found.text()
              + "], but this member is ["
              + wanted.text()
              + "]. Give each member its own directory, or move this one aside to join the cluster"
              + " again. If the stored names are garbled, "
              + directory.resolve("identity")
              + " is damaged.");
    }
  }

  /** Returns the file's identity (device and inode), or null if the file does not exist. */
  private static @Nullable Object fileKey(Path file) {
    try {
      return Files.readAttributes(file, BasicFileAttributes.class).fileKey();
    } catch (IOException e) {
      return null;
    }
  }

  /**
   * Returns a warning if the last check found the directory removed or replaced, or null. The Raft
   * log keeps writing to its open files in that case, but the data is lost at the next start.
   */
  public @Nullable Warning removedOrReplacedWarning() {
    return missingDirectoryWarning;
  }

  /** Updates {@link #removedOrReplacedWarning}. May block on disk I/O. */
  public void checkIfRemovedOrReplaced() {
    if (Objects.equals(fileKey(directory.resolve("lock")), lockKey)) {
      missingDirectoryWarning = null;
    } else {
      missingDirectoryWarning =
          HostWarning.DATA_DIRECTORY_GONE.createWarning(
              "The data directory "
                  + directory
                  + " was removed or replaced, so this member's changes are no longer saved to"
                  + " disk. Restart this member while a majority of the other members is in sync.");
    }
  }

  /**
   * Saves when this member was last up to date.
   *
   * @param upToDateAtMs the time in Unix milliseconds
   * @param appliedIndex the applied log index at that time
   */
  void saveLastUpToDateTime(long upToDateAtMs, long appliedIndex) {
    Path file = directory.resolve("current");
    Path next = directory.resolve("current.next");
    try {
      AtomicFile.replace(
          file,
          next,
          (appliedIndex + "\n").getBytes(StandardCharsets.UTF_8),
          AtomicFile.FsyncMode.NONE,
          () -> Files.setLastModifiedTime(next, FileTime.fromMillis(upToDateAtMs)));
    } catch (IOException e) {
      log.debug("Cannot write {}.", file, e);
    }
  }

  /** Returns the saved time, in Unix milliseconds, at which this member was last up to date. */
  OptionalLong readLastUpToDateTimeMs() {
    try {
      return OptionalLong.of(Files.getLastModifiedTime(directory.resolve("current")).toMillis());
    } catch (IOException e) {
      return OptionalLong.empty();
    }
  }

  /**
   * Returns the applied log index at which this member was last up to date, or 0 if none was saved.
   */
  long readLastUpToDateLogIndex() {
    return readIndex(directory.resolve("current"));
  }

  /** Needs no sync, because an older index only repeats some purges. */
  public void saveConfirmedIndex(long index) {
    Path file = directory.resolve("confirmed");
    byte[] text = (index + "\n").getBytes(StandardCharsets.UTF_8);
    try {
      AtomicFile.replace(
          file, directory.resolve("confirmed.next"), text, AtomicFile.FsyncMode.NONE);
    } catch (IOException e) {
      log.debug("Cannot write {}.", file, e);
    }
  }

  /** Without the file, the member has executed the entries that it had applied. */
  public long readConfirmedIndex() {
    Path file = directory.resolve("confirmed");
    return Files.exists(file) ? readIndex(file) : readLastUpToDateLogIndex();
  }

  private static long readIndex(Path file) {
    try {
      String text = Files.size(file) > MAX_INDEX_BYTES ? "" : Files.readString(file).strip();
      // An empty file is valid, because older releases stored no log index in it.
      return text.isEmpty() ? 0 : Long.parseLong(text);
    } catch (NoSuchFileException e) {
      return 0;
    } catch (IOException | NumberFormatException e) {
      log.warn(
          "Cannot read {}, so the last applied log entry before the restart is unknown. Cause: {}",
          file,
          e.toString());
      return 0;
    }
  }

  /** Releases the lock on the directory. */
  @Override
  public void close() {
    try {
      lock.release();
    } catch (IOException e) {
      log.warn("The lock on the data directory {} could not be released.", directory, e);
    }
    OwnFiles.closeQuietly(channel);
  }
}
