package io.ssyncd.files;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.util.Collection;
import java.util.List;
import java.util.function.BooleanSupplier;

/** Contents and manifests on this host's disk, by their hashes. Thread-safe; blocks. */
public interface Blobs {
  /** Contents that come one after the other; they are there once it is closed. Not thread-safe. */
  interface Batch extends Closeable {
    /**
     * Keeps what comes, if it is what was promised. It is on disk for good once a tree with it is
     * collected or staged.
     *
     * @throws IOException also if it has another hash, or the disk would have too little room
     */
    void put(Hash promised, InputStream from) throws IOException;
  }

  /** Begins one. */
  Batch batch();

  /** A batch of one. */
  default void put(Hash promised, InputStream from) throws IOException {
    try (Batch one = batch()) {
      one.put(promised, from);
    }
  }

  /** Whether it is there, whole. */
  default boolean has(Hash hash) {
    return size(hash) >= 0;
  }

  /** Those that are not, in their order. */
  List<Hash> missing(Collection<Hash> some);

  /**
   * A piece of it; shorter than asked for at its end alone.
   *
   * @throws IOException also if it is not there
   */
  byte[] read(Hash hash, long offset, int most) throws IOException;

  /** Has these read again before they are next relied on: one that is damaged is not there. */
  void doubt(Collection<Hash> some);

  /** Its length; -1 if it is not there. */
  long size(Hash hash);

  /**
   * From now on work on these, and on the trees that use them, leaves processors and disk to others
   * while something says so.
   */
  void giveWayTo(BooleanSupplier traffic);

  /** Drops all that is not among these. */
  void keep(Collection<Hash> named) throws IOException;
}
