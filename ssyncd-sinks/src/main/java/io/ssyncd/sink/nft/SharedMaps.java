package io.ssyncd.sink.nft;

import io.ssyncd.node.FencedException;
import io.ssyncd.source.nft.HostMaps;
import io.ssyncd.source.nft.MapsOpener;
import io.ssyncd.source.nft.NftMaps;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The sink's way to the kernel's maps, for who writes them and who only asks: opened when it is
 * first needed, and anew after it failed. Thread-safe.
 */
final class SharedMaps implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(SharedMaps.class);

  private final MapsOpener opener;
  private final ReentrantLock lock = new ReentrantLock();
  private @Nullable NftMaps open;
  private boolean closed;

  /** Something that may take long. */
  @FunctionalInterface
  interface Work<T> {
    T on(NftMaps maps) throws IOException, InterruptedException, FencedException;
  }

  /** A question that the kernel answers at once. */
  @FunctionalInterface
  interface Question<T> {
    T to(NftMaps maps) throws IOException;
  }

  SharedMaps(MapsOpener opener) {
    this.opener = opener;
  }

  /** Waits for its turn, and does it. */
  <T> T use(Work<T> work) throws IOException, InterruptedException, FencedException {
    lock.lockInterruptibly();
    try {
      return work.on(maps());
    } catch (IOException e) {
      failed(e);
      throw e;
    } finally {
      lock.unlock();
    }
  }

  /**
   * The answer; {@code otherwise} if there is none, or not at once: while somebody works with the
   * maps, and where each answer takes a program.
   */
  <T> T ask(Question<T> question, T otherwise) {
    if (HostMaps.withoutNetlink().isPresent() || !lock.tryLock()) {
      return otherwise;
    }
    try {
      return closed ? otherwise : question.to(maps());
    } catch (IOException e) {
      failed(e);
      log.debug("Cannot query the nftables maps: {}", e.toString());
      return otherwise;
    } finally {
      lock.unlock();
    }
  }

  private NftMaps maps() throws IOException {
    NftMaps now = open;
    if (now == null) {
      now = opener.open();
      open = now;
    }
    return now;
  }

  /** A map that is not there is an answer; after anything else nobody knows what comes next. */
  private void failed(IOException why) {
    if (!(why instanceof NoSuchFileException)) {
      letGo();
    }
  }

  private void letGo() {
    NftMaps now = open;
    open = null;
    if (now != null) {
      now.close();
    }
  }

  /** Waits for who works with the maps. */
  @Override
  public void close() {
    lock.lock();
    try {
      closed = true;
      letGo();
    } finally {
      lock.unlock();
    }
  }
}
