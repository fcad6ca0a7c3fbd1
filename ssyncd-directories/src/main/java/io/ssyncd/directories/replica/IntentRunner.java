package io.ssyncd.directories.replica;

import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.disk.Acls;
import io.ssyncd.directories.disk.ContentReader;
import io.ssyncd.directories.disk.Descriptor;
import io.ssyncd.directories.disk.EntryStat;
import io.ssyncd.directories.disk.Staging;
import io.ssyncd.directories.disk.Tree;
import io.ssyncd.directories.index.EntryTable.Row;
import io.ssyncd.directories.index.IntentTable.Action;
import io.ssyncd.directories.index.IntentTable.Intent;
import io.ssyncd.directories.index.KeptTable.Kept;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.directories.replica.Incoming.Outcome;
import io.ssyncd.files.tree.NativeFiles;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out recorded intents, and completes them after a crash. An entry leaves the tree by a
 * rename into the staging area, and is examined there. A user's edit that raced with the change is
 * therefore kept as the loser of a conflict. The caller holds the store's lock.
 */
final class IntentRunner {
  private static final Logger log = LoggerFactory.getLogger(IntentRunner.class);

  private final Store store;
  private final KeptFiles keptFiles;
  private final Tree tree;
  private final Staging staging;

  IntentRunner(Store store, KeptFiles keptFiles, Tree tree, Staging staging) {
    this.store = store;
    this.keptFiles = keptFiles;
    this.tree = tree;
    this.staging = staging;
  }

  /**
   * Changes the tree and the row.
   *
   * @throws IOException if the path did not get its new entry; a later failure stops the store
   */
  Outcome run(Intent intent, @Nullable Row row) throws IOException {
    Descriptor parent = tree.directory(RawPaths.parent(intent.path()));
    if (parent == null) {
      return Outcome.RETRY;
    }
    tree.syncLater(parent);
    tree.syncLater(staging.directory());
    String name = RawPaths.name(intent.path());
    Content old = intent.old();
    if (intent.action() == Action.SET_ATTRIBUTES) {
      return setAttributes(intent, row, /* afterCrash= */ false) ? Outcome.DONE : Outcome.RETRY;
    }
    EntryStat stat = old == null ? null : parent.stat(name);
    if (old != null && (stat == null || stat.identity() != intent.oldIdentity())) {
      return Outcome.RETRY;
    }
    if (old != null && old.isDirectory() && !parent.removeDirectory(name)) {
      return Outcome.NOT_EMPTY;
    }
    try {
      if (!rename(intent, parent, name)) {
        return Outcome.RETRY;
      }
      store.runLocked(() -> record(intent, row, parent.stat(name)));
      return Outcome.DONE;
    } finally {
      store.runLocked(() -> keepDisplaced(intent));
    }
  }

  private boolean rename(Intent intent, Descriptor parent, String name) throws IOException {
    Content old = intent.old();
    boolean vacant = old == null || old.isDirectory();
    if (intent.action() == Action.REMOVE) {
      return vacant || parent.move(name, staging.directory(), spareName(intent));
    }
    return vacant
        ? staging.directory().moveIfAbsent(intent.staged(), parent, name)
        : staging.directory().replace(intent.staged(), spareName(intent), parent, name);
  }

  private static String spareName(Intent intent) {
    return KeptFiles.name(intent.id()) + ".old";
  }

  private boolean setAttributes(Intent intent, @Nullable Row row, boolean afterCrash)
      throws IOException {
    Content old = Objects.requireNonNull(intent.old());
    Content target = intent.version().content();
    try (Descriptor entry = tree.open(intent.path())) {
      if (entry == null) {
        return false;
      }
      EntryStat stat = entry.stat();
      // A crash may have interrupted the change, but must not hide an edit that came later.
      boolean interrupted =
          afterCrash
              && (target.isDirectory()
                  ? stat.isDirectory()
                  : stat.isFile()
                      && stat.size() == old.size()
                      && (stat.modifiedNanos() == old.modifiedNanos()
                          || stat.modifiedNanos() == target.modifiedNanos()));
      if ((!interrupted && stat.identity() != intent.oldIdentity())
          || (stat.isFile() && stat.links() != 1)) {
        return false;
      }
      // A directory may have an ACL that is not published yet.
      Staging.setAttributes(
          entry,
          Staging.keepSetIdBits(stat, old, target),
          /* withAcl= */ !old.acl().equals(target.acl()));
      tree.syncLater(entry);
      // A write during the change would have lost its timestamp, so the file must be read again.
      store.put(
          intent.path(),
          row,
          intent.version(),
          stat.isFile() ? EntryStat.UNKNOWN : entry.stat().fingerprint());
      return true;
    }
  }

