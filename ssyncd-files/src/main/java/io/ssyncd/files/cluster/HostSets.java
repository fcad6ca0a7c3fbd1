package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.LocalTree;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.ClusterLink;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The file sets that this host holds, together with their shared connection to the cluster.
 * Thread-safe.
 */
final class HostSets implements AutoCloseable {
  /**
   * The capacity of the disk queue. It exceeds the number of members, each of which has at most one
   * read request in flight.
   */
  private static final int MOST_READS = 64;

  private final Shared shared;
  private final Function<FileSet, LocalTree> trees;
  private final Path directory;
  private final SortedMap<String, LocalSet> sets = new ConcurrentSkipListMap<>();
  private final Map<String, FileSet> configured = new ConcurrentHashMap<>();
  private final ThreadPoolExecutor disk =
      new ThreadPoolExecutor(
          1,
          1,
          0,
          TimeUnit.SECONDS,
          new ArrayBlockingQueue<>(MOST_READS),
          Threads.daemonFactory("files-disk"));
  private final Answers answers;
  private final Peers peers;

  HostSets(
      Function<FileSet, LocalTree> trees,
      Path directory,
      VersionTable table,
      Contents contents,
      ClusterLink link,
      Tuning tuning) {
    this.trees = trees;
    this.directory = directory;
    Counters counters = new Counters();
    String self =
        link.members().stream()
            .filter(ClusterLink.Member::self)
            .map(ClusterLink.Member::name)
            .findFirst()
            .orElseThrow();
    Fetch fetch = new Fetch(link, contents, counters);
    shared = new Shared(link, self, table, contents, fetch, counters, tuning);
    answers = new Answers(sets, shared, disk);
    peers = new Peers(link, answers::states, tuning);
  }

  /** Adds a file set. Must be called before {@link #start}. */
  void add(FileSet set) {
    if (sets.containsKey(set.name())) {
      throw new IllegalArgumentException("two file sets have the name " + set.name());
    }
    sets.put(set.name(), open(set));
  }

  private LocalSet open(FileSet set) {
    SetMemory memory = new SetMemory(directory.resolve(set.name() + ".set"));
    return new LocalSet(
        trees.apply(set), memory, shared, new Agreement(set, shared.link(), peers, memory));
  }

  /**
   * Restarts a file set with new settings, once the operations that this host started have
   * finished.
   */
  void exchange(FileSet next) {
    configured.put(next.name(), next);
    LocalSet before = sets.get(next.name());
    if (before != null) {
      before.replace(() -> begin(next.name()));
    }
  }

  private void begin(String name) {
    FileSet now = Objects.requireNonNull(configured.get(name));
    LocalSet after = open(now);
    sets.put(name, after);
    after.start();
    FileSet next = Objects.requireNonNull(configured.get(name));
    if (!next.equals(now)) {
      exchange(
          next); // Newer settings arrived during the restart and went to the old instance, so
                 // restart again.
    }
  }

  /**
   * Starts the threads of all file sets. {@code news} is called whenever another member reports its
   * file set states.
   */
  void start(Runnable news) {
    peers.onNews(news);
    sets.values().forEach(LocalSet::start);
  }

  Shared shared() {
    return shared;
  }

  /** Returns this host's file sets by name. */
  SortedMap<String, LocalSet> all() {
    return Collections.unmodifiableSortedMap(sets);
  }

  /** Returns the file set with the given name, or null if this host does not hold it. */
  @Nullable LocalSet find(String name) {
    return sets.get(name);
  }

  Answers answers() {
    return answers;
  }

  Peers peers() {
    return peers;
  }

  /**
   * Returns the executor for reading and deleting blobs. It rejects tasks when its queue is full.
   */
  ThreadPoolExecutor disk() {
    return disk;
  }

  /** Wakes a file set's thread after a version was added or changed state. Never blocks. */
  void changed(String name) {
    LocalSet set = sets.get(name);
    if (set != null) {
      set.wake();
    }
  }

  @Override
  public void close() {
    disk.shutdownNow();
    sets.values().forEach(LocalSet::end);
    sets.values().forEach(LocalSet::close);
  }
}
