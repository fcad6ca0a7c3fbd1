package io.ssyncd.files;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.util.Collection;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * A content-addressed store for file contents and manifests on this host's disk. Thread-safe;
 * methods block.
 */
public interface BlobStore {
  /** Stores a sequence of blobs. They are available once the batch is closed. Not thread-safe. */
  interface BlobBatch extends Closeable {
    /**
     * Stores a blob after verifying its hash. The blob is made durable later, when a version that
     * contains it is staged or prepared for publishing.
     *
     * @throws IOException on an I/O error, a hash mismatch, or too little free disk space
     */
    void put(Hash expectedHash, InputStream from) throws IOException;
  }

  BlobBatch newBatch();

  /** Stores a single blob after verifying its hash. */
  default void put(Hash expectedHash, InputStream from) throws IOException {
    try (BlobBatch one = newBatch()) {
      one.put(expectedHash, from);
    }
  }

  /** Returns whether the complete blob is stored. */
  default boolean has(Hash hash) {
    return size(hash) >= 0;
  }

  /** Returns the hashes that are not stored, in the given order. */
  List<Hash> findMissing(Collection<Hash> hashes);

  /**
   * Reads part of a blob. The result is shorter than requested only at the end of the blob.
   *
   * @throws IOException on an I/O error, or if the blob is not stored
   */
  byte[] read(Hash hash, long offset, int maxBytes) throws IOException;

  /** Marks blobs to be verified before their next use. A corrupt blob then counts as missing. */
  void markUnverified(Collection<Hash> hashes);

  /** Returns the blob's length in bytes, or -1 if it is not stored. */
  long size(Hash hash);

  /**
   * Makes this store, and the file set directories that use it, limit their CPU and disk use
   * whenever {@code isReplicatingSessions} returns true. This gives priority to the replication of
   * sticky sessions.
   */
  void throttleCpuAndDiskWhile(BooleanSupplier isReplicatingSessions);

  /** Deletes all blobs except the given ones. */
  void retainOnly(Collection<Hash> referenced) throws IOException;
}
