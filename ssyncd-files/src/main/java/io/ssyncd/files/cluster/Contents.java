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
 * What is on this host's disk, by the manifests that name it: those of the versions that are kept,
 * and one more for each use that a set has for it ({@link #pin}). Thread-safe; blocks.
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
   * A manifest that is here.
   *
   * @param digest of its tree
   * @param contents all that it names
   */
  record Named(Manifest manifest, Hash digest, Set<Hash> contents) {}

  /** What adds contents that nothing names before it has ended. */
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

  /** Reads a manifest that is on the disk. */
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

  /** Whether a manifest is here, with all that it names. */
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
   * Keeps a tree's manifest, and all that it names, until the next one takes its place.
   *
   * @param use of one set, such as what was read last
   * @param tree adds its contents
   * @return what the manifest is known by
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

  /** The same of a manifest that is here. */
  void pin(String set, String use, Hash manifest) {
    pins.put(set + '/' + use, manifest);
  }

  /** That use has ended. */
  void unpin(String set, String use) {
    pins.remove(set + '/' + use);
  }

  /** Has nothing dropped meanwhile. */
  <T, E extends Exception> T adding(Adding<T, E> what) throws IOException, E {
    adding.readLock().lock();
    try {
      return what.run();
    } finally {
      adding.readLock().unlock();
    }
  }

  /** Whether some contents belong to a set: only its members are told them. */
  boolean names(String set, Hash manifest, List<Hash> some) throws IOException {
    boolean its =
        table.of(set).all().stream().anyMatch(each -> each.manifest().equals(manifest))
            || pins.entrySet().stream()
                .anyMatch(
                    pin -> pin.getKey().startsWith(set + '/') && pin.getValue().equals(manifest));
    return its && (some.equals(List.of(manifest)) || load(manifest).contents.containsAll(some));
  }

  /**
   * The manifests of the versions whose contents a member keeps. Those of a refused one its author
   * alone does: they may be what has filled another's disk.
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
   * Drops what nothing names; not while something is added. Only with a table that is up to date:
   * an old one does not know the newest versions, which may be on no other disk.
   *
   * @return whether it was done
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
