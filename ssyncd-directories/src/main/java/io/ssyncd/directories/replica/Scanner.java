package io.ssyncd.directories.replica;

import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.disk.ContentReader;
import io.ssyncd.directories.disk.Descriptor;
import io.ssyncd.directories.disk.EntryStat;
import io.ssyncd.directories.disk.Tree;
import io.ssyncd.directories.disk.Watcher;
import io.ssyncd.directories.index.EntryTable.Child;
import io.ssyncd.directories.index.EntryTable.Row;
import io.ssyncd.directories.index.HeldTable.Wait;
import io.ssyncd.directories.merge.Content;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Watches directories, and passes the entries that differ from the index to the {@link Publisher}.
 * It keeps 16 bytes for each entry of the directory that it is reading. One instance runs one scan.
 *
 * <p>A write through a hard link that is new, or that lies outside the directory, may reach the
 * file's other names only with the next full scan.
 */
final class Scanner implements AutoCloseable {
  /** At a start, this many of the directories that changed most recently are scanned first. */
  private static final int RECENT_DIRECTORIES = 256;

  private static final int PAGE = 2000;
  private static final int MAX_WAITING_DIRECTORIES = 20_000;

  /** Uploaders choose the names, so they must not be able to predict a collision. */
  private static final long SEED = new SecureRandom().nextLong();

  private final Store store;
  private final Publisher publisher;
  private final Watcher watcher;
  private final Wait waitIfAbsent;
  private final long due;
  private final Tree tree;
  private final ContentReader reader;
  private final List<Change> candidates = new ArrayList<>();

  private record ChangedDirectory(String path, long changedNanos) {}

  /** Siblings share the text of their parent, which may be long. */
  private record Subdirectory(String parent, String name) {
    String path() {
      return RawPaths.child(parent, name);
    }
  }

  private interface ChildConsumer {
    void accept(Child child) throws IOException;
  }

  /**
   * @param due the time of the event that caused this scan; see {@link Change#due}
   */
  Scanner(Store store, Publisher publisher, Watcher watcher, Wait waitIfAbsent, long due) {
    this.store = store;
    this.publisher = publisher;
    this.watcher = watcher;
    this.waitIfAbsent = waitIfAbsent;
    this.due = due;
    this.tree = store.openTree();
    this.reader = store.newReader(tree);
  }

  /**
   * Watches the directories in the index, and scans those whose entries have changed since the
   * daemon last ran. New files therefore flow long before a full scan would reach them.
   */
  void resume() {
    long since = TimeUnit.MILLISECONDS.toNanos(store.lastChangeBeforeOpen - 60_000);
    PriorityQueue<ChangedDirectory> recent =
        new PriorityQueue<>(Comparator.comparingLong(ChangedDirectory::changedNanos));
    List<String> paths = List.of("");
    for (long sequence = 0; !paths.isEmpty(); ) {
      for (String path : paths) {
        try (Descriptor directory = openAndWatch(path)) {
          long changed = directory == null ? 0 : directory.stat().changedNanos();
          if (changed > since) {
            recent.add(new ChangedDirectory(path, changed));
          }
          if (recent.size() > RECENT_DIRECTORIES) {
            recent.remove();
          }
        } catch (IOException e) {
          publisher.failures.put(path, String.valueOf(e.getMessage()));
        }
      }
      long after = sequence;
      List<Row> rows = store.locked(() -> store.index.entries.directoriesAfter(after, PAGE));
      paths = rows.stream().map(Row::path).toList();
      sequence = rows.isEmpty() ? sequence : rows.get(rows.size() - 1).sequence();
    }
    List<String> newestFirst =
        recent.stream()
            .sorted(Comparator.comparingLong(ChangedDirectory::changedNanos).reversed())
            .map(ChangedDirectory::path)
            .toList();
    // Absent entries must be known before new ones, so that renames are recognized.
    for (String path : newestFirst) {
      scanDirectory(path, Depth.ABSENT_ENTRIES, new ArrayDeque<>());
    }
    for (String path : newestFirst) {
      scan(path, Depth.NEW_ENTRIES);
      inspectCandidates();
    }
  }

  /** How much a scan examines. Each constant includes the earlier ones. */
  enum Depth {
    ABSENT_ENTRIES,
    /** New entries, including whole new directories. */
    NEW_ENTRIES,
    CHANGED_ENTRIES,
    ALL_SUBDIRECTORIES
  }

  void scan(String top, Depth depth) {
    scanUntil(top, depth, Long.MAX_VALUE);
  }

  /**
   * Scans a tree. The directories that remain at the deadline go to {@link Publisher#largeTrees}.
   */
  void scanUntil(String top, Depth depth, long deadline) {
    Deque<Subdirectory> directories = new ArrayDeque<>();
    scanDirectory(top, depth, directories);
    while (!directories.isEmpty()) {
      String path = directories.pop().path();
      if (Store.now() < deadline) {
        scanDirectory(path, depth, directories);
      } else {
        publisher.largeTrees.add(new Change(path, due));
      }
    }
  }

