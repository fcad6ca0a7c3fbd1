package io.ssyncd.files;

import java.io.IOException;
import java.io.InputStream;
import java.util.Collection;
import java.util.List;
import java.util.function.BooleanSupplier;

/** Contents and manifests on this host's disk, by their hashes. Thread-safe; blocks. */
public interface Blobs {
  /** Whether it is there, whole. */
  boolean has(Hash hash);

  /** Those that are not, in their order. */
  default List<Hash> missing(Collection<Hash> some) {
    return some.stream().filter(hash -> !has(hash)).toList();
  }

  /**
   * Keeps what comes, if it is what was promised. It is on disk for good once a tree with it is
   * collected or staged.
   *
   * @throws IOException also if it has another hash, or the disk would have too little room
   */
  void put(Hash promised, InputStream from) throws IOException;

  /**
   * A piece of it; shorter than asked for at its end alone.
   *
   * @throws IOException also if it is not there
   */
  byte[] read(Hash hash, long offset, int most) throws IOException;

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
