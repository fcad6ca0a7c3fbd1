package io.ssyncd.cli;

import ch.qos.logback.classic.ClassicConstants;
import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.Configurator;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.DefaultJoranConfigurator;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.LayoutBase;
import ch.qos.logback.core.OutputStreamAppender;
import ch.qos.logback.core.encoder.LayoutWrappingEncoder;
import ch.qos.logback.core.rolling.FixedWindowRollingPolicy;
import ch.qos.logback.core.rolling.RollingFileAppender;
import ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy;
import ch.qos.logback.core.spi.ContextAwareBase;
import ch.qos.logback.core.status.NopStatusListener;
import ch.qos.logback.core.util.CachingDateFormatter;
import ch.qos.logback.core.util.FileSize;
import org.jspecify.annotations.Nullable;

/**
 * Sets up logging unless the operator supplies a logback file. The daemon logs to standard error,
 * which systemd sends to the journal, or with {@code -d} to a rotated file.
 *
 * <p>An XML file with a pattern would do the same, but would keep 600 more classes in memory.
 */
public final class LogConfigurator extends ContextAwareBase implements Configurator {
  /** The system property that selects logging to the file in {@link #FILE_VARIABLE}. */
  public static final String TO_FILE_PROPERTY = "ssyncd.log.to-file";

  /**
   * The environment variable with the log file's path. An operator's logback file may use it too.
   */
  public static final String FILE_VARIABLE = "SSYNCD_LOG_FILE";

  @Override
  public ExecutionStatus configure(LoggerContext loggers) {
    if (!applyOperatorFile(loggers)) {
      applyDefaults(
          loggers, Boolean.getBoolean(TO_FILE_PROPERTY) ? System.getenv(FILE_VARIABLE) : null);
    }
    return ExecutionStatus.DO_NOT_INVOKE_NEXT_IF_ANY;
  }

  /** Returns false if no file is named, or if it does not exist. */
  private static boolean applyOperatorFile(LoggerContext loggers) {
    if (System.getProperty(ClassicConstants.CONFIG_FILE_PROPERTY) == null) {
      return false;
    }
    DefaultJoranConfigurator xml = new DefaultJoranConfigurator();
    xml.setContext(loggers);
    return xml.configure(loggers) == ExecutionStatus.DO_NOT_INVOKE_NEXT_IF_ANY;
  }

  /**
   * @param file the log file, or null for standard error
   */
  static void applyDefaults(LoggerContext loggers, @Nullable String file) {
    loggers.getStatusManager().add(new NopStatusListener());
    LayoutWrappingEncoder<ILoggingEvent> encoder = new LayoutWrappingEncoder<>();
    encoder.setContext(loggers);
    encoder.setLayout(new LineLayout());
    encoder.start();
    OutputStreamAppender<ILoggingEvent> appender =
        file == null ? standardError(loggers) : rotatedFile(loggers, file);
    appender.setEncoder(encoder);
    appender.start();
    Logger root = loggers.getLogger(Logger.ROOT_LOGGER_NAME);
    root.setLevel(Level.WARN);
    root.addAppender(appender);

    loggers
        .getLogger("io.ssyncd")
        .setLevel(Level.toLevel(System.getProperty("ssyncd.log", "INFO")));
    loggers.getLogger("io.netty").setLevel(Level.ERROR);
    // The daemon itself logs unreachable members, elections and role changes, so Atomix need not.
    // Atomix also logs under the names of two subclasses.
    Level atomix = Level.toLevel(System.getProperty("ssyncd.log.atomix", "ERROR"));
    loggers.getLogger("io.atomix").setLevel(atomix);
    loggers.getLogger("io.ssyncd.log.atomix.server.ServerContext").setLevel(atomix);
    loggers.getLogger("io.ssyncd.log.atomix.storage.EntryApplier").setLevel(atomix);
  }

  private static ConsoleAppender<ILoggingEvent> standardError(LoggerContext loggers) {
    ConsoleAppender<ILoggingEvent> appender = new ConsoleAppender<>();
    appender.setContext(loggers);
    appender.setName("ERR");
    appender.setTarget("System.err");
    return appender;
  }

  private static RollingFileAppender<ILoggingEvent> rotatedFile(
      LoggerContext loggers, String file) {
    RollingFileAppender<ILoggingEvent> appender = new RollingFileAppender<>();
    appender.setContext(loggers);
    appender.setName("FILE");
    appender.setFile(file);
    FixedWindowRollingPolicy rotation = new FixedWindowRollingPolicy();
    rotation.setContext(loggers);
    rotation.setParent(appender);
    rotation.setFileNamePattern(file + ".%i");
    rotation.setMinIndex(1);
    rotation.setMaxIndex(3);
    rotation.start();
    appender.setRollingPolicy(rotation);
    SizeBasedTriggeringPolicy<ILoggingEvent> trigger = new SizeBasedTriggeringPolicy<>();
    trigger.setContext(loggers);
    trigger.setMaxFileSize(new FileSize(8 * FileSize.MB_COEFFICIENT));
    trigger.start();
    appender.setTriggeringPolicy(trigger);
    return appender;
  }

  /** Prints the time, the level, the logger's simple name and the escaped message. */
  private static final class LineLayout extends LayoutBase<ILoggingEvent> {
    private final CachingDateFormatter time =
        new CachingDateFormatter("yyyy-MM-dd'T'HH:mm:ss.SSSXXX");
    private final JournalPriority priority = new JournalPriority();
    private final LogText text = new LogText();

    LineLayout() {
      text.start();
    }

    @Override
    public String doLayout(ILoggingEvent event) {
      String logger = event.getLoggerName();
      return "%s%s %-5s %s: %s\n"
          .formatted(
              priority.convert(event),
              time.format(event.getTimeStamp()),
              event.getLevel(),
              logger.substring(logger.lastIndexOf('.') + 1),
              text.convert(event));
    }
  }
}
