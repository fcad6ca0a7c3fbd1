package io.ssyncd.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.daemon.settings.internal.SettingsFile;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.ClientDataRedactor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("commands")
@Tag("short")
class ConfigurationMonitorTest {
  private static final String CONFIG =
      """
      ssyncd {
        node = lb1, data-dir = "DIR/data"
        cluster.members { lb1.address = "127.0.0.1:7777", lb2.address = "127.0.0.1:7778" }
        cluster.tls { certificate = "DIR/lb1.crt", key = "DIR/lb1.key", ca = "DIR/ca.crt" }
        include required("site.conf")
        %s
      }
      """;

  @TempDir Path dir;
  private Path file;
  private ConfigurationMonitor monitor;

  @BeforeEach
  void start() throws Exception {
    SharedCertificates.copy("lb1", dir);
    Files.writeString(dir.resolve("site.conf"), "hooks.timeout = 5 s\n");
    file = dir.resolve("ssyncd.conf");
    write("");
    monitor = new ConfigurationMonitor(file, SettingsFile.read(file));
    assertThat(afterGracePeriod()).isEmpty();
  }

  @AfterEach
  void close() {
    monitor.close();
  }

  private void write(String line) throws IOException {
    Files.writeString(file, CONFIG.formatted(line).replace("DIR", dir.toString()));
  }

  private List<Warning> afterPolls(int polls) {
    for (int i = 0; i < polls; i++) {
      monitor.poll();
    }
    return monitor.warnings();
  }

  private List<Warning> afterGracePeriod() {
    return afterPolls(ConfigurationMonitor.FAILURES_TO_WARN);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "promotion.gate = stirct | stirct | config ssyncd.conf:6 promotion.gate",
        "hunter2 = 1 | hunter2 | config ssyncd.conf:6",
        "hooks { | closing | config ssyncd.conf:8",
        "cluster.tls.enabled = false, node = lb2 | belongs to lb1 | config ssyncd.conf node",
        "cluster { tls.enabled = false, name = new } | belongs to | config ssyncd.conf"
            + " cluster.name",
        "data-dir = \"DIR/ca.crt/data\" | writable | config ssyncd.conf data-dir",
        "control.socket = \"DIR/ca.crt/s\" | created | config ssyncd.conf control.socket",
        "cluster.listen = \"192.0.2.99:7777\" | this host | config ssyncd.conf cluster.listen"
      })
  void reportsEditThatWasNeverReloadedUntilItIsFixed(String line, String error, String subject)
      throws IOException {
    write(line);

    assertThat(afterGracePeriod()).hasSize(1);
    Warning warning = monitor.warnings().get(0);
    assertThat(warning.code()).isEqualTo("restart-would-fail");
    assertThat(warning.text()).contains(error);
    assertThat(warning.fields()).containsEntry("subject", subject);
    assertThat(ClientDataRedactor.publicText(warning)).doesNotContain(error);

    write("");
    assertThat(afterPolls(1)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"ssyncd.conf", "site.conf", "lb1.crt", "lb1.key", "ca.crt"})
  void reportsDeletedDamagedOrUnreadableFile(String name) throws IOException {
    Path damaged = dir.resolve(name);
    byte[] content = Files.readAllBytes(damaged);

    Files.writeString(damaged, "{");
    assertThat(afterGracePeriod()).as("damaged").hasSize(1);
    Files.write(damaged, content);
    assertThat(afterPolls(1)).isEmpty();

    Files.delete(damaged);
    assertThat(afterGracePeriod()).as("deleted").hasSize(1);
    Files.createDirectory(damaged);
    assertThat(afterGracePeriod()).as("unreadable, even for root").hasSize(1);
  }

  @Test
  void reportsDeletedSharedKey() throws IOException {
    Path key = Files.writeString(dir.resolve("shared.key"), "k".repeat(64));
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-------"));
    write("cluster { tls.enabled = false, key-file = \"DIR/shared.key\" }");
    assertThat(afterGracePeriod()).isEmpty();

    Files.delete(key);
    assertThat(afterGracePeriod()).hasSize(1);
  }

  @Test
  void ignoresFileThatAnEditorIsSaving() throws IOException {
    for (int save = 0; save < 5; save++) {
      Files.delete(file);
      assertThat(afterPolls(1)).isEmpty();
      Files.writeString(file, "ssyncd {");
      assertThat(afterPolls(1)).isEmpty();
      write("");
      assertThat(afterPolls(1)).isEmpty();
    }
  }

  @Test
  void acceptsValidChangesWithoutApplyingThem() throws IOException {
    write("data-dir = \"DIR/new/data\", cluster.listen = \"0.0.0.0:7777\"");

    assertThat(afterPolls(ConfigurationMonitor.POLLS_PER_VALIDATION + 1)).isEmpty();
    assertThat(dir.resolve("new")).doesNotExist();
  }

  @Test
  void validatesUnchangedFilesOnlyOnceAMinute() throws IOException {
    write("data-dir = \"DIR/new\"");
    assertThat(afterPolls(1)).isEmpty();
    Files.createFile(dir.resolve("new"));

    assertThat(afterPolls(ConfigurationMonitor.POLLS_PER_VALIDATION - 1)).isEmpty();
    assertThat(afterGracePeriod()).hasSize(1);
  }

  @Test
  void rejectedReloadWarnsAtOnce() throws IOException {
    write("promotion.gate = stirct");
    monitor.onReload();
    assertThat(monitor.warnings()).hasSize(1);
    assertThat(afterPolls(1)).hasSize(1);

    write("promotion.deadline = 3 s");
    monitor.onReload();
    assertThat(monitor.warnings()).isEmpty();
  }
}
