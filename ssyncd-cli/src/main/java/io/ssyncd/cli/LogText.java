package io.ssyncd.cli;

import ch.qos.logback.classic.pattern.ThrowableProxyConverter;
import ch.qos.logback.classic.spi.ILoggingEvent;
import java.util.Arrays;
import java.util.stream.Collectors;

/**
 * A logback converter for {@code %msg} that prints the message and its exception with control
 * characters escaped. Untrusted text can therefore neither forge a log line nor control a terminal.
 * Exception lines start with a tab, so that none looks like a new log line.
 */
public final class LogText extends ThrowableProxyConverter {
  @Override
  public String convert(ILoggingEvent event) {
    StringBuilder text =
        new StringBuilder(escapeExceptTabs(String.valueOf(event.getFormattedMessage())));
    super.convert(event)
        .lines()
        .forEach(line -> text.append("\n\t").append(escapeExceptTabs(line)));
    return text.toString();
  }

  /** Escapes control characters except tabs, which are harmless and occur in stack traces. */
  private static String escapeExceptTabs(String text) {
    return Arrays.stream(text.split("\t", -1))
        .map(TerminalEscaper::escape)
        .collect(Collectors.joining("\t"));
  }
}
