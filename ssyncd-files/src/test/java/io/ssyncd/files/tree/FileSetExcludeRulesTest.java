package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FileSetExcludeRulesTest {
  private final FileSetExcludeRules excludes =
      new FileSetExcludeRules(
          List.of("*.sock", "cache/", "/top", "certs/old?.pem", "a[1].cfg", "x\\E*"));

  @ParameterizedTest
  @ValueSource(
      strings = {
        ".haproxy.cfg.swp",
        ".haproxy.cfg.swx",
        "haproxy.cfg~",
        "#haproxy.cfg#",
        ".#haproxy.cfg",
        "certs/.~tmp~",
        "a.cfg.dpkg-new",
        "a.cfg.dpkg-tmp",
        "a.sock",
        "deep/down/b.sock",
        "cache",
        "deep/cache",
        "top",
        "certs/old1.pem",
        "a[1].cfg",
        "x\\Ey"
      })
  void excludesTemporaryFilesAndConfiguredPatterns(String path) {
    assertThat(excludes.isExcluded(path)).isTrue();
  }

  /**
   * A file that is wrongly excluded by name is silently not replicated, and operators may notice
   * only much later.
   */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "haproxy.cfg",
        ".htaccess",
        ".htaccess.backup",
        ".env.local1",
        "sedan2024",
        "4913",
        "49130",
        "a.cfg.dpkg-old",
        "a.cfg.dpkg-dist",
        "deep/top",
        "certs/older.pem",
        "certs/x/old1.pem",
        "a1.cfg",
        "sock",
        "a.swp",
        "~"
      })
  void doesNotExcludeNamesThatOnlyResembleExcludedOnes(String path) {
    assertThat(excludes.isExcluded(path)).isFalse();
  }
}
