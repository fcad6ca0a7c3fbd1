package io.ssyncd.files.cluster;

import io.ssyncd.files.BlobStore;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.Collections;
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
 * Stores manifests (file lists) and blobs (file contents) on this host's disk. A blob is kept while
 * a version in the history refers to it. {@link #pinManifest} protects the blobs of further
 * manifests. Thread-safe; methods block.
 */
final class FileSetContentStore {
  private static final int MAX_CACHED_MANIFESTS = 16;

  private final BlobStore blobs;
  private final FileSetVersionTable table;
  private final Map<String, Hash> pins = new ConcurrentHashMap<>();
  private final ReadWriteLock gcLock = new ReentrantReadWriteLock();
  private final Map<Hash, LoadedManifest> loaded =
      Collections.synchronizedMap(
          new LinkedHashMap<>(MAX_CACHED_MANIFESTS, 0.75f, true) {
            private static final long serialVersionUID = 1;

            @Override
            protected boolean removeEldestEntry(Map.Entry<Hash, LoadedManifest> eldest) {
              return size() > MAX_CACHED_MANIFESTS;
            }
          });

  /**
   * A decoded manifest from the local store.
   *
   * @param digestIgnoringTimes the manifest's hash without modification times
   * @param contentHashes the hashes of all files in the manifest
   */
  record LoadedManifest(Manifest manifest, Hash digestIgnoringTimes, Set<Hash> contentHashes) {}

  /**
   * An operation that stores blobs. No manifest refers to these blobs until the operation has
   * finished, so garbage collection must not run meanwhile.
   */
  @FunctionalInterface
  interface BlobWriteOperation<T, E extends Exception> {
    T run() throws IOException, E;
  }

  FileSetContentStore(BlobStore blobs, FileSetVersionTable table) {
    this.blobs = blobs;
    this.table = table;
  }

  BlobStore blobs() {
    return blobs;
  }

  /** Loads a manifest from the cache or the local disk. */
  LoadedManifest loadManifest(Hash manifestHash) throws IOException {
    LoadedManifest known = loaded.get(manifestHash);
    if (known != null) {
      return known;
    }
    long size = blobs.size(manifestHash);
    if (size < 0 || size > ManifestCodec.MAX_BYTES) {
      throw new IOException("the file list " + manifestHash + " is not stored on this member");
    }
    Manifest read = ManifestCodec.decode(blobs.read(manifestHash, 0, (int) size));
    return cacheManifest(manifestHash, read);
  }

  boolean hasManifestAndAllItsBlobs(Hash manifestHash) throws IOException {
    return blobs.has(manifestHash)
        && blobs.findMissing(loadManifest(manifestHash).contentHashes()).isEmpty();
  }

  private LoadedManifest cacheManifest(Hash manifestHash, Manifest decodedManifest) {
    LoadedManifest named =
        new LoadedManifest(
            decodedManifest,
            ManifestCodec.digestIgnoringTimes(decodedManifest),
            decodedManifest.contentHashes());
    loaded.put(manifestHash, named);
    return named;
  }

  /**
   * Stores a manifest and pins it. A pin protects the manifest and its file contents from garbage
   * collection. A file set has one pin for each purpose, so the new pin replaces the previous one
   * with the same purpose.
   *
   * @param pinPurpose a name that says why the manifest is needed, for example because it describes
   *     the last scan
   * @param storeContents stores the file contents and returns their manifest
   * @return the manifest's hash
   */
  <E extends Exception> Hash storeAndPinManifest(
      String fileSetName, String pinPurpose, BlobWriteOperation<Manifest, E> storeContents)
      throws IOException, E {
    return this.<Hash, E>runWithGarbageCollectionSuspended(
        () -> {
          Manifest manifest = storeContents.run();
          byte[] bytes = ManifestCodec.encode(manifest);
          Hash hash = Hash.of(bytes);
          if (!blobs.has(hash)) {
            blobs.put(hash, new ByteArrayInputStream(bytes));
          }
          LoadedManifest unused = cacheManifest(hash, manifest);
          pinManifest(fileSetName, pinPurpose, hash);
          return hash;
        });
  }

  /**
   * Pins a stored manifest, which protects it and its file contents from garbage collection. A file
   * set has at most one pinned manifest for each {@code pinPurpose}, such as its last scan. The new
   * manifest replaces the previous one.
   */
  void pinManifest(String fileSetName, String pinPurpose, Hash manifestHash) {
    pins.put(fileSetName + '/' + pinPurpose, manifestHash);
  }

  void unpinManifest(String fileSetName, String pinPurpose) {
    pins.remove(fileSetName + '/' + pinPurpose);
  }

  <T, E extends Exception> T runWithGarbageCollectionSuspended(BlobWriteOperation<T, E> operation)
      throws IOException, E {
    gcLock.readLock().lock();
    try {
      return operation.run();
    } finally {
      gcLock.readLock().unlock();
    }
  }

  /**
   * Returns whether the manifest belongs to the given file set and references all of the given
   * hashes. This access check prevents a member from fetching the contents of a file set that it
   * does not hold.
   */
  boolean areBlobsPartOfFileSet(String set, Hash manifest, List<Hash> hashes) throws IOException {
    boolean belongsToSet =
        table.historyOf(set).all().stream().anyMatch(each -> each.manifest().equals(manifest))
            || pins.entrySet().stream()
                .anyMatch(
                    pin -> pin.getKey().startsWith(set + '/') && pin.getValue().equals(manifest));
    return belongsToSet
        && (hashes.equals(List.of(manifest))
            || loadManifest(manifest).contentHashes.containsAll(hashes));
  }

  /**
   * Returns the manifest hashes of the versions whose files the given member must keep on disk.
   *
   * <p>Every member keeps the versions in the history. However, a version that was dropped before
   * installation is kept only by its publisher, because it may be too large for the other members'
   * disks.
   */
  Set<Hash> manifestsThatMemberMustKeep(String member) {
    return manifestHashesOfVersionsWhere(
        each -> each.state() != RolloutState.DROPPED || each.author().equals(member));
  }

  private Set<Hash> manifestHashesOfVersionsWhere(Predicate<FileSetVersion> versionFilter) {
    Set<Hash> manifests = new HashSet<>();
    for (FileSetVersionHistory versions : table.historiesByFileSet().values()) {
      versions.all().stream()
          .filter(versionFilter)
          .map(FileSetVersion::manifest)
          .forEach(manifests::add);
    }
    return manifests;
  }

  /**
   * Deletes the blobs that no retained or pinned manifest refers to. The version table must be up
   * to date; otherwise the only copy of a new version could be deleted.
   *
   * @return false if the collection was skipped because blobs are being added
   */
  boolean collectGarbage(String localMemberName) throws IOException {
    if (!gcLock.writeLock().tryLock()) {
      return false;
    }
    try {
      Set<Hash> named = manifestsThatMemberMustKeep(localMemberName);
      named.addAll(pins.values());
      for (Hash manifest : Set.copyOf(named)) {
        if (blobs.has(manifest)) {
          named.addAll(loadManifest(manifest).contentHashes);
        }
      }
      named.addAll(manifestHashesOfVersionsWhere(each -> true));
      blobs.retainOnly(named);
      return true;
    } finally {
      gcLock.writeLock().unlock();
    }
  }
}
