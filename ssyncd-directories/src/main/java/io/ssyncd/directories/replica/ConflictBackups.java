package io.ssyncd.directories.replica;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.disk.ContentReader;
import io.ssyncd.directories.disk.Descriptor;
import io.ssyncd.directories.disk.Staging;
import io.ssyncd.directories.disk.Staging.Staged;
import io.ssyncd.directories.disk.Tree;
import io.ssyncd.directories.index.KeptTable.Kept;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.log.concurrent.Pacer;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Backs up the losers of conflicts beside the index, and puts back those that disappear from the
 * tree without being dismissed. A loser may be the only copy of an upload, and {@code rsync
 * --delete} removes {@code .ssyncd}.
 *
 * <p>A backup is the file {@code ID}, which is a hard link if possible, and {@code ID.entry} with
 * its line of the catalogue. The entry is written last and deleted first. This object's monitor
 * keeps a dismissal from overlapping with the last step of either direction. Thread-safe.
 */
final class ConflictBackups {
  private static final Logger log = LoggerFactory.getLogger(ConflictBackups.class);
  private static final Pacer PACER = new Pacer(10, Duration.ofMillis(100), Duration.ofSeconds(5));

  private static final String ENTRY = ".entry";
  private static final long CHECK_MS = 60_000;

  /** Limits the dirty pages of a copy, because an fsync of the Raft log may wait for them. */
  private static final long SYNC_INTERVAL_BYTES = 16 << 20;

  /** Copies leave this share of the file system to the Raft log and its snapshots. */
  private static final int MIN_FREE_PERCENT = 20;

  private final Store store;
  private final KeptFiles keptFiles;
  private final Path directory;
  private final long logMinFreeBytes;

  // Only the thread that calls maintain uses these fields.
  private long nextCheck;
  private boolean failing;
  private @Nullable IOException failure;

  ConflictBackups(Store store, KeptFiles keptFiles, Path directory, long logMinFreeBytes) {
    this.store = store;
    this.keptFiles = keptFiles;
    this.directory = directory;
    this.logMinFreeBytes = logMinFreeBytes;
  }

  /** Makes the backups and the losers agree, and waits for more. One thread calls it in a loop. */
  void maintain() {
    long began = Store.now();
    failure = null;
    try (Tree tree = store.openTree()) {
      if (began >= nextCheck && Files.isDirectory(directory)) {
        attempt(() -> putBackMissing(tree));
        nextCheck = began + CHECK_MS;
      }
      for (List<Kept> page = conflictsAfter(0);
          !page.isEmpty();
          page = conflictsAfter(page.get(page.size() - 1).id())) {
        page.forEach(kept -> attempt(() -> backUp(tree, kept)));
      }
    }
    if (failure != null && !failing) {
      log.warn(
          "Directory {}: some losers of conflicts exist only in .ssyncd or only in {}: {}. The"
              + " daemon retries.",
          store.config.name(),
          directory,
          failure.getMessage());
    }
    failing = failure != null;
    Signal.pause(PACER.pauseMillis(Store.now() - began));
    keptFiles.conflictKept.await(CHECK_MS);
  }

  /** One file's failure must not leave the others unprotected. */
  private void attempt(Store.Task task) {
    store.throttleOrStop();
    try {
      task.run();
    } catch (IOException e) {
      failure = e;
    }
  }

  private List<Kept> conflictsAfter(long id) {
    return store.locked(() -> store.index.kept.after(id, /* trashToo= */ false, Store.BATCH));
  }

