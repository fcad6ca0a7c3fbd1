package io.ssyncd.files.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.FileSet;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileSetSettingsDigestTest {
  private static FileSetSettingsDigest digestOf(String path, List<String> reload, int keep) {
    List<String> none = List.of();
    return FileSetSettingsDigest.of(
        new FileSet(
            "web", Path.of(path), none, none, reload, true, none, Duration.ZERO, keep, List.of()));
  }

  @Test
  void listsSettingsThatDiffer() {
    FileSetSettingsDigest own = digestOf("/srv/web", List.of(), 10);
    assertThat(own.namesOfDifferingSettings(digestOf("/srv/web", List.of(), 10))).isEmpty();
    assertThat(own.namesOfDifferingSettings(digestOf("/srv/www", List.of("true"), 3)))
        .containsExactly("path", "reload", "keep");
  }

  @Test
  void settingsHashChangesWhenIncludePatternsAreSet() {
    List<String> none = List.of();
    List<String> exclude = List.of("*.state");
    Path path = Path.of("/srv/web");
    FileSet unrestricted =
        new FileSet("web", path, none, none, none, true, exclude, Duration.ZERO, 10, List.of());
    FileSet part =
        new FileSet("web", path, none, none, none, true, exclude, Duration.ZERO, 10, List.of("a"));

    assertThat(FileSetSettingsDigest.of(unrestricted).settingHashes())
        .hasSize(8)
        .element(5)
        .isEqualTo("[*.state]".hashCode());
    assertThat(
            FileSetSettingsDigest.of(part)
                .namesOfDifferingSettings(FileSetSettingsDigest.of(unrestricted)))
        .containsExactly("exclude or only");
  }

  @Test
  void ignoresOrderAndDuplicatesInFilePatterns() {
    FileSetSettingsDigest own = digestOfSelection(List.of("a", "b"), List.of("x", "y"));

    assertThat(
            own.namesOfDifferingSettings(
                digestOfSelection(List.of("b", "a", "b"), List.of("y", "x"))))
        .isEmpty();
    assertThat(own.namesOfDifferingSettings(digestOfSelection(List.of("a"), List.of("x", "y"))))
        .containsExactly("exclude or only");
  }

  private static FileSetSettingsDigest digestOfSelection(List<String> only, List<String> exclude) {
    List<String> none = List.of();
    Path path = Path.of("/srv/web");
    return FileSetSettingsDigest.of(
        new FileSet("web", path, none, none, none, true, exclude, Duration.ZERO, 10, only));
  }

  @Test
  void detectsThatMembersShareOneDirectoryThroughSymlink(@TempDir Path dir) throws Exception {
    FileSetSettingsDigest setup = digestOf("/srv/web", List.of(), 10);
    Path one = Files.createDirectory(dir.resolve("one"));
    Path link = Files.createSymbolicLink(dir.resolve("link"), one);
    FileSetSettingsDigest missing = setup.withDirectoryIdentity(dir.resolve("missing"));
    assertThat(
            setup
                .withDirectoryIdentity(one)
                .usesSamePhysicalDirectoryAs(setup.withDirectoryIdentity(link)))
        .isTrue();
    assertThat(
            setup
                .withDirectoryIdentity(one)
                .usesSamePhysicalDirectoryAs(setup.withDirectoryIdentity(dir)))
        .isFalse();
    assertThat(missing.usesSamePhysicalDirectoryAs(missing)).isFalse();
  }
}
