package io.ssyncd.files.tree;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.OverwrittenLocalEdit;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** A simulated host with one file set, {@code etc}, stored in a temporary directory. */
final class TestHost implements AutoCloseable {
  final Path etc;
  final DiskBlobStore blobs;
  final List<String> check = new ArrayList<>();
  final List<String> reload = new ArrayList<>();
  final List<String> only = new ArrayList<>();
  Duration settle = Duration.ofMillis(50);
  private DiskFileSetTree tree;

  TestHost(Path dir) throws IOException {
    this.etc = Files.createDirectories(dir.resolve("etc"));
    this.blobs = new DiskBlobStore(dir.resolve("data/blobs"), 0);
  }

  FileSet set() {
    return new FileSet(
        "etc", etc, List.of(), check, reload, true, List.of("*.sock", "local"), settle, 3, only);
  }

  DiskFileSetTree tree() {
    if (tree == null) {
      tree = new DiskFileSetTree(set(), blobs);
    }
    return tree;
  }

  /**
   * Reopens the file set as after a daemon restart, with the current settings and the given disk
   * write observer.
   */
  DiskFileSetTree open(BeforeDiskWriteHook steps) {
    close();
    tree = new DiskFileSetTree(set(), blobs, steps, System::nanoTime);
    return tree;
  }

  TestHost write(String path, String text) throws IOException {
    Path file = etc.resolve(path);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
    return this;
  }

  TestHost link(String path, String target) throws IOException {
    Files.createSymbolicLink(etc.resolve(path), Path.of(target));
    return this;
  }

  String read(String path) throws IOException {
    return Files.readString(etc.resolve(path));
  }

  /** Returns the sorted names in the file set's directory, except .ssyncd. */
  List<String> names() {
    return Arrays.stream(etc.toFile().list())
        .filter(name -> !name.equals(".ssyncd"))
        .sorted()
        .toList();
  }

  Manifest collect() throws Exception {
    return tree().prepareFilesForPublishing(Manifest.EMPTY, false);
  }

  void fetch(Manifest next, TestHost from) throws IOException {
    for (Hash hash : blobs.findMissing(next.contentHashes())) {
      byte[] all = from.blobs.read(hash, 0, Integer.MAX_VALUE);
      blobs.put(hash, new ByteArrayInputStream(all));
    }
  }

  /**
   * Fetches, stages and applies a version. Returns whether any local edits were saved as conflict
   * copies.
   */
  boolean applyVersion(long version, Manifest next, TestHost from) throws Exception {
    fetch(next, from);
    tree().stageAndCheckVersion(version, next, written -> {});
    return installMergingEdits(tree(), version, next);
  }

  /**
   * Returns the content of the conflict copy that was saved for the path when the given version was
   * applied.
   */
  String readConflictCopy(long version, String path) throws IOException {
    return Files.readString(etc.resolve(".ssyncd/aside").resolve(version + "/" + path));
  }

  @Override
  public void close() {
    if (tree != null) {
      tree.close();
    }
  }

  /**
   * Installs a staged version in the directory that the service uses, and keeps the local edits
   * that do not conflict with it.
   *
   * @return whether an overwritten local edit was backed up
   */
  static boolean installMergingEdits(DiskFileSetTree tree, long version, Manifest next)
      throws IOException {
    return tree.installVersion(
        version,
        next,
        OverwrittenLocalEdit.OverwriteCause.CONFLICT,
        /* backUpReplacedVersion= */ false);
  }
}
