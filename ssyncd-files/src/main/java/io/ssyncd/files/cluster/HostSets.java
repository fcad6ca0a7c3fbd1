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

/** The sets of this host, linked to the cluster. Thread-safe. */
final class HostSets implements AutoCloseable {
  /** More than there are members that ask for one piece of contents at a time. */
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

  /** Takes one more, before the start. */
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

  /** Has a set go on by another configuration, once nothing is under way that this host began. */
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
      exchange(next); // it came meanwhile, and was told to the one before
    }
  }

  /** Begins to follow the cluster; {@code news} runs when a member has told how its sets stand. */
  void start(Runnable news) {
    peers.onNews(news);
    sets.values().forEach(LocalSet::start);
  }

  Shared shared() {
    return shared;
  }

  /** By their names. */
  SortedMap<String, LocalSet> all() {
    return Collections.unmodifiableSortedMap(sets);
  }

  /** Null if this host does not hold it. */
  @Nullable LocalSet find(String name) {
    return sets.get(name);
  }

  Answers answers() {
    return answers;
  }

  Peers peers() {
    return peers;
  }

  /** Reads and deletes files; refuses what is too much. */
  ThreadPoolExecutor disk() {
    return disk;
  }

  /** A set has another version, or one that stands otherwise. Never blocks. */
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
