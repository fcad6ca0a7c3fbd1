package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.Manifest;
import io.ssyncd.testkit.ExternalCommand;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests file sets whose {@code only} setting restricts replication to selected names in a
 * directory.
 */
class FileSetOnlySettingTest {
  private static final List<String> ONLY = List.of("a.cfg", "*.map", "certs/");

  @TempDir Path dir;
  private TestHost one;
  private TestHost two;

  @BeforeEach
  void setUp() throws Exception {
    one = new TestHost(dir.resolve("one"));
    two = new TestHost(dir.resolve("two"));
    two.only.addAll(ONLY);
  }

  @AfterEach
  void tearDown() {
    one.close();
    two.close();
  }

  @Test
  void scanReadsOnlyFilesMatchingIncludePatterns() throws Exception {
    two.write("a.cfg", "1").write("x.map", "1").write("certs/deep/k", "1").write("certs/local", "");
    two.write("b.cfg", "1").write("other/a.cfg", "1").link("out", "/etc/passwd");
    try (RandomAccessFile large =
        new RandomAccessFile(two.etc.resolve("other/large").toFile(), "rw")) {
      large.setLength(FileSetContentValidator.MAX_TOTAL_BYTES + 1);

      assertThat(two.collect().byPath())
          .containsOnlyKeys("a.cfg", "x.map", "certs", "certs/deep", "certs/deep/k");
      assertThat(two.tree().pathsOmittedFromLastPublish()).isEmpty();
    }
  }

  /**
   * A version contains unselected paths if it predates the {@code only} setting or was published by
   * release 1.0.0.
   */
  @Test
  void installLeavesFilesOutsideIncludePatternsUnchanged() throws Exception {
    two.write("b.cfg", "mine").write("c.cfg", "same").write("other/x", "mine");
    one.write("a.cfg", "1").write("b.cfg", "theirs").write("c.cfg", "same").write("other", "file");
    Manifest unrestricted = one.write("new", "theirs").collect();

    two.applyVersion(7, unrestricted, one);
    Manifest selected = two.tree().prepareFilesForPublishing(unrestricted, false);
    two.applyVersion(8, selected, two);

    assertThat(selected.byPath()).containsOnlyKeys("a.cfg");
    assertThat(two.names()).containsExactly("a.cfg", "b.cfg", "c.cfg", "other");
    assertThat(two.read("b.cfg")).isEqualTo("mine");
    assertThat(two.read("other/x")).isEqualTo("mine");
    assertThat(two.tree().conflictDirectories()).isEmpty();
  }

  @Test
  void checkCommandSeesFilesOutsideIncludePatterns() throws Exception {
    assumeTrue(
        ExternalCommand.run(List.of("unshare", "--mount", "true")).exitCode() == 0, "root mounts");
    two.check.addAll(
        List.of("/bin/sh", "-c", "cmp \"$0/a.cfg\" \"$0/other/x\"", two.etc.toString()));
    two.write("other/x", "good");

    two.applyVersion(7, one.write("a.cfg", "good").collect(), one);
    Manifest bad = one.write("a.cfg", "poor").collect();

    assertThatThrownBy(() -> two.applyVersion(8, bad, one)).hasMessageContaining("differ");
    assertThat(two.read("a.cfg")).isEqualTo("good");
    assertThat(two.read("other/x")).isEqualTo("good");
  }
}
