package io.ssyncd.log;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Captures the messages of one class's logger at INFO level and above, until closed. Thread-safe.
 */
public final class CapturedLog extends AppenderBase<ILoggingEvent> implements AutoCloseable {
  private final List<ILoggingEvent> events = new CopyOnWriteArrayList<>();
  private final Logger logger;
  private final @Nullable Level originalLevel;

  private CapturedLog(Logger logger) {
    this.logger = logger;
    this.originalLevel = logger.getLevel();
  }

  /** Starts capturing the messages that the given class logs. */
  public static CapturedLog startCapturing(Class<?> source) {
    CapturedLog captured = new CapturedLog((Logger) LoggerFactory.getLogger(source));
    captured.start();
    captured.logger.setLevel(Level.INFO);
    captured.logger.addAppender(captured);
    return captured;
  }

  /** Returns the captured log messages of the given level, oldest first. */
  public List<String> messagesAt(Level level) {
    return events.stream()
        .filter(event -> event.getLevel().equals(level))
        .map(ILoggingEvent::getFormattedMessage)
        .toList();
  }

  @Override
  protected void append(ILoggingEvent event) {
    events.add(event);
  }

  @Override
  public void close() {
    logger.detachAppender(this);
    logger.setLevel(originalLevel);
  }
}
