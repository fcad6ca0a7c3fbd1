package io.ssyncd.log.atomix.roster;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the highest progress mark of each member, including the local one. A mark of 0 means
 * unknown. The file is written on a thread of its own, so Raft never waits for it. Thread-safe.
 *
 * <p>The file's content is {@code version u8 = 1 | n u8, each: name | mark i64}.
 */
public final class ProgressMarks {
  private static final Logger log = LoggerFactory.getLogger(ProgressMarks.class);
  private static final int VERSION = 1;
  private static final int MAX_BYTES = 2 + 255 * (256 + Long.BYTES);
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(5);

  private final String self;
  private final ChecksummedFile file;
  private final Runnable onOwnMarkStored;
  private final ExecutorService writer;
  private final Map<String, Long> marks = new ConcurrentHashMap<>();
  private final AtomicBoolean writePending = new AtomicBoolean();
  private volatile long storedOwnMark;
  private boolean lastWriteFailed;

  public ProgressMarks(LogConfig config, Runnable onOwnMarkStored) {
    this.self = config.member();
    this.file = new ChecksummedFile(config.directory(), "progress", MAX_BYTES);
    this.onOwnMarkStored = onOwnMarkStored;
    this.writer =
        Executors.newSingleThreadExecutor(Threads.daemonFactory("ssyncd-progress-" + self));
    try {
      load();
    } catch (UncheckedIOException | IllegalArgumentException e) {
      marks.clear();
      log.warn(
          "{} is damaged or unreadable, and will be replaced. Until then, this member cannot detect"
              + " a rolled-back data directory. No action is needed.",
          file.path());
      log.debug("Cannot read {}.", file.path(), e);
    }
    storedOwnMark = get(self);
  }

  private void load() {
    byte[] stored = file.read();
    if (stored != null) {
      FieldReader from =
          new FieldReader("the progress marks", stored, MAX_BYTES).requireVersion(VERSION);
      for (int left = from.readU8(); left > 0; left--) {
        marks.put(from.readName(), from.readI64());
      }
    }
  }

  public long get(String member) {
    return marks.getOrDefault(member, 0L);
  }

  /** Returns the local mark that survives a power failure. Peers must learn no higher one. */
  public long storedOwnMark() {
    return storedOwnMark;
  }

  /** Raises a mark, and forgets those of former members. Never blocks. */
  public synchronized void raise(String member, long mark, Predicate<String> isMember) {
    if (mark > get(member) && !writer.isShutdown()) {
      marks.keySet().removeIf(name -> !name.equals(self) && !isMember.test(name));
      marks.put(member, mark);
      if (!writePending.getAndSet(true)) {
        writer.execute(this::write);
      }
    }
  }

  private void write() {
    writePending.set(false);
    Map<String, Long> copy = new TreeMap<>(marks);
    FieldWriter to = new FieldWriter().writeU8(VERSION).writeU8(copy.size());
    copy.forEach((name, mark) -> to.writeName(name).writeI64(mark));
    try {
      file.overwrite(to.toByteArray());
    } catch (UncheckedIOException e) {
      if (!lastWriteFailed) {
        log.warn("{}. A rolled-back data directory may go undetected.", e.getMessage());
      }
      lastWriteFailed = true;
      return;
    }
    lastWriteFailed = false;
    long own = copy.getOrDefault(self, 0L);
    if (own > storedOwnMark) {
      storedOwnMark = own;
      onOwnMarkStored.run();
    }
  }

  /** Waits for the last write, so that the directory can be used again. */
  public void close() {
    synchronized (this) {
      writer.shutdown();
    }
    try {
      if (!writer.awaitTermination(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
        log.warn("{} was not written within {} s.", file.path(), CLOSE_TIMEOUT.toSeconds());
        writer.shutdownNow();
      }
    } catch (InterruptedException e) {
      writer.shutdownNow();
      Thread.currentThread().interrupt();
    }
  }
}
