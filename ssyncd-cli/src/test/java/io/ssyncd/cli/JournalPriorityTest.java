package io.ssyncd.cli;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.LoggingEvent;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JournalPriorityTest {
  @Test
  void addsSyslogPriorityOnlyIfStandardErrorGoesToJournald(@TempDir Path dir) throws IOException {
    Path stream = Files.createFile(dir.resolve("stream"));
    String id =
        Files.getAttribute(stream, "unix:dev") + ":" + Files.getAttribute(stream, "unix:ino");
    LoggingEvent warning = new LoggingEvent();
    warning.setLevel(Level.WARN);

    assertThat(new JournalPriority(id, stream).convert(warning)).isEqualTo("<4>");
    assertThat(new JournalPriority(id, dir).convert(warning)).as("redirected").isEmpty();
    assertThat(new JournalPriority(null, stream).convert(warning)).as("no systemd").isEmpty();
  }
}
