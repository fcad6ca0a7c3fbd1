package io.ssyncd.daemon.files;

import static io.ssyncd.daemon.files.FakeFileSets.directory;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class EffectiveReadPermissionsTest {
  @TempDir Path dir;

  private int effectiveReadBits(String modeOfRoot, TreeEntry... tree) throws Exception {
    Path root = Files.createDirectories(dir.resolve("root"));
    Files.setPosixFilePermissions(dir, PosixFilePermissions.fromString("rwxr-xr-x"));
    Files.setPosixFilePermissions(root, PosixFilePermissions.fromString(modeOfRoot));
    return new EffectiveReadPermissions(root, new Manifest(List.of(tree)))
        .effectiveReadPermissionBits(tree[tree.length - 1]);
  }

  private TreeEntry file(String path, int mode) {
    return new FakeFileSets(dir).file(path, mode, "");
  }

  @Test
  void readAccessDependsOnEveryParentDirectory() throws Exception {
    int all = EffectiveReadPermissions.GROUP | EffectiveReadPermissions.OTHERS;
    assertThat(effectiveReadBits("rwxr-xr-x", file("f", 0644))).isEqualTo(all);
    assertThat(effectiveReadBits("rwxr-xr-x", file("f", 0640)))
        .isEqualTo(EffectiveReadPermissions.GROUP);
    assertThat(effectiveReadBits("rwxr-xr-x", file("f", 0600))).isZero();
    assertThat(effectiveReadBits("rwxr-x---", file("f", 0644)))
        .isEqualTo(EffectiveReadPermissions.GROUP);
    assertThat(effectiveReadBits("rwx------", file("f", 0644))).isZero();
    assertThat(effectiveReadBits("rwxr-xr-x", directory("d", 0711), file("d/f", 0644)))
        .isEqualTo(all);
    assertThat(effectiveReadBits("rwxr-xr-x", directory("d", 0744), file("d/f", 0644)))
        .as("who may list it and not enter it")
        .isZero();
    assertThat(
            effectiveReadBits(
                "rwxr-xr-x", directory("d", 0750), directory("d/e", 0755), file("d/e/f", 0644)))
        .isEqualTo(EffectiveReadPermissions.GROUP);
  }

  @Test
  void onlyOwnerMayReadFileIfDirectoryPermissionsAreUnknown() {
    TreeEntry file = file("f", 0644);
    EffectiveReadPermissions readers =
        new EffectiveReadPermissions(dir.resolve("none"), new Manifest(List.of(file)));
    assertThat(readers.effectiveReadPermissionBits(file)).isZero();
    assertThat(
            new EffectiveReadPermissions(dir, Manifest.EMPTY)
                .effectiveReadPermissionBits(file("d/f", 0644)))
        .isZero();
  }
}
