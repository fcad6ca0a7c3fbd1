package io.ssyncd.daemon.files;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.FileSet;
import io.ssyncd.node.Warning;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SystemdSandboxCheckTest {
  /**
   * The capability bounding sets (CapBnd) of ssyncd.service, without and with the systemd drop-in
   * for file sets.
   */
  private static final long STRICT = 0x3403L;

  private static final long WITH_SETS = 0x1020340bL;

  private static final Path ETC = Path.of("/etc/web");

  private static final FileSet CHECKED = set(ETC, List.of("/usr/sbin/haproxy", "-c"));

  private static FileSet set(Path path, List<String> check) {
    return new FileSet(
        "web",
        path,
        List.of(),
        check,
        List.of(),
        true,
        List.of(),
        Duration.ofSeconds(1),
        10,
        List.of());
  }

  @Test
  void warnsAboutReadOnlyPathAndMissingCapabilities() {
    SystemdSandboxCheck unit = new SystemdSandboxCheck(STRICT, path -> path.startsWith("/etc"));
    assertThat(unit.checkForMissingPrivileges(CHECKED).orElseThrow())
        .returns("files-sandbox", Warning::code)
        .extracting(Warning::text)
        .asString()
        .contains("file set web", "/etc/web is read-only", "CAP_SYS_ADMIN");
    assertThat(unit.checkForMissingPrivileges(set(ETC, List.of())).orElseThrow().text())
        .doesNotContain("CAP_");
  }

  @Test
  void noWarningWhenSystemdSandboxPermitsTheFileSet() {
    assertThat(new SystemdSandboxCheck(WITH_SETS, path -> false).checkForMissingPrivileges(CHECKED))
        .isEmpty();
    assertThat(
            new SystemdSandboxCheck(STRICT, path -> false)
                .checkForMissingPrivileges(set(ETC, List.of())))
        .isEmpty();
  }

  /** A missing directory is reported by a different check. */
  @Test
  void noWarningForWritableOrMissingDirectory(@TempDir Path dir) {
    for (Path path : List.of(dir, dir.resolve("missing"))) {
      assertThat(
              SystemdSandboxCheck.forCurrentProcess()
                  .checkForMissingPrivileges(set(path, List.of())))
          .isEmpty();
    }
  }
}
