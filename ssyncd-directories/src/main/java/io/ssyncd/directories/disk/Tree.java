package io.ssyncd.directories.disk;

import io.ssyncd.directories.RawPaths;
import io.ssyncd.files.tree.NativeFiles;
import io.ssyncd.files.tree.PosixAcls;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Opens the tree of a shared directory for one batch of work. A tree is closed between batches, so
 * that an idle daemon does not prevent an unmount. The descriptors that it returns belong to it.
 * Not thread-safe.
 */
public final class Tree implements AutoCloseable {
  /**
   * Up to this many files and directories are synced one by one, so that a small change does not
   * wait for a big upload's dirty pages. For more, one syncfs(2) is faster.
   */
  private static final int MAX_SINGLE_SYNCS = 12;

  private final Path path;
  private final Descriptor root;
  private final EntryStat rootStat;
  private final Map<String, Descriptor> privateDirectories = new HashMap<>();
  private final IdentityHashMap<Descriptor, Descriptor> unsynced = new IdentityHashMap<>();
  private String currentPath = "";
  private Descriptor current;

  public Tree(Path path) throws IOException {
    this.path = path;
    this.root = Descriptor.openTrusted(path);
    this.current = root;
    try {
      this.rootStat = root.stat();
    } catch (IOException e) {
      root.close();
      throw e;
    }
  }

  public Path path() {
    return path;
  }

  /**
   * Returns how many inodes must be freed until the given share is free. btrfs has no such limit.
   */
  public static long missingInodes(Path path, int percent) {
    // In struct statvfs, f_files and f_ffree follow five other 64-bit fields.
    long[] struct = new long[16];
    return SystemCalls.LIBC.statvfs(Descriptor.cString(RawPaths.fromText(path.toString())), struct)
            < 0
        ? 0
        : struct[5] / 100 * percent - struct[6];
  }

  public EntryStat rootStat() {
    return rootStat;
  }

  /**
   * Opens a directory of the tree. The result is valid until a call for another directory.
   *
   * @return null if any part of the path is absent or is not a directory
   * @throws IOException if the path cannot be read or leads through a mount point. This never means
   *     that the entry was deleted.
   */
  public @Nullable Descriptor directory(String directory) throws IOException {
    if (!directory.equals(currentPath) && !directory.startsWith(currentPath + "/")) {
      forgetDirectory();
    }
    while (!directory.equals(currentPath)) {
      int from = currentPath.isEmpty() ? 0 : currentPath.length() + 1;
      int slash = directory.indexOf('/', from);
      int end = slash < 0 ? directory.length() : slash;
      Descriptor next = current.openDirectory(directory.substring(from, end));
      if (next == null) {
        return null;
      }
      forgetDirectory();
      current = next;
      currentPath = directory.substring(0, end);
      if (isMountPoint(next.stat())) {
        forgetDirectory();
        throw new IOException(
            "it is on another file system, which is mounted inside the directory");
      }
    }
    return current;
  }

  /** Makes the next call resolve its path from the root again, which reveals recent renames. */
  public void forgetDirectory() {
    if (!currentPath.isEmpty()) {
      current.close();
    }
    current = root;
    currentPath = "";
  }

  /** A btrfs subvolume also counts, because a file cannot be renamed into it. */
  public boolean isMountPoint(EntryStat stat) {
    return stat.mountRoot() || (stat.isDirectory() && stat.device() != rootStat.device());
  }

  /** Returns null if the entry is absent. */
  public @Nullable EntryStat stat(String entry) throws IOException {
    Descriptor parent = directory(RawPaths.parent(entry));
    return parent == null ? null : parent.stat(RawPaths.name(entry));
  }

  /** Opens an entry for reading, as {@link Descriptor#open} does. The caller closes the result. */
  public @Nullable Descriptor open(String entry) throws IOException {
    Descriptor parent = directory(RawPaths.parent(entry));
    return parent == null ? null : parent.open(RawPaths.name(entry));
  }

  /** Returns whether a process has a regular file open for writing. */
  public boolean hasWriter(Descriptor directory, String name) throws IOException {
    try (Descriptor file = directory.open(name)) {
      return file != null && file.stat().isFile() && file.hasWriter(path);
    }
  }

  /** Opens or creates a directory below {@code .ssyncd}, which only the daemon's user can enter. */
  public Descriptor privateDirectory(String below) throws IOException {
    Descriptor directory = below.isEmpty() ? metadata() : privateDirectories.get(below);
    if (directory != null) {
      return directory;
    }
    if (below.isEmpty()) {
      throw new IOException(RawPaths.METADATA + " is missing");
    }
    directory =
        privateDirectory(RawPaths.parent(below)).openOrCreateDirectory(RawPaths.name(below));
    privateDirectories.put(below, directory);
    makePrivate(directory);
    return directory;
  }

  /** Returns {@code .ssyncd}, or null if it is absent. */
  @Nullable Descriptor metadata() throws IOException {
    Descriptor metadata = privateDirectories.get("");
    if (metadata == null) {
      metadata = root.openDirectory(RawPaths.METADATA);
      if (metadata != null) {
        privateDirectories.put("", metadata);
        makePrivate(metadata);
      }
    }
    return metadata;
  }

  /**
   * A recursive chown or chmod of the tree must not expose the kept files to the web server. Every
   * level is checked, because the tree's owner can put a directory of its own in place.
   */
  private static void makePrivate(Descriptor directory) throws IOException {
    EntryStat stat = directory.stat();
    if (stat.uid() != NativeFiles.effectiveUid() || (stat.permissions() & 0777) != 0700) {
      PosixAcls.restrictDirectoryToDaemonUser(directory.pinnedPath(), "");
    }
  }

  /** Creates {@code .ssyncd} if necessary, and removes the ACLs that staged files would inherit. */
  void createMetadata() throws IOException {
    try (Descriptor metadata = root.openOrCreateDirectory(RawPaths.METADATA)) {
      PosixAcls.restrictDirectoryToDaemonUser(metadata.pinnedPath(), "");
    }
    syncLater(root);
  }

  /** Includes a file or directory in the next {@link #sync}. The caller may close it before. */
  public void syncLater(Descriptor changed) throws IOException {
    if (unsynced.size() <= MAX_SINGLE_SYNCS && !unsynced.containsKey(changed)) {
      unsynced.put(changed, changed.duplicate());
    }
  }

  public void sync() throws IOException {
    try {
      if (unsynced.size() > MAX_SINGLE_SYNCS) {
        NativeFiles.syncFileSystem(root.pinnedPath());
      } else {
        for (Descriptor each : unsynced.values()) {
          each.sync();
        }
      }
    } finally {
      closeUnsynced();
    }
  }

  private void closeUnsynced() {
    unsynced.values().forEach(Descriptor::close);
    unsynced.clear();
  }

  @Override
  public void close() {
    closeUnsynced();
    privateDirectories.values().forEach(Descriptor::close);
    forgetDirectory();
    root.close();
  }
}
