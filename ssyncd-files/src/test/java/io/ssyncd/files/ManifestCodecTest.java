package io.ssyncd.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ManifestCodecTest {
  private static TreeEntry file(String path, long modifiedMs) {
    Hash hash = Hash.of(new byte[] {1});
    return new TreeEntry(path, Type.FILE, 0640, "root", "haproxy", modifiedMs, 1, hash, null);
  }

  private static final Manifest TREE =
      new Manifest(
          List.of(
              file("a.cfg", 1_700_000_000_000L),
              new TreeEntry("certs", Type.DIRECTORY, 0750, "root", "root", 0, 0, null, null),
              file("certs/grün.pem", 5),
              new TreeEntry("now", Type.LINK, 0777, "root", "root", 0, 0, null, "a.cfg")));

  @Test
  void roundTripsManifest() throws IOException {
    assertThat(ManifestCodec.decode(ManifestCodec.encode(TREE))).isEqualTo(TREE);
    assertThat(ManifestCodec.decode(ManifestCodec.encode(Manifest.EMPTY)))
        .isEqualTo(Manifest.EMPTY);
  }

  @Test
  void digestIgnoresModificationTimes() {
    Manifest touched = new Manifest(List.of(file("a.cfg", 7)));
    assertThat(ManifestCodec.digestIgnoringTimes(touched))
        .isEqualTo(ManifestCodec.digestIgnoringTimes(new Manifest(List.of(file("a.cfg", 8)))))
        .isNotEqualTo(ManifestCodec.digestIgnoringTimes(new Manifest(List.of(file("b.cfg", 7)))));
    assertThat(ManifestCodec.encode(touched))
        .isNotEqualTo(ManifestCodec.encode(new Manifest(List.of(file("a.cfg", 8)))));
  }

  /**
   * Java's UTF-16 string order sorts characters above U+FFFF before U+E000, unlike UTF-8 byte
   * order.
   */
  @Test
  void sortsPathsByUtf8Bytes() throws IOException {
    List<String> paths = List.of("a", "a.cfg", "ä", "\uFB01", "😀", "😁");
    Manifest tree = Manifest.of(Set.copyOf(paths).stream().map(path -> file(path, 0)).toList());
    assertThat(tree.byPath().keySet()).containsExactlyElementsOf(paths);
    assertThat(paths).map(Bytes::utf8).isSorted();
    assertThat(ManifestCodec.decode(ManifestCodec.encode(tree))).isEqualTo(tree);
  }

  @Test
  void rejectsTruncatedOrOverlongManifest() {
    byte[] good = ManifestCodec.encode(TREE);
    for (int length = 0; length < good.length; length++) {
      byte[] cut = Arrays.copyOf(good, length);
      assertThatIOException().isThrownBy(() -> ManifestCodec.decode(cut));
    }
    byte[] longer = Arrays.copyOf(good, good.length + 1);
    assertThatIOException().isThrownBy(() -> ManifestCodec.decode(longer));
  }

  @Test
  void rejectsUnsafePaths() {
    for (String path : List.of("../x", "/etc/x", "a//b", "", ".ssyncd/x", "a/..")) {
      byte[] bytes = ManifestCodec.encode(new Manifest(List.of(file(path, 0))));
      assertThatIOException().as(path).isThrownBy(() -> ManifestCodec.decode(bytes));
    }
  }
}