  private void scanDirectory(String path, Depth depth, Deque<Subdirectory> subdirectories) {
    try (Descriptor directory = openAndWatch(path)) {
      if (directory == null) {
        return;
      }
      NameSet onDisk = new NameSet();
      directory.list(onDisk::add);
      NameSet indexed = new NameSet();
      List<Child> firstPage = children(path, "");
      forEachChild(
          path,
          firstPage,
          child -> {
            if (onDisk.contains(child.name())) {
              indexed.add(child.name());
            } else if (child.fingerprint() != EntryStat.ABSENT) {
              addCandidate(RawPaths.child(path, child.name()));
            }
          });
      if (depth != Depth.ABSENT_ENTRIES && indexed.size < onDisk.size) {
        directory.list(
            name -> {
              if (!indexed.contains(name)) {
                examine(directory, path, new Child(name, EntryStat.ABSENT), depth, subdirectories);
              }
            });
      }
      if (depth.compareTo(Depth.CHANGED_ENTRIES) >= 0) {
        forEachChild(
            path, firstPage, child -> examine(directory, path, child, depth, subdirectories));
      }
      if (path.isEmpty()) {
        publisher.failures.remove(path);
      }
    } catch (IOException e) {
      // An unreadable directory never implies that its entries were deleted.
      publisher.failures.put(path, String.valueOf(e.getMessage()));
    }
  }

  /** Returns null if the path is no directory any more. The caller closes the result. */
  private @Nullable Descriptor openAndWatch(String path) throws IOException {
    store.throttleOrStop();
    Descriptor shared = tree.directory(path);
    Descriptor directory = shared == null ? null : shared.openDirectory(".");
    if (directory == null) {
      addCandidate(path);
      return null;
    }
    try {
      watcher.watch(path, directory);
      EntryStat opened = directory.stat();
      tree.forgetDirectory();
      EntryStat atPath = path.isEmpty() ? opened : tree.stat(path);
      if (atPath == null || atPath.inode() != opened.inode()) {
        // A rename has overtaken this scan, so the watch may now report its events under the old
        // path.
        publisher.requestScan();
      }
      return directory;
    } catch (IOException e) {
      directory.close();
      throw e;
    }
  }

  private List<Child> children(String directory, String afterName) {
    return store.locked(() -> store.index.entries.children(directory, afterName, PAGE));
  }

  private void forEachChild(String directory, List<Child> firstPage, ChildConsumer consumer)
      throws IOException {
    for (List<Child> page = firstPage; ; page = children(directory, page.get(PAGE - 1).name())) {
      for (Child child : page) {
        consumer.accept(child);
      }
      if (page.size() < PAGE) {
        return;
      }
    }
  }

  private void examine(
      Descriptor directory,
      String parent,
      Child child,
      Depth depth,
      Deque<Subdirectory> subdirectories) {
    store.throttleOrStop();
    String path = RawPaths.child(parent, child.name());
    if (child.fingerprint() == EntryStat.ABSENT && store.isExcluded(path)) {
      return;
    }
    try {
      EntryStat stat = directory.stat(child.name());
      boolean aclsDiffer = false;
      if (stat != null
          && stat.isDirectory()
          && (depth == Depth.ALL_SUBDIRECTORIES || !watcher.knows(path))) {
        Content known =
            store
                .locked(() -> Optional.ofNullable(store.index.entries.get(path)))
                .map(row -> row.version().content())
                .orElse(null);
        // This throws for a directory that cannot be replicated, whose entries then stay local too.
        aclsDiffer = Publisher.aclsDiffer(reader.read(path, stat, known, false), known);
        if (subdirectories.size() < MAX_WAITING_DIRECTORIES) {
          subdirectories.push(new Subdirectory(parent, child.name()));
        } else {
          scan(path, depth);
        }
      }
      if (EntryStat.fingerprintOf(stat) == child.fingerprint() && !aclsDiffer) {
        return;
      }
      if (stat != null) {
        publisher.restoreDetector.examine(path, stat, reader);
      }
    } catch (IOException e) {
      publisher.failures.put(path, String.valueOf(e.getMessage()));
      return;
    }
    addCandidate(path);
  }

  private void addCandidate(String path) {
    Change change = new Change(path, due);
    change.waitIfAbsent = waitIfAbsent;
    candidates.add(change);
    if (candidates.size() >= Store.BATCH) {
      inspectCandidates();
    }
  }

  private void inspectCandidates() {
    publisher.inspect(candidates, Publisher.Caller.SCAN);
    candidates.clear();
    // Leave room in the queues for new events, which would otherwise ask for another scan.
    while (Stream.of(publisher.oldFiles, publisher.mediumFiles, publisher.bigFiles)
        .anyMatch(ChangeQueue::isHalfFull)) {
      store.requireRunning();
      Signal.pause(100);
    }
  }

  /** Completes the scan. */
  @Override
  public void close() {
    try (tree) {
      inspectCandidates();
    }
  }

  /** A set of names that stores only their hashes. */
  private static final class NameSet {
    private long[] hashes = new long[64];
    private int size;
    private boolean sorted;

    void add(String name) {
      if (size == hashes.length) {
        hashes = Arrays.copyOf(hashes, 2 * size);
      }
      hashes[size++] = hash(name);
      sorted = false;
    }

    boolean contains(String name) {
      if (!sorted) {
        Arrays.sort(hashes, 0, size);
        sorted = true;
      }
      return Arrays.binarySearch(hashes, 0, size, hash(name)) >= 0;
    }

    private static long hash(String name) {
      long hash = SEED;
      for (int i = 0; i < name.length(); i++) {
        hash = EntryStat.mix(hash, name.charAt(i));
      }
      return hash;
    }
  }
}
