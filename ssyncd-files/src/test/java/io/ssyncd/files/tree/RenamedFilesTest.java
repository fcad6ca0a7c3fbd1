package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.files.Manifest;
import io.ssyncd.log.file.OwnFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the guard against mass deletions tells renamed files from deleted ones. */
class RenamedFilesTest {
  @TempDir Path dir;

  private static Manifest writeCertificates(TestHost host, String format) throws Exception {
    for (int i = 0; i < 20; i++) {
      host.write("certs/" + i + ".pem", format.replace("#", Integer.toString(i)));
    }
    return host.write("haproxy.cfg", "one").collect();
  }

  @ParameterizedTest
  @ValueSource(strings = {"certificate #", "identical", ""})
  void publishesRenamedDirectoryWithOneDeletedFile(String content) throws Exception {
    try (TestHost host = new TestHost(dir)) {
      Manifest before = writeCertificates(host, content);
      Files.move(host.etc.resolve("certs"), host.etc.resolve("tls"));
      Files.delete(host.etc.resolve("tls/0.pem"));

      assertThat(host.tree().prepareFilesForPublishing(before, false).byPath())
          .containsKey("tls/1.pem")
          .doesNotContainKeys("certs", "tls/0.pem");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"identical", ""})
  void survivingCopiesDoNotExcuseMassDeletion(String content) throws Exception {
    try (TestHost host = new TestHost(dir)) {
      Manifest before = writeCertificates(host.write("kept.pem", content), content);
      Files.move(host.etc.resolve("certs/0.pem"), host.etc.resolve("renamed.pem"));
      OwnFiles.deleteRecursively(host.etc.resolve("certs"));

      assertThatThrownBy(() -> host.tree().prepareFilesForPublishing(before, false))
          .hasMessageStartingWith("19 of 22 files are missing");
    }
  }

  @Test
  void incomingVersionDoesNotUndoUnpublishedRename() throws Exception {
    try (TestHost one = new TestHost(dir.resolve("one"));
        TestHost two = new TestHost(dir.resolve("two"))) {
      two.applyVersion(7, writeCertificates(one, "certificate #"), one);
      Files.move(two.etc.resolve("certs"), two.etc.resolve("tls"));
      Files.delete(two.etc.resolve("tls/0.pem"));

      two.applyVersion(8, one.write("haproxy.cfg", "two").collect(), one);

      assertThat(two.names()).containsExactly("haproxy.cfg", "tls");
      assertThat(two.tree().listOverwrittenLocalEdits()).isEmpty();
    }
  }
}
