package io.ssyncd.log.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.ssyncd.log.tls.internal.Credentials;
import io.ssyncd.log.tls.internal.MemberName;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("security")
class AuthorityTest {
  @TempDir Path dir;

  @Test
  void reopenedCaIssuesCertificatesWithoutOverwritingFiles() throws Exception {
    Path home = dir.resolve("tls");
    Authority.create(home, "prod_x").issue("lb1", 30, home);
    Authority again = Authority.open(home);
    assertThat(again.cluster()).isEqualTo("prod_x");
    again.issue("lb-4.example", 30, dir.resolve("later"));

    for (Path key : new Path[] {home.resolve("ca.key"), home.resolve("lb1.key")}) {
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(key)))
          .isEqualTo("rw-------");
    }
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(home)))
        .isEqualTo("rwx------");
    TlsFiles later =
        new TlsFiles(
            dir.resolve("later/lb-4.example.crt"),
            dir.resolve("later/lb-4.example.key"),
            home.resolve("ca.crt"));
    assertThat(Credentials.load(later, new MemberName("prod_x", "lb-4.example")).chain())
        .hasSize(1);

    byte[] before = Files.readAllBytes(home.resolve("ca.key"));
    assertThatIOException()
        .isThrownBy(() -> Authority.create(home, "prod_x"))
        .withMessageContaining(home.resolve("ca.crt") + " already exists");
    assertThatIOException()
        .isThrownBy(() -> again.issue("lb1", 30, home))
        .withMessageContaining(home.resolve("lb1.crt") + " already exists");
    assertThat(home.resolve("ca.key")).hasBinaryContent(before);
    assertThatIOException()
        .isThrownBy(() -> again.issue("lb2", 4000, home))
        .withMessageContainingAll("4000 days", "1 to 36");
    assertThat(home.resolve("lb2.key")).doesNotExist();
  }

  @Test
  void openReportsMissingCaCertificate() {
    assertThatIOException()
        .isThrownBy(() -> Authority.open(dir))
        .withMessageContaining(dir.resolve("ca.crt") + " does not exist");
  }
}
