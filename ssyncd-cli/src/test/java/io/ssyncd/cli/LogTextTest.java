package io.ssyncd.cli;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import ch.qos.logback.core.OutputStreamAppender;
import io.ssyncd.node.warning.ClientDataRedactor;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;

/** Tests that the shipped logback configurations escape untrusted text in log messages. */
class LogTextTest {
  private static final String LOG_INJECTION =
      "f1\n2026-01-01T00:00:00.000Z ERROR Daemon: forged\r<0>\u001b[2J\u0085\u009b\u2028\u202e";

  @TempDir Path dir;

  private List<String> logAndCaptureLines(boolean toFile, String message, Exception cause)
      throws Exception {
    LoggerContext context = new LoggerContext();
    context.setMDCAdapter(new LogbackMDCAdapter());
    LogConfigurator.applyDefaults(context, toFile ? dir.resolve("log").toString() : null);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    context
        .getLogger(Logger.ROOT_LOGGER_NAME)
        .iteratorForAppenders()
        .forEachRemaining(
            each -> ((OutputStreamAppender<ILoggingEvent>) each).setOutputStream(out));
    context.getLogger("io.ssyncd.Some").warn("farm {}, it\tsays", message, cause);
    context.stop();
    return out.toString(StandardCharsets.UTF_8).lines().toList();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void escapesNewlinesAndTerminalControlsInLogMessages(boolean toFile) throws Exception {
    List<String> lines =
        logAndCaptureLines(
            toFile,
            LOG_INJECTION,
            new IOException(LOG_INJECTION, new IllegalStateException(LOG_INJECTION)));

    assertThat(lines.get(0))
        .matches("[-0-9]+T[0-9:.]+\\S+ WARN  Some: farm f1\\\\x0a2026.*")
        .contains("\\x0d<0>\\x1b[2J\\x85\\x9b\\u2028\\u202e, it\tsays");
    assertThat(lines.subList(1, lines.size()))
        .anyMatch(line -> line.contains("forged"))
        .anyMatch(line -> line.contains("\tat io.ssyncd.cli.LogTextTest"))
        .anyMatch(line -> line.startsWith("\tCaused by: java.lang.IllegalStateException: f1"))
        .allMatch(line -> line.startsWith("\t"))
        .noneMatch(line -> line.replace("\t", "").chars().anyMatch(Character::isISOControl));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void leavesPlainMessageUnchanged(boolean toFile) throws Exception {
    assertThat(logAndCaptureLines(toFile, "Müller", null))
        .singleElement()
        .asString()
        .endsWith(" WARN  Some: farm Müller, it\tsays");
  }

  @Test
  void rotatesAFullLogFile() throws IOException {
    Path file = Files.write(dir.resolve("log"), new byte[8 << 20]);
    LoggerContext context = new LoggerContext();
    context.setMDCAdapter(new LogbackMDCAdapter());
    LogConfigurator.applyDefaults(context, file.toString());
    context.getLogger("io.ssyncd.Some").info("rotated");
    context.stop();

    assertThat(dir.resolve("log.1")).hasSize(8 << 20);
    assertThat(file).content().endsWith(" INFO  Some: rotated\n");
  }

  @Test
  void leavesOutPrivateTextUnlessDebugLoggingIsEnabled() throws Exception {
    String message = "failed: " + ClientDataRedactor.markAsPrivateText("a\r\nhunter2");
    Exception cause = new IOException("outer", new IOException(message));
    ch.qos.logback.classic.Logger logger =
        (ch.qos.logback.classic.Logger) LoggerFactory.getLogger("io.ssyncd.Some");
    try {
      logger.setLevel(Level.INFO);
      assertThat(String.join("\n", logAndCaptureLines(false, message, cause)))
          .contains("farm failed: (left out)", "IOException: failed: (left out)")
          .doesNotContain("hunter2");

      logger.setLevel(Level.DEBUG);
      assertThat(logAndCaptureLines(false, message, null).get(0)).contains(message);
    } finally {
      logger.setLevel(null);
    }
  }
}
