package io.ssyncd.directories.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.directories.DirectoryConfigs;
import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.disk.Tree;
import io.ssyncd.directories.index.DirectoryIndex;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.index.KeptTable;
import io.ssyncd.directories.index.KeptTable.Kept;
import io.ssyncd.directories.index.PendingTable.Offer;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.directories.merge.Version;
import io.ssyncd.directories.merge.Version.Origin;
import io.ssyncd.files.tree.FileProcessingThrottle;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ExpiryTest {
  private static final Content CONTENT =
      new Content(Content.Type.FILE, Bytes.of(new byte[32]), 1, 0, 0644, "root", "root");

  @TempDir Path root;
  @TempDir Path data;
  private Store store;

  @BeforeEach
  void open() throws IOException {
    DirectoryIndex index = new DirectoryIndex(data.resolve("index.db"));
    store =
        new Store(
            DirectoryConfigs.typical("uploads", root),
            "a",
            index,
            0,
            new FileProcessingThrottle(),
            new Signal());
  }

  @AfterEach
  void close() {
    store.close();
  }

  @Test
  void theTrashExpiresButConflictsDoNot() throws IOException {
    KeptFiles keptFiles = new KeptFiles(store);
    Path expired = keep(keptFiles, 1, Reason.DELETED, 9);
    Path recent = keep(keptFiles, 2, Reason.REPLACED, 6);
    Path conflict = keep(keptFiles, 3, Reason.CONFLICT, 400);

    keptFiles.expireTrash();
    assertThat(expired.getParent()).doesNotExist();
    assertThat(recent).exists();
    assertThat(conflict).exists();
    assertThat(store.index.kept.summarize()).isEqualTo(new KeptTable.Summary(1, 1, 1));

    Files.delete(conflict);
    keptFiles.forgetMissing(/* trashToo= */ false);
    assertThat(store.index.kept.summarize().conflicts()).isZero();
  }

  @Test
  void aRenamedFileDoesNotExpireWhileItsNewPathIsRefused() throws IOException {
    KeptFiles keptFiles = new KeptFiles(store);
    Path moved = keep(keptFiles, 1, Reason.MOVED, 9);
    Path deleted = keep(keptFiles, 2, Reason.DELETED, 9);
    Version renamed = Version.after(null, Origin.WRITTEN, CONTENT, store.index.nextDot());
    Offer offer = new Offer("b", 1, "new", renamed, 0, 2);
    store.index.pending.put(offer, /* big= */ false, 0, "its owner does not exist");

    keptFiles.expireTrash();
    assertThat(moved).exists();
    assertThat(deleted).doesNotExist();

    store.index.pending.remove(offer);
    keptFiles.expireTrash();
    assertThat(moved.getParent()).doesNotExist();
  }

  private Path keep(KeptFiles keptFiles, long id, Reason reason, int daysAgo) throws IOException {
    long time = System.currentTimeMillis() - TimeUnit.DAYS.toMillis(daysAgo);
    Files.writeString(root.resolve("file"), "x");
    try (Tree tree = store.openTree()) {
      keptFiles.keep(tree, tree.directory(""), "file", new Kept(id, "file", reason, time, CONTENT));
      keptFiles.writeCatalogues(tree);
    }
    return root.resolve(".ssyncd/" + KeptFiles.directory(reason, time) + "/" + KeptFiles.name(id));
  }

  @Test
  void aTombstoneExpiresOnlyWhenItIsOldAndEveryPeerHasReadIt() {
    DirectoryIndex index = store.index;
    index.entries.put(
        "gone", null, Version.after(null, Origin.DELETED, CONTENT, index.nextDot()), 0);
    index.entries.put(
        "live", null, Version.after(null, Origin.WRITTEN, CONTENT, index.nextDot()), 2);
    List<String> peers = List.of("b", "c");
    long all = index.get(Variable.SEQUENCE);

    index.acknowledge("b", all);
    assertThat(index.entries.expireTombstones(Long.MAX_VALUE, index.acknowledgedByAll(peers), 10))
        .isZero();
    index.acknowledge("c", all);
    assertThat(index.entries.expireTombstones(0, index.acknowledgedByAll(peers), 10)).isZero();
    assertThat(index.entries.expireTombstones(Long.MAX_VALUE, index.acknowledgedByAll(peers), 10))
        .isOne();
    assertThat(index.entries.get("gone")).isNull();
    assertThat(index.entries.get("live")).isNotNull();
  }
}
