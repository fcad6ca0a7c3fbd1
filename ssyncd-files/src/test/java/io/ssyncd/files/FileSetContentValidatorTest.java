package io.ssyncd.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.files.FileSetRefusedException.RefusalReason;
import io.ssyncd.files.TreeEntry.Type;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the validation of file set manifests received from other members. */
class FileSetContentValidatorTest {
  private static final Hash HASH = Hash.of(new byte[0]);

  private static TreeEntry file(String path) {
    return entry(path, Type.FILE, 0640, 5, HASH, null);
  }

  private static TreeEntry directory(String path) {
    return entry(path, Type.DIRECTORY, 0755, 0, null, null);
  }

  private static TreeEntry link(String path, String target) {
    return entry(path, Type.LINK, 0777, 0, null, target);
  }

  private static TreeEntry entry(
      String path, Type type, int mode, long size, @Nullable Hash hash, @Nullable String target) {
    return new TreeEntry(path, type, mode, "root", "haproxy", 1_000, size, hash, target);
  }

  private static void assertRefused(RefusalReason reason, TreeEntry... entries) {
    assertThatThrownBy(() -> FileSetContentValidator.validateEntries(List.of(entries)))
        .isInstanceOfSatisfying(
            FileSetRefusedException.class, e -> assertThat(e.reason()).isEqualTo(reason));
    // The decoder must also reject these entries, in case a member sends them without validation.
    byte[] bytes = ManifestCodec.encode(new Manifest(List.of(entries)));
    assertThatThrownBy(() -> ManifestCodec.decode(bytes)).isInstanceOf(IOException.class);
  }

  private static Manifest validManifest() {
    return Manifest.of(
        List.of(
            file("certs/a.pem"),
            link("certs/current", "a.pem"),
            directory("certs"),
            file("certs.list"),
            file("zürich \uD83D\uDE00.cfg"),
            file("\uFF5E.cfg")));
  }

