package io.ssyncd.system.directories;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Judges the few files that the users of all members edit in the same round. Whether two edits
 * conflict depends on timing, so each user reports which upload its edit has destroyed.
 * Thread-safe.
 */
final class ContestedFiles {
  static final String DIRECTORY = "contested";
  static final String SUBDIRECTORY = DIRECTORY + "/sub";
  static final List<String> PATHS =
      List.of(DIRECTORY + "/a", DIRECTORY + "/b", SUBDIRECTORY + "/c", SUBDIRECTORY + "/d");

  private final Map<Long, String> pathOfUpload = new HashMap<>();

  /** The uploads of this round, and those that it began with, that no user has destroyed. */
  private final Set<Long> lastWrites = new HashSet<>();

  private final Map<String, Set<String>> editorsOfPath = new HashMap<>();
  private final Map<Path, String> editorOfRemoved = new HashMap<>();
  private final Set<Path> earlierCopies = new HashSet<>();

  synchronized void wrote(String member, String path, long upload) {
    pathOfUpload.put(upload, path);
    lastWrites.add(upload);
    editorsOfPath.computeIfAbsent(path, unused -> new HashSet<>()).add(member);
  }

  synchronized void destroyed(String member, long upload) {
    assertThat(pathOfUpload).as("the uploads that %s can find", member).containsKey(upload);
    lastWrites.remove(upload);
    editorsOfPath.computeIfAbsent(pathOfUpload.get(upload), unused -> new HashSet<>()).add(member);
  }

  /** Records that a user has deleted entries by moving them into a directory outside the tree. */
  synchronized void movedOut(String member, Path directory) {
    editorOfRemoved.put(directory, member);
  }

  /** Accepts conflict copies that no concurrent edit has caused. */
  synchronized void accept(List<Path> copies) {
    earlierCopies.addAll(copies);
  }

  /**
   * Checks equal trees, and starts the next round if they are correct.
   *
   * @return the number of new conflict copies
   */
  synchronized int checkAndReset(SharedTrees trees) throws IOException {
    Path root = trees.root("lb1");
    // These are read late, because a daemon may finish an installation in a directory that has
    // moved.
    for (Map.Entry<Path, String> removed : editorOfRemoved.entrySet()) {
      for (Path file : UploadFiles.listFiles(removed.getKey())) {
        destroyed(removed.getValue(), UploadFiles.idOf(file));
      }
    }
    Set<Long> inTree = new HashSet<>();
    for (Path file : UploadFiles.listFiles(root.resolve(DIRECTORY))) {
      long upload = UploadFiles.idOf(file);
      assertThat(root.relativize(file)).hasToString(pathOfUpload.get(upload));
      assertThat(lastWrites.contains(upload) || hadSeveralEditors(upload))
          .as("upload %d has returned to %s without a concurrent edit", upload, file)
          .isTrue();
      inTree.add(upload);
    }
    Set<Long> surviving = new HashSet<>(inTree);
    Set<Path> copies = new HashSet<>();
    SharedTrees.MEMBERS.forEach(member -> copies.addAll(trees.conflictCopies(member)));
    copies.removeAll(earlierCopies);
    for (Path copy : copies) {
      long upload = UploadFiles.idOf(copy);
      assertThat(hadSeveralEditors(upload))
          .as("upload %d had no conflict, but has the conflict copy %s", upload, copy)
          .isTrue();
      surviving.add(upload);
    }
    assertThat(lastWrites).as("the last writes, in the tree or aside").isSubsetOf(surviving);

    lastWrites.clear();
    lastWrites.addAll(inTree);
    editorsOfPath.clear();
    editorOfRemoved.clear();
    earlierCopies.addAll(copies);
    return copies.size();
  }

  private boolean hadSeveralEditors(long upload) {
    return editorsOfPath.getOrDefault(pathOfUpload.get(upload), Set.of()).size() > 1;
  }
}
