package io.ssyncd.files;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.TreeEntry.Type;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the three-way merge of directory trees, which are written as space-separated words. {@code
 * d/} is a directory and {@code f=1} is a file with the content "1". {@code d/:700} and {@code
 * f=1:600} also specify a mode.
 */
class ThreeWayMergeTest {
  private final LocalEditHistory history = new LocalEditHistory();

  private static Manifest tree(String words) {
    List<TreeEntry> entries = new ArrayList<>();
    for (String word : words.split(" ", -1)) {
      if (word.endsWith("/") || word.contains("/:")) {
        String[] parts = word.split("/(:|$)", -1);
        int mode = parts[1].isEmpty() ? 0755 : Integer.parseInt(parts[1], 8);
        entries.add(
            new TreeEntry(parts[0], Type.DIRECTORY, mode, "root", "root", 0, 0, null, null));
      } else if (!word.isEmpty()) {
        String[] parts = word.split("[=:]", -1);
        int mode = parts.length > 2 ? Integer.parseInt(parts[2], 8) : 0644;
        Hash hash = Hash.of(parts[1].getBytes(StandardCharsets.UTF_8));
        entries.add(new TreeEntry(parts[0], Type.FILE, mode, "root", "root", 0, 1, hash, null));
      }
    }
    return Manifest.of(entries);
  }

  private Manifest merge(String base, String local, String incoming) {
    return ThreeWayMerge.mergeTrees(
        tree(base).byPath(), tree(local).byPath(), tree(incoming).byPath(), history);
  }

  private void observe(String base, String local) {
    history.recordLocalEditsAndDeletions(tree(base).byPath(), tree(local).byPath());
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "different files,             a=1 b=1,     a=2 b=1,        a=1 b=2,        a=2 b=2",
    "new files on both sides,     '',          a=1,            b=1,            a=1 b=1",
    "local deletion,              a=1 b=1,     b=1,            a=1 b=2,        b=2",
    "same edit,                   a=1,         a=2,            a=2,            a=2",
    "conflict,                    a=1,         a=2,            a=3,            a=3",
    "edit against deletion,       a=1,         a=2,            '',             a=2",
    "deletion against edit,       a=1,         '',             a=2,            a=2",
    "local mode and new content,  a=1,         a=1:600,        a=2,            a=2:600",
    "local content and new mode,  a=1,         a=2,            a=1:600,        a=2:600",
    "two modes,                   a=1,         a=2:600,        a=1:666,        a=2:600",
    "two modes of one content,    a=1,         a=1:600,        a=1:640,        a=1:600",
    "new file made private here,  '',          a=1:600,        a=1,            a=1:600",
    "new file made private there, '',          a=1,            a=1:600,        a=1:600",
    "new file that conflicts,     '',          a=2:600,        a=1,            a=1",
    "edit of a restricted file,   a=1,         a=2:744,        a=1:640,        a=2:740",
    "new private directory,       '',          d/:700 d/a=1,   d/ d/b=1,       d/:700 d/a=1 d/b=1",
    "two modes of a directory,    d/,          d/:700 d/a=1,   d/:750,         d/:700 d/a=1",
    "mode against deletion,       a=1,         a=1:600,        '',             ''",
    "file in a deleted directory, d/ d/a=1,    d/ d/a=1 d/b=1, '',             d/ d/b=1",
    "directory deleted here,      d/ d/a=1,    '',             d/ d/a=1 d/b=1, d/ d/b=1",
    "directory became a file,     d/ d/a=1,    d/ d/a=2,       d=1,            d=1",
    "file here hides an edit,     d/ d/a=1,    d=1,            d/ d/a=2,       d/ d/a=2",
    "file here hides nothing,     d/ d/a=1,    d=1,            d/ d/a=1 b=1,   d=1 b=1",
    "directory here against edit, d=1,         d/ d/a=1,       d=2,            d=2",
  })
  void mergesLocalAndIncomingChangesPerPath(
      String name, String base, String local, String incoming, String expected) {
    assertThat(merge(base, local, incoming)).isEqualTo(tree(expected));
  }

  @Test
  void outdatedRemoteEditDoesNotOverwriteNewerLocalEdit() {
    observe("a=0", "a=1");
    observe("a=0", "a=2");
    assertThat(merge("a=0", "a=2", "a=1")).isEqualTo(tree("a=2"));
    assertThat(merge("a=0", "", "a=1")).isEqualTo(tree(""));
  }

  @Test
  void ignoresEditHistoryOlderThanMergeBase() {
    observe("a=0", "a=1");
    observe("a=0", "a=2");
    observe("a=2", "a=3");
    assertThat(merge("a=2", "a=3", "a=1")).isEqualTo(tree("a=1"));
  }

  @Test
  void forgetsOldestLocalEditWhenHistoryIsFull() {
    for (int step = 1; step <= LocalEditHistory.MAX_HISTORY_PER_PATH + 1; step++) {
      observe("a=0", "a=" + step);
    }
    assertThat(merge("a=0", "a=last", "a=1")).isEqualTo(tree("a=1"));
    assertThat(merge("a=0", "a=last", "a=2")).isEqualTo(tree("a=last"));
  }

  /** The merge must be idempotent because crash recovery merges an already merged tree again. */
  @Test
  @Tag("files")
  void mergeOfRandomTreesIsValidAndIdempotent() throws FileSetRefusedException {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    System.out.println("-Dssyncd.seed=" + seed);
    Random random = new Random(seed);
    for (int round = 0; round < 5_000; round++) {
      Map<String, TreeEntry> base = tree(randomTree(random, "")).byPath();
      Map<String, TreeEntry> incoming = tree(randomTree(random, "")).byPath();
      Manifest merged =
          ThreeWayMerge.mergeTrees(base, tree(randomTree(random, "")).byPath(), incoming, history);
      FileSetContentValidator.validateEntries(merged.entries());
      assertThat(ThreeWayMerge.mergeTrees(base, merged.byPath(), incoming, history))
          .as("seed %d, round %d", seed, round)
          .isEqualTo(merged);
    }
  }

  private static String randomMode(Random random) {
    return List.of(" ", ":600 ", ":640 ", ":604 ", ":775 ").get(random.nextInt(5));
  }

  private static String randomTree(Random random, String parent) {
    StringBuilder words = new StringBuilder();
    for (String name : List.of("a", "b")) {
      String path = parent + name;
      int kind = random.nextInt(parent.length() < 4 ? 5 : 3);
      if (kind >= 3) {
        words.append(path).append("/").append(randomMode(random));
        words.append(randomTree(random, path + "/"));
      } else if (kind > 0) {
        words.append(path).append('=').append(kind).append(randomMode(random));
      }
    }
    return words.toString();
  }
}
