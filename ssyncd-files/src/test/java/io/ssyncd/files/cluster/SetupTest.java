package io.ssyncd.files.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.FileSet;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SetupTest {
  private static Setup of(String path, List<String> reload, int keep) {
    List<String> none = List.of();
    return Setup.of(
        new FileSet("web", Path.of(path), none, none, reload, true, none, Duration.ZERO, keep));
  }

  @Test
  void theKeysThatDifferAreNamed() {
    Setup own = of("/srv/web", List.of(), 10);
    assertThat(own.differences(of("/srv/web", List.of(), 10))).isEmpty();
    assertThat(own.differences(of("/srv/www", List.of("true"), 3)))
        .containsExactly("path", "reload", "keep");
  }

  /** 1.0.0 publishes nothing while its value for exclude differs from another member's. */
  @Test
  void onlyChangesTheValueThatOlderReleasesCompareForExclude() {
    List<String> none = List.of();
    List<String> exclude = List.of("*.state");
    Path path = Path.of("/srv/web");
    FileSet whole = new FileSet("web", path, none, none, none, true, exclude, Duration.ZERO, 10);
    FileSet part =
        new FileSet("web", path, none, none, none, true, exclude, Duration.ZERO, 10, List.of("a"));

    assertThat(Setup.of(whole).values()).hasSize(8).element(5).isEqualTo("[*.state]".hashCode());
    assertThat(Setup.of(part).differences(Setup.of(whole))).containsExactly("exclude or only");
  }

  @Test
  void onlyIsComparedRegardlessOfOrderAndRepetition() {
    Setup own = selecting(List.of("a", "b"), List.of("x", "y"));

    assertThat(own.differences(selecting(List.of("b", "a", "b"), List.of("y", "x")))).isEmpty();
    assertThat(own.differences(selecting(List.of("a"), List.of("x", "y"))))
        .containsExactly("exclude or only");
  }

  private static Setup selecting(List<String> only, List<String> exclude) {
    List<String> none = List.of();
    Path path = Path.of("/srv/web");
    return Setup.of(
        new FileSet("web", path, none, none, none, true, exclude, Duration.ZERO, 10, only));
  }

  @Test
  void oneDirectoryIsKnownByWhateverName(@TempDir Path dir) throws Exception {
    Setup setup = of("/srv/web", List.of(), 10);
    Path one = Files.createDirectory(dir.resolve("one"));
    Path link = Files.createSymbolicLink(dir.resolve("link"), one);
    Setup missing = setup.at(dir.resolve("missing"));
    assertThat(setup.at(one).sharesDirectoryWith(setup.at(link))).isTrue();
    assertThat(setup.at(one).sharesDirectoryWith(setup.at(dir))).isFalse();
    assertThat(missing.sharesDirectoryWith(missing)).isFalse();
  }
}
