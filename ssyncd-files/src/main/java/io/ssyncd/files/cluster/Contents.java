package io.ssyncd.files.cluster;

import io.ssyncd.files.Blobs;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.SetVersion;
import io.ssyncd.files.SetVersion.State;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Predicate;

/**
 * Manages the manifests and file contents on this host's disk. A blob is retained while a retained
 * version or a pinned manifest ({@link #pin}) refers to it. Thread-safe; methods block.
 */
final class Contents {
  private static final int MOST_LOADED = 16;

  private final Blobs blobs;
  private final VersionTable table;
  private final Map<String, Hash> pins = new ConcurrentHashMap<>();
  private final ReadWriteLock adding = new ReentrantReadWriteLock();
  private final Map<Hash, Named> loaded =
      new LinkedHashMap<>(MOST_LOADED, 0.75f, true) {
        private static final long serialVersionUID = 1;

        @Override
        protected boolean removeEldestEntry(Map.Entry<Hash, Named> eldest) {
          return size() > MOST_LOADED;
        }
      };

  /**
   * A decoded manifest from the local store.
   *
   * @param digest the manifest's hash without modification times
   * @param contents the hashes of all files in the manifest
   */
  record Named(Manifest manifest, Hash digest, Set<Hash> contents) {}

  /**
   * An operation that stores blobs which no manifest refers to until the operation has finished.
   */
  @FunctionalInterface
  interface Adding<T, E extends Exception> {
    T run() throws IOException, E;
  }

  Contents(Blobs blobs, VersionTable table) {
    this.blobs = blobs;
    this.table = table;
  }

  Blobs blobs() {
    return blobs;
  }

  /** Loads a manifest from the cache or the local disk. */
  Named load(Hash manifest) throws IOException {
    synchronized (loaded) {
      Named known = loaded.get(manifest);
      if (known != null) {
        return known;
      }
    }
    long size = blobs.size(manifest);
    if (size < 0 || size > ManifestCodec.MAX_BYTES) {
      throw new IOException("the file list " + manifest + " is not stored on this member");
    }
    Manifest read = ManifestCodec.decode(blobs.read(manifest, 0, (int) size));
    return remember(manifest, read);
  }

  /** Returns whether the manifest and all of its file contents are stored on this host. */
  boolean isWhole(Hash manifest) throws IOException {
    return blobs.has(manifest) && blobs.missing(load(manifest).contents()).isEmpty();
  }

  private Named remember(Hash manifest, Manifest read) {
    Named named = new Named(read, ManifestCodec.digest(read), read.contents());
    synchronized (loaded) {
      loaded.put(manifest, named);
    }
    return named;
  }

  /**
   * Stores a manifest and pins it, replacing the previous pin for the same purpose.
   *
   * @param use the purpose of the pin within the set, such as the last scan
   * @param tree stores the file contents and returns their manifest
   * @return the manifest's hash
   */
  <E extends Exception> Hash keep(String set, String use, Adding<Manifest, E> tree)
      throws IOException, E {
    return this.<Hash, E>adding(
        () -> {
          Manifest manifest = tree.run();
          byte[] bytes = ManifestCodec.encode(manifest);
          Hash hash = Hash.of(bytes);
          if (!blobs.has(hash)) {
            blobs.put(hash, new ByteArrayInputStream(bytes));
          }
          Named unused = remember(hash, manifest);
          pin(set, use, hash);
          return hash;
        });
  }

  /**
   * Protects a stored manifest and its contents from garbage collection, replacing the set's
   * previous pin for the same purpose.
   */
  void pin(String set, String use, Hash manifest) {
    pins.put(set + '/' + use, manifest);
  }

  /** Removes the set's pin for the given purpose, so that its manifest may be garbage-collected. */
  void unpin(String set, String use) {
    pins.remove(set + '/' + use);
  }

  /** Runs an operation while garbage collection of blobs is suspended. */
  <T, E extends Exception> T adding(Adding<T, E> what) throws IOException, E {
    adding.readLock().lock();
    try {
      return what.run();
    } finally {
      adding.readLock().unlock();
    }
  }

  /**
   * Returns whether the manifest belongs to the file set and covers the given hashes. This check
   * keeps a set's contents from members that do not hold the set.
   */
  boolean names(String set, Hash manifest, List<Hash> some) throws IOException {
    boolean its =
        table.of(set).all().stream().anyMatch(each -> each.manifest().equals(manifest))
            || pins.entrySet().stream()
                .anyMatch(
                    pin -> pin.getKey().startsWith(set + '/') && pin.getValue().equals(manifest));
    return its && (some.equals(List.of(manifest)) || load(manifest).contents.containsAll(some));
  }

  /**
   * Returns the manifests whose contents the given member retains. Only its author retains a
   * dropped version, because that version may be what filled another member's disk.
   */
  Set<Hash> keptBy(String member) {
    return manifests(each -> each.state() != State.DROPPED || each.author().equals(member));
  }

  private Set<Hash> manifests(Predicate<SetVersion> which) {
    Set<Hash> manifests = new HashSet<>();
    for (Versions versions : table.all().values()) {
      versions.all().stream().filter(which).map(SetVersion::manifest).forEach(manifests::add);
    }
    return manifests;
  }

  /**
   * Deletes the blobs that no retained or pinned manifest refers to. The version table must be up
   * to date; otherwise the only copy of a new version could be deleted.
   *
   * @return false if the collection was skipped because blobs are being added
   */
  boolean tidy(String self) throws IOException {
    if (!adding.writeLock().tryLock()) {
      return false;
    }
    try {
      Set<Hash> named = keptBy(self);
      named.addAll(pins.values());
      for (Hash manifest : Set.copyOf(named)) {
        if (blobs.has(manifest)) {
          named.addAll(load(manifest).contents);
        }
      }
      named.addAll(manifests(each -> true));
      blobs.keep(named);
      return true;
    } finally {
      adding.writeLock().unlock();
    }
  }
}
