package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class KeepalivedReleaseTest {
  @TempDir Path process;

  private void install(String release) throws IOException {
    Path program =
        Files.writeString(
            process.resolve("keepalived"), "\0Keepalived v" + release + " (11/03,2024)\0");
    Files.writeString(process.resolve("cmdline"), program + "\0--dont-fork\0");
  }

  private void assertRefused(Instant started, String reason) {
    assertThatThrownBy(() -> KeepalivedRelease.requireSafeToDump(process, started))
        .hasMessageContaining(reason);
  }

  @ParameterizedTest
  @ValueSource(strings = {"1.3.5", "2.0.19", "2.3.0", "2.3.1", "2.3.2"})
  void refusesReleasesThatADumpCanCrash(String release) throws IOException {
    install(release);
    assertRefused(Instant.now(), "can crash keepalived " + release);
  }

  @ParameterizedTest
  @ValueSource(strings = {"2.2.7", "2.2.8", "2.3.3", "2.3.10", "2.4.3", "10.0.0"})
  void acceptsOtherReleases(String release) throws IOException {
    install(release);
    assertThatCode(() -> KeepalivedRelease.requireSafeToDump(process, Instant.now()))
        .doesNotThrowAnyException();
  }

  @Test
  void distrustsAProgramThatWasUpgradedWhileItRan() throws IOException {
    install("2.3.3");
    assertRefused(Instant.now().minusSeconds(3_600), "has changed since it started");
    Files.writeString(process.resolve("exe"), "Keepalived v2.3.2");
    assertRefused(Instant.now(), "can crash keepalived 2.3.2");
  }

  @Test
  void refusesAnUnknownRelease() throws IOException {
    install("");
    assertRefused(Instant.now(), "names no release");
    Files.writeString(process.resolve("cmdline"), "keepalived\0");
    assertRefused(Instant.now(), "absolute path");
  }
}