  @Test
  void roundTripsManifestSortedByUtf8Bytes() throws Exception {
    Manifest manifest = validManifest();
    assertThat(manifest.entries())
        .extracting(TreeEntry::path)
        .containsExactly(
            "certs",
            "certs.list",
            "certs/a.pem",
            "certs/current",
            "zürich \uD83D\uDE00.cfg",
            "\uFF5E.cfg");
    assertThat(ManifestCodec.decode(ManifestCodec.encode(manifest))).isEqualTo(manifest);
    assertThat(ManifestCodec.decode(ManifestCodec.encode(Manifest.EMPTY)))
        .isEqualTo(Manifest.EMPTY);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/etc/passwd",
        "..",
        "../a",
        "a/../b",
        "a//b",
        "a/",
        ".",
        "./a",
        ".ssyncd",
        "a/.ssyncd/b",
        "",
        "a\nb",
        "a\0b"
      })
  void rejectsInvalidPath(String path) {
    assertRefused(RefusalReason.UNSAFE, directory("a"), file(path));
    assertRefused(RefusalReason.UNSAFE, file(path));
  }

  @Test
  void rejectsManifestWithUnsafeUnsortedOrInconsistentEntries() {
    assertRefused(RefusalReason.UNSAFE, entry("a", Type.FILE, 04755, 5, HASH, null));
    assertRefused(RefusalReason.UNSAFE, entry("a", Type.FILE, 02755, 5, HASH, null));
    assertRefused(RefusalReason.UNSAFE, entry("a", Type.FILE, 0640, -1, HASH, null));
    assertRefused(RefusalReason.UNSAFE, link("a", ""));
    assertRefused(RefusalReason.UNSAFE, file("b"), file("a"));
    assertRefused(RefusalReason.UNSAFE, file("a"), file("a"));
    assertRefused(RefusalReason.UNSAFE, file("a"), file("a/b"));
    assertRefused(RefusalReason.UNSAFE, link("a", "b"), file("a/b"));
    assertRefused(RefusalReason.UNSAFE, file("no/directory"));
  }

  @Test
  void rejectsTreesBeyondFileSetLimits() {
    assertRefused(
        RefusalReason.BOUND,
        entry("a", Type.FILE, 0640, FileSetContentValidator.MAX_FILE_BYTES + 1, HASH, null));
    assertRefused(
        RefusalReason.BOUND, file("a".repeat(FileSetContentValidator.MAX_PATH_BYTES + 1)));
    assertRefused(RefusalReason.BOUND, files(FileSetContentValidator.MAX_FILES + 1, 1));
    assertRefused(RefusalReason.BOUND, files(7, FileSetContentValidator.MAX_FILE_BYTES));
    List<TreeEntry> deep = new ArrayList<>(List.of(directory("d")));
    for (int i = 0; i < FileSetContentValidator.MAX_DEPTH; i++) {
      deep.add(directory(deep.get(i).path() + "/d"));
    }
    assertRefused(RefusalReason.BOUND, deep.toArray(TreeEntry[]::new));
  }

  @Test
  void sizeLimitErrorStatesTheLimitAndLinksToTheDatasetGuide() {
    assertThatThrownBy(
            () ->
                FileSetContentValidator.validateEntries(
                    List.of(files(FileSetContentValidator.MAX_FILES + 1, 1))))
        .hasMessageContainingAll(
            "10,000 files", "a shared directory or a dataset", "stopped at 010000");
    assertThatThrownBy(
            () ->
                FileSetContentValidator.validateEntries(
                    List.of(files(7, FileSetContentValidator.MAX_FILE_BYTES))))
        .hasMessageContainingAll("100 MiB", "a shared directory or a dataset", "stopped at 000006");
    assertThatThrownBy(
            () ->
                FileSetContentValidator.checkSize(
                    "video", FileSetContentValidator.MAX_FILE_BYTES + 1))
        .hasMessageContainingAll("video", "16 MiB", "a shared directory or a dataset");
  }

  private static TreeEntry[] files(int count, long size) {
    return IntStream.range(0, count)
        .mapToObj(i -> entry(String.format("%06d", i), Type.FILE, 0640, size, HASH, null))
        .toArray(TreeEntry[]::new);
  }

  @ParameterizedTest
  @CsvSource({
    "a, b, false",
    "a, ./b//c, false",
    "x/y/a, ../../b, false",
    "x/y/a, ../../../b, true",
    "a, ../b, true",
    "a, b/../../etc, true",
    // The target "b/.." above is rejected because b may be a symlink whose parent is outside the
    // root.
    "a, b/.., true",
    "a, /etc/haproxy, false",
    "x/a, /etc/haproxy/b, false",
    "a, /etc/haproxy/../shadow, true",
    "a, /etc/haproxy2/b, true",
    "a, /etc/shadow, true"
  })
  void detectsSymlinksThatEscapeTheRoot(String link, String target, boolean out) {
    assertThat(FileSetContentValidator.linkEscapesRoot("/etc/haproxy", link, target))
        .isEqualTo(out);
  }

  /** Any input must either decode to a valid manifest or cause an IOException. */
  @Test
  @Tag("files")
  void decodingCorruptManifestYieldsValidManifestOrIoException() {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    SplittableRandom random = new SplittableRandom(seed);
    byte[] intact = ManifestCodec.encode(validManifest());
    int read = 0;
    int refused = 0;
    for (int i = 0; i < 20_000; i++) {
      int cut = random.nextInt(3) * random.nextInt(40);
      byte[] bytes = Arrays.copyOf(intact, intact.length - cut);
      for (int flips = random.nextInt(1, 4); flips > 0; flips--) {
        bytes[random.nextInt(bytes.length)] = (byte) random.nextInt(256);
      }
      try {
        FileSetContentValidator.validateEntries(ManifestCodec.decode(bytes).entries());
        read++;
      } catch (IOException e) {
        refused++;
      } catch (FileSetRefusedException | RuntimeException e) {
        throw new AssertionError("-Dssyncd.seed=" + seed, e);
      }
    }
    assertThat(read).as("-Dssyncd.seed=%d", seed).isPositive();
    assertThat(refused).as("-Dssyncd.seed=%d", seed).isPositive();
  }
}
