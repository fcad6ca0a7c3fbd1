package io.ssyncd.directories.replica;

import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.disk.ContentReader;
import io.ssyncd.directories.disk.Descriptor;
import io.ssyncd.directories.disk.EntryStat;
import io.ssyncd.directories.disk.Tree;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.index.KeptTable;
import io.ssyncd.directories.index.KeptTable.Kept;
import io.ssyncd.directories.merge.Content;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps displaced files as {@code .ssyncd/trash/DAY/ID} or, if they lost a conflict, as {@code
 * .ssyncd/aside/DAY/ID}. Beside them, the text file {@code catalogue} has one line for each: ID,
 * time, reason, attributes in Base64, and path. The catalogues let a new index find the files
 * again.
 */
final class KeptFiles {
  private static final Logger log = LoggerFactory.getLogger(KeptFiles.class);

  private static final String TRASH = "trash";
  private static final String ASIDE = "aside";
  private static final String CATALOGUE = "catalogue";
  private static final Pattern DAY = Pattern.compile("\\d{4}-\\d\\d-\\d\\d");

  final TrashEvictor evictor;
  final Signal conflictKept = new Signal();
  private final Store store;
  private final KeptTable table;

  /** The lines that are not yet written, by directory. The store's lock guards them. */
  private final Map<String, StringBuilder> unwritten = new HashMap<>();

  private int unloggedConflicts;

  KeptFiles(Store store) {
    this.store = store;
    this.table = store.index.kept;
    this.evictor = new TrashEvictor(store, this);
  }

  static long newId() {
    return ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
  }

  static String name(long id) {
    return HexFormat.of().toHexDigits(id);
  }

  /** Returns the directory of a kept file, relative to {@code .ssyncd}. */
  static String directory(Reason reason, long time) {
    return (reason == Reason.CONFLICT ? ASIDE : TRASH) + "/" + day(time);
  }

  private static String day(long time) {
    return LocalDate.ofInstant(Instant.ofEpochMilli(time), ZoneOffset.UTC).toString();
  }

  static Descriptor directory(Tree tree, Kept kept) throws IOException {
    return tree.privateDirectory(directory(kept.reason(), kept.time()));
  }

  /**
   * Moves an entry into its place. The caller holds the lock, and calls {@link #writeCatalogues}.
   */
  void keep(Tree tree, Descriptor from, String name, Kept kept) throws IOException {
    if (from.move(name, directory(tree, kept), name(kept.id()))) {
      register(tree, kept);
    }
  }

  /** Lists a file that is already in its place. */
  void register(Tree tree, Kept kept) throws IOException {
    table.put(kept);
    unwritten
        .computeIfAbsent(directory(kept.reason(), kept.time()), unused -> new StringBuilder())
        .append(catalogueLine(kept))
        .append('\n');
    tree.syncLater(directory(tree, kept));
    if (kept.reason() == Reason.CONFLICT) {
      unloggedConflicts++;
      conflictKept.raise();
    }
  }

  static String catalogueLine(Kept kept) throws IOException {
    ByteArrayOutputStream attributes = new ByteArrayOutputStream();
    kept.content().writeTo(new DataOutputStream(attributes));
    return String.join(
        " ",
        name(kept.id()),
        Long.toString(kept.time()),
        kept.reason().name(),
        Base64.getEncoder().encodeToString(attributes.toByteArray()),
        RawPaths.display(kept.path()));
  }

  void writeCatalogues(Tree tree) {
    if (unloggedConflicts > 0) {
      log.info(
          "Directory {}: files that lost a conflict were kept: {}. Run ssyncdctl directories"
              + " conflicts.",
          store.config.name(),
          unloggedConflicts);
      unloggedConflicts = 0;
    }
    unwritten.forEach(
        (directory, lines) -> {
          try (Descriptor file = tree.privateDirectory(directory).openOrCreateUnshared(CATALOGUE)) {
            byte[] text = lines.toString().getBytes(StandardCharsets.UTF_8);
            file.write(text, text.length, file.stat().size());
            tree.syncLater(file);
          } catch (IOException e) {
            // A full disk must not stop deletions. The index still lists the files.
            log.warn(
                "Directory {}: cannot extend {}/{}: {}",
                store.config.name(),
                directory,
                CATALOGUE,
                e.getMessage());
          }
        });
    unwritten.clear();
  }

  /** Enters the kept files on disk in a new index. */
  void readCatalogues() throws IOException {
    try (Tree tree = store.openTree()) {
      for (String area : List.of(ASIDE, TRASH)) {
        for (String day : days(tree, area)) {
          try (Descriptor file = tree.privateDirectory(area + "/" + day).open(CATALOGUE)) {
            if (file != null && file.stat().isFile()) {
              readCatalogue(tree, file);
            }
          }
        }
      }
    }
    store.runLocked(() -> store.index.set(Variable.KEPT_UNREAD, 0));
    conflictKept.raise();
  }

  private void readCatalogue(Tree tree, Descriptor file) throws IOException {
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    store
        .newReader(tree)
        .copy(
            file,
            0,
            file.stat().size(),
            (data, length) -> {
              for (int i = 0; i < length; i++) {
                if (data[i] == '\n') {
                  Kept kept = parse(line.toString(StandardCharsets.UTF_8));
                  if (kept != null && exists(tree, kept)) {
                    store.runLocked(() -> table.put(kept));
                  }
                  line.reset();
                } else if (line.size() < ContentReader.CHUNK_BYTES) {
                  line.write(data[i]);
                }
              }
            });
  }

