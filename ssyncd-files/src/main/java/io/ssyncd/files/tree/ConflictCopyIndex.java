package io.ssyncd.files.tree;

import io.ssyncd.files.OverwrittenLocalEdit;
import io.ssyncd.log.file.AtomicFile;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The durable list of the conflict copies (backups of overwritten local edits) that operators are
 * warned about. A copy leaves the list when its content is published or an operator dismisses it.
 * Copies made by ssyncd 1.0.0 are not listed. Not thread-safe.
 *
 * <p>The list is stored in {@code PATH/.ssyncd/displaced}, and survives in memory if that file is
 * deleted while the daemon runs. The file holds a count, followed by the fields of each {@link
 * OverwrittenLocalEdit}:
 *
 * <pre>
 * n i32, each: path | copy | cause | base i64 | version i64 | undone
 * </pre>
 */
final class ConflictCopyIndex {
  private static final Logger log = LoggerFactory.getLogger(ConflictCopyIndex.class);

  private final Path file;
  private final BeforeDiskWriteHook writeObserver;
  private final Map<String, OverwrittenLocalEdit> byCopy = new LinkedHashMap<>();
  private @Nullable FileStat loadedStat;
  private boolean dirty;

  ConflictCopyIndex(Path metadataDirectory, BeforeDiskWriteHook writeObserver) {
    this.file = metadataDirectory.resolve("displaced");
    this.writeObserver = writeObserver;
  }

  /** Returns the records, the oldest first. */
  List<OverwrittenLocalEdit> listConflicts() throws IOException {
    reloadIfFileChanged();
    return List.copyOf(byCopy.values());
  }

  /**
   * Adds an overwritten local edit to the index, unless it is already listed. The addition is
   * durable only after {@link #sync}.
   */
  void add(OverwrittenLocalEdit edit) throws IOException {
    reloadIfFileChanged();
    dirty |= byCopy.putIfAbsent(deduplicationKey(edit), edit) == null;
  }

  private static String deduplicationKey(OverwrittenLocalEdit edit) {
    return edit.hasConflictCopy()
        ? edit.conflictCopyPath()
        : edit.path() + '\0' + edit.undoneOwnerAndMode();
  }

  /** Removes records durably. The list is unchanged if the write fails. */
  void remove(Collection<OverwrittenLocalEdit> records) throws IOException {
    reloadIfFileChanged();
    Map<String, OverwrittenLocalEdit> rest = new LinkedHashMap<>(byCopy);
    records.forEach(record -> rest.remove(deduplicationKey(record)));
    if (rest.size() < byCopy.size()) {
      write(rest.values());
      byCopy.keySet().retainAll(rest.keySet());
    }
  }

  /**
   * Writes the in-memory list of conflict copies to the index file, if the list has unsaved changes
   * or the file was deleted.
   */
  void sync() throws IOException {
    reloadIfFileChanged();
    if (dirty) {
      write(byCopy.values());
    }
  }

  private void write(Collection<OverwrittenLocalEdit> records) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (DataOutputStream out = new DataOutputStream(bytes)) {
      out.writeInt(records.size());
      for (OverwrittenLocalEdit record : records) {
        out.writeUTF(record.path());
        out.writeUTF(record.conflictCopyPath());
        out.writeUTF(record.cause().name());
        out.writeLong(record.previousVersion());
        out.writeLong(record.overwritingVersion());
        out.writeUTF(record.undoneOwnerAndMode());
      }
    }
    Path next = file.resolveSibling("displaced.new");
    writeObserver.beforeWrite("write displaced");
    AtomicFile.replace(file, next, bytes.toByteArray(), AtomicFile.FsyncMode.CONTENT);
    // Syncing the whole file system also makes the hard links of the conflict copies durable.
    NativeFiles.syncFileSystem(file);
    loadedStat = FileStat.of(file);
    dirty = false;
  }

  /**
   * Loads the index file if it has changed since this object last read or wrote it. That happens
   * after a restart, or if the file set's disk is mounted after the daemon has started.
   */
  private void reloadIfFileChanged() throws IOException {
    FileStat now = FileStat.ofOrNull(file);
    if (now == null) {
      dirty |= !byCopy.isEmpty();
      return;
    }
    if (now.equals(loadedStat)) {
      return;
    }
    byte[] bytes = Files.readAllBytes(file);
    loadedStat = now;
    try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes))) {
      for (int left = in.readInt(); left > 0; left--) {
        OverwrittenLocalEdit record =
            new OverwrittenLocalEdit(
                in.readUTF(),
                in.readUTF(),
                OverwrittenLocalEdit.OverwriteCause.valueOf(in.readUTF()),
                in.readLong(),
                in.readLong(),
                in.readUTF());
        byCopy.putIfAbsent(deduplicationKey(record), record);
      }
    } catch (IOException | IllegalArgumentException e) {
      log.warn(
          "The list of conflict copies {} is damaged ({}). Some copies in .ssyncd/aside may not be"
              + " reported.",
          file,
          e.toString());
    }
  }
}