  private void backUp(Tree tree, Kept kept) throws IOException {
    // A power cut can leave an empty entry.
    if (kept.content().isDirectory() || entryOf(kept.id()).toFile().length() > 0) {
      return;
    }
    Files.createDirectories(
        directory,
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    delete(kept.id());
    if (kept.content().isFile() && !linkOrCopy(tree, kept)) {
      return;
    }
    synchronized (this) {
      if (kept.equals(row(kept.id()))) {
        Files.writeString(entryOf(kept.id()), KeptFiles.catalogueLine(kept));
      } else {
        delete(kept.id());
      }
    }
  }

  /** Returns false if the loser is gone, or is no regular file. */
  private boolean linkOrCopy(Tree tree, Kept kept) throws IOException {
    Descriptor aside = KeptFiles.directory(tree, kept);
    String name = KeptFiles.name(kept.id());
    try (Descriptor file = aside.open(name)) {
      if (file == null || !file.stat().isFile()) {
        return false;
      }
      try {
        Files.createLink(dataOf(kept.id()), aside.pinnedPath().resolve(name));
      } catch (FileSystemException e) {
        log.debug("Directory {}: a loser cannot be linked, and is copied.", store.config.name(), e);
        copy(tree, file, dataOf(kept.id()));
      }
      return true;
    }
  }

  private void copy(Tree tree, Descriptor file, Path to) throws IOException {
    long size = file.stat().size();
    long reserve =
        Math.max(2 * logMinFreeBytes, directory.toFile().getTotalSpace() / 100 * MIN_FREE_PERCENT);
    if (directory.toFile().getUsableSpace() - size < reserve) {
      throw new IOException("data-dir has too little free space for their backups");
    }
    try (FileChannel out =
        FileChannel.open(
            to,
            Set.of(CREATE_NEW, WRITE),
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")))) {
      ContentReader reader = store.newReader(tree);
      for (long at = 0; at < size; at += SYNC_INTERVAL_BYTES) {
        reader.copy(
            file,
            at,
            Math.min(size, at + SYNC_INTERVAL_BYTES),
            (data, length) -> {
              for (ByteBuffer rest = ByteBuffer.wrap(data, 0, length); rest.hasRemaining(); ) {
                out.write(rest);
              }
            });
        out.force(/* metaData= */ false);
      }
    } catch (IOException e) {
      Files.deleteIfExists(to);
      throw e;
    }
  }

  private void putBackMissing(Tree tree) throws IOException {
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, "*" + ENTRY)) {
      for (Path entry : entries) {
        attempt(() -> putBackIfMissing(tree, entry));
      }
    }
  }

  private void putBackIfMissing(Tree tree, Path entry) throws IOException {
    Kept kept = keptFiles.parse(new String(Files.readAllBytes(entry), StandardCharsets.UTF_8));
    if (kept == null) {
      Files.delete(entry);
      return;
    }
    Kept listed = row(kept.id());
    if (listed != null && listed.reason() != Reason.CONFLICT) {
      // Release 1.3.0 has dismissed it after a downgrade.
      delete(kept.id());
      return;
    }
    if (KeptFiles.exists(tree, kept)) {
      return;
    }
    Staging staging = new Staging(tree, store.throttle);
    String name = Staging.temporaryName();
    try {
      Staged staged =
          kept.content().isFile()
              ? stage(tree, staging, name, kept)
              : staging.create(kept.content());
      name = staged.name();
      tree.privateDirectory(KeptFiles.directory(Reason.CONFLICT, kept.time()));
      store.sync(tree);
      synchronized (this) {
        if (Files.exists(entry)) {
          store.runLocked(
              () -> {
                keptFiles.keep(
                    tree,
                    staging.directory(),
                    staged.name(),
                    new Kept(
                        kept.id(), kept.path(), Reason.CONFLICT, kept.time(), staged.content()));
                keptFiles.writeCatalogues(tree);
                tree.sync();
              });
        }
      }
    } finally {
      staging.discard(name);
    }
  }

  private Staged stage(Tree tree, Staging staging, String name, Kept kept) throws IOException {
    Path backup = dataOf(kept.id());
    // A program that had the file open may have written to it after it was kept.
    Content content =
        kept.content().withData(Bytes.EMPTY, Files.size(backup), kept.content().modifiedNanos());
    if (!keptFiles.evictor.makeRoom(content.size())) {
      throw new IOException(tree.path() + " has too little free space to take them back");
    }
    try (InputStream in = Files.newInputStream(backup);
        Staging.Upload upload = staging.begin(name, content)) {
      byte[] buffer = new byte[ContentReader.CHUNK_BYTES];
      for (int length = in.read(buffer); length >= 0; length = in.read(buffer)) {
        store.throttleOrStop();
        upload.accept(buffer, length);
      }
      Staged staged = upload.finish();
      if (staged == null) {
        throw new IOException("a backup is still being written");
      }
      return staged;
    }
  }

  /** Moves losers to the trash, deletes their backups, and returns their number. */
  synchronized long dismiss(List<Long> ids) throws IOException {
    for (long id : ids) {
      delete(id);
    }
    return keptFiles.dismiss(ids);
  }

  private void delete(long id) throws IOException {
    Files.deleteIfExists(entryOf(id));
    Files.deleteIfExists(dataOf(id));
  }

  private @Nullable Kept row(long id) {
    return store.locked(() -> Optional.ofNullable(store.index.kept.get(id))).orElse(null);
  }

  private Path dataOf(long id) {
    return directory.resolve(KeptFiles.name(id));
  }

  private Path entryOf(long id) {
    return directory.resolve(KeptFiles.name(id) + ENTRY);
  }
}