  /** Returns null for a line that a crash has cut short. */
  @Nullable Kept parse(String line) {
    String[] fields = line.split(" ", 5);
    try {
      Content content =
          Content.readFrom(
              new DataInputStream(new ByteArrayInputStream(Base64.getDecoder().decode(fields[3]))));
      return new Kept(
          HexFormat.fromHexDigitsToLong(fields[0]),
          RawPaths.parse(fields[4]),
          Reason.valueOf(fields[2]),
          Long.parseLong(fields[1]),
          content);
    } catch (IOException | IllegalArgumentException | IndexOutOfBoundsException e) {
      log.warn(
          "Directory {}: a damaged line in a catalogue of kept files is ignored.",
          store.config.name());
      return null;
    }
  }

  private static List<String> days(Tree tree, String area) throws IOException {
    List<String> days = new ArrayList<>();
    tree.privateDirectory(area).list(days::add);
    return days.stream().filter(DAY.asMatchPredicate()).toList();
  }

  static boolean exists(Tree tree, Kept kept) throws IOException {
    return directory(tree, kept).stat(name(kept.id())) != null;
  }

  /** Deletes the expired files of the trash. */
  void expireTrash() throws IOException {
    long limit = System.currentTimeMillis() - store.config.trash().toMillis();
    try (Tree tree = store.openTree()) {
      List<Kept> expired;
      do {
        expired = store.locked(() -> table.trashBefore(limit, Store.BATCH));
        for (Kept kept : expired) {
          deleteFromTrash(tree, kept);
        }
      } while (expired.size() == Store.BATCH);
      long oldest = Math.min(limit, store.locked(table::oldestTrashTime));
      for (String day : days(tree, TRASH)) {
        // The margin of an hour protects a change that began just before midnight.
        if (day.compareTo(day(oldest - TimeUnit.HOURS.toMillis(1))) < 0) {
          Descriptor directory = tree.privateDirectory(TRASH + "/" + day);
          directory.list(name -> delete(directory, name));
          tree.privateDirectory(TRASH).removeDirectory(day);
        }
      }
    }
  }

  /** Deletes files from the trash, and returns their number. */
  long deleteFromTrash(List<Long> ids) throws IOException {
    long count = 0;
    try (Tree tree = store.openTree()) {
      for (long id : ids) {
        Kept kept = store.locked(() -> Optional.ofNullable(table.get(id))).orElse(null);
        if (kept != null && kept.reason() != Reason.CONFLICT) {
          deleteFromTrash(tree, kept);
          count++;
        }
      }
    }
    return count;
  }

  void deleteFromTrash(Tree tree, Kept kept) throws IOException {
    delete(directory(tree, kept), name(kept.id()));
    store.runLocked(() -> table.remove(kept.id()));
  }

  /**
   * A directory is kept only if it replaced a file during an installation, and is never emptied.
   */
  private void delete(Descriptor directory, String name) throws IOException {
    store.throttleOrStop();
    EntryStat stat = directory.stat(name);
    if (stat != null && stat.isDirectory()) {
      directory.removeDirectory(name);
    } else {
      directory.unlink(name);
    }
  }

  /**
   * Stops counting the losers of conflicts that are gone. {@link ConflictBackups} may return them.
   *
   * @param trashToo whether to check the trash too, whose deleted files keep their rows in a crash
   */
  void forgetMissing(boolean trashToo) throws IOException {
    try (Tree tree = store.openTree()) {
      List<Kept> page = store.locked(() -> table.after(0, trashToo, Store.BATCH));
      while (!page.isEmpty()) {
        for (Kept kept : page) {
          store.throttleOrStop();
          forgetIfMissing(tree, kept);
        }
        long last = page.get(page.size() - 1).id();
        page = store.locked(() -> table.after(last, trashToo, Store.BATCH));
      }
    }
  }

  /** Returns whether the file is missing. */
  boolean forgetIfMissing(Tree tree, Kept kept) throws IOException {
    if (exists(tree, kept)) {
      return false;
    }
    store.runLocked(
        () -> {
          if (kept.equals(table.get(kept.id()))) {
            table.remove(kept.id());
          }
        });
    return true;
  }

  /** Moves the losers of conflicts to the trash, and returns their number. */
  long dismiss(List<Long> ids) throws IOException {
    long now = System.currentTimeMillis();
    try (Tree tree = store.openTree()) {
      tree.privateDirectory(directory(Reason.DISMISSED, now));
      return store.locked(
          () -> {
            long count = 0;
            for (long id : ids) {
              Kept kept = table.get(id);
              if (kept != null && kept.reason() == Reason.CONFLICT) {
                table.remove(id);
                keep(
                    tree,
                    directory(tree, kept),
                    name(id),
                    new Kept(id, kept.path(), Reason.DISMISSED, now, kept.content()));
                count++;
              }
            }
            writeCatalogues(tree);
            tree.sync();
            store.commit(tree);
            return count;
          });
    }
  }
}