  private void record(Intent intent, @Nullable Row row, @Nullable EntryStat stat) {
    long fingerprint =
        intent.action() == Action.REMOVE
            ? EntryStat.ABSENT
            : stat != null && stat.identity() == intent.identity()
                ? stat.fingerprint()
                : EntryStat.UNKNOWN;
    store.put(intent.path(), row, intent.version(), fingerprint);
  }

  /** Keeps or discards the entry that an intent has moved to the staging area, if there is one. */
  private boolean keepDisplaced(Intent intent) throws IOException {
    Content old = intent.old();
    if (old == null) {
      return false;
    }
    Descriptor from = staging.directory();
    String name = spareName(intent);
    EntryStat stat = from.stat(name);
    if (stat == null && intent.action() == Action.PLACE) {
      name = intent.staged();
      stat = from.stat(name);
    }
    if (stat == null || stat.identity() == intent.identity()) {
      return false;
    }
    Reason reason = intent.reason();
    if (stat.identity() != intent.oldIdentity() || tree.hasWriter(from, name)) {
      keptFiles.keep(
          tree,
          from,
          name,
          new Kept(
              intent.id(),
              intent.path(),
              Reason.CONFLICT,
              intent.time(),
              describe(from, name, stat)));
    } else if (reason == null) {
      from.unlink(name);
    } else {
      keptFiles.keep(
          tree, from, name, new Kept(intent.id(), intent.path(), reason, intent.time(), old));
    }
    return true;
  }

  /** Describes an entry without hashing it. */
  private static Content describe(Descriptor directory, String name, EntryStat stat)
      throws IOException {
    Content content =
        ContentReader.describe(
            stat,
            stat.isLink() ? Bytes.of(RawPaths.bytes(directory.readLink(name))) : Bytes.EMPTY,
            null);
    try (Descriptor file = stat.isFile() ? directory.open(name) : null) {
      return file == null ? content : content.withAcl(Acls.read(file, /* directory= */ false, ""));
    } catch (IOException e) {
      log.warn(
          "A file that lost a conflict will be restored with access for its owner only, because"
              + " {}.",
          e.getMessage());
      return new Content(
          content.type(),
          content.data(),
          content.size(),
          content.modifiedNanos(),
          content.mode() & 0700,
          content.owner(),
          content.group());
    }
  }

  /** Makes the changes durable, and then the rows that describe them. */
  void commit() throws IOException {
    keptFiles.writeCatalogues(tree);
    tree.sync();
    store.index.intents.clear();
    store.commit(tree);
  }

  /** Records what was done before a crash. The rest is dropped, and the peers offer it again. */
  void recover() throws IOException {
    List<Intent> intents = store.index.intents.all();
    if (intents.isEmpty()) {
      return;
    }
    for (Intent intent : intents) {
      Row row = store.index.entries.get(intent.path());
      boolean displaced = keepDisplaced(intent) || registerIfKept(intent);
      try {
        EntryStat stat = tree.stat(intent.path());
        if (intent.action() == Action.SET_ATTRIBUTES) {
          setAttributes(intent, row, /* afterCrash= */ true);
        } else if (intent.action() == Action.REMOVE
            ? displaced || stat == null
            : wasPlaced(intent, stat)) {
          record(intent, row, null);
        }
      } catch (IOException e) {
        log.warn(
            "Directory {}: an interrupted change is dropped, and will be repeated: {}",
            store.config.name(),
            e.getMessage());
      }
    }
    NativeFiles.syncFileSystem(tree.path());
    commit();
  }

  private boolean wasPlaced(Intent intent, @Nullable EntryStat atPath) throws IOException {
    EntryStat staged = staging.directory().stat(intent.staged());
    return staged == null
        || staged.identity() != intent.identity()
        || (atPath != null && atPath.inode() == staged.inode());
  }

  private boolean registerIfKept(Intent intent) throws IOException {
    Content old = intent.old();
    if (old == null) {
      return false;
    }
    String name = KeptFiles.name(intent.id());
    for (Reason reason :
        List.of(Objects.requireNonNullElse(intent.reason(), Reason.CONFLICT), Reason.CONFLICT)) {
      Descriptor directory = tree.privateDirectory(KeptFiles.directory(reason, intent.time()));
      EntryStat stat = directory.stat(name);
      if (stat != null) {
        Content content =
            stat.identity() == intent.oldIdentity() ? old : describe(directory, name, stat);
        keptFiles.register(
            tree, new Kept(intent.id(), intent.path(), reason, intent.time(), content));
        return true;
      }
    }
    return false;
  }
}
