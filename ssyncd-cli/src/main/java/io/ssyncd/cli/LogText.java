package io.ssyncd.cli;

import ch.qos.logback.classic.pattern.ThrowableProxyConverter;
import ch.qos.logback.classic.spi.ILoggingEvent;
import io.ssyncd.node.warning.ClientDataRedactor;
import java.util.Arrays;
import java.util.stream.Collectors;
import org.slf4j.LoggerFactory;

/**
 * A logback converter for {@code %msg} that prints the message and its exception with control
 * characters escaped. Untrusted text can therefore neither forge a log line nor control a terminal.
 * Exception lines start with a tab, so that none looks like a new log line.
 *
 * <p>{@linkplain ClientDataRedactor Private text} is left out, unless the operator has enabled
 * debug logging.
 */
public final class LogText extends ThrowableProxyConverter {
  @Override
  public String convert(ILoggingEvent event) {
    StringBuilder text =
        new StringBuilder(format(String.valueOf(event.getFormattedMessage()), event));
    super.convert(event).lines().forEach(line -> text.append("\n\t").append(format(line, event)));
    return text.toString();
  }

  private static String format(String text, ILoggingEvent event) {
    String stripped = ClientDataRedactor.stripPrivateText(text);
    boolean keep =
        stripped.equals(text) || LoggerFactory.getLogger(event.getLoggerName()).isDebugEnabled();
    return escapeExceptTabs(keep ? text : stripped);
  }

  /** Escapes control characters except tabs, which are harmless and occur in stack traces. */
  private static String escapeExceptTabs(String text) {
    return Arrays.stream(text.split("\t", -1))
        .map(TerminalEscaper::escape)
        .collect(Collectors.joining("\t"));
  }
}
