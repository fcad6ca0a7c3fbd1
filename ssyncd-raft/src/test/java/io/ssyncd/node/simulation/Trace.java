package io.ssyncd.node.simulation;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.turbo.TurboFilter;
import ch.qos.logback.core.spi.FilterReply;
import io.ssyncd.node.runtime.SimulatedRuntime;
import io.ssyncd.node.runtime.Simulator;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.slf4j.Marker;
import org.slf4j.helpers.FormattingTuple;
import org.slf4j.helpers.MessageFormatter;

/** The events of one history and its daemons' log messages, in the order of virtual time. */
final class Trace implements AutoCloseable {
  private static final Map<Simulator, Trace> OPEN = new ConcurrentHashMap<>();

  static {
    ((LoggerContext) LoggerFactory.getILoggerFactory()).addTurboFilter(new Capture());
  }

  /**
   * @param client the client that the line is about, or -1
   * @param logged whether a daemon wrote the line
   */
  record Line(long nanos, String subject, String text, int client, boolean logged) {
    @Override
    public String toString() {
      return String.format(
          Locale.ROOT, "%8.3f %s%s %s", nanos / 1e9, subject, logged ? ":" : "", text);
    }
  }

  private final Simulator simulator;
  private final String directory;
  private final List<Line> lines = new ArrayList<>();

  /**
   * @param directory the history's temporary directory, which would make equal traces differ
   */
  Trace(Simulator simulator, String directory) {
    this.simulator = simulator;
    this.directory = directory;
    OPEN.put(simulator, this);
  }

  void add(String subject, String event) {
    lines.add(new Line(simulator.nanos(), subject, event, -1, /* logged= */ false));
  }

  void add(int client, String event) {
    lines.add(new Line(simulator.nanos(), "client " + client, event, client, /* logged= */ false));
  }

  List<String> lines(Predicate<Line> filter) {
    return lines.stream().filter(filter).map(Line::toString).toList();
  }

  long startOfLastMessages(int count) {
    List<Line> logged = lines.stream().filter(Line::logged).toList();
    return logged.size() <= count ? 0 : logged.get(logged.size() - count).nanos();
  }

  private void onLogged(String member, Level level, FormattingTuple message) {
    String text = message.getMessage().replace(directory, "");
    lines.add(new Line(simulator.nanos(), member, text, -1, /* logged= */ true));
    // The node catches the exceptions of its tasks, and logs them.
    if (level.equals(Level.ERROR) && message.getThrowable() != null) {
      simulator.after(
          Duration.ZERO,
          () -> {
            throw new AssertionError(member + " logged: " + text, message.getThrowable());
          });
    }
  }

  @Override
  public void close() {
    OPEN.remove(simulator);
  }

  /** Moves the messages of simulated daemons from the test's output to their history's trace. */
  private static final class Capture extends TurboFilter {
    @Override
    public FilterReply decide(
        @Nullable Marker marker,
        Logger logger,
        Level level,
        @Nullable String format,
        Object @Nullable [] arguments,
        @Nullable Throwable thrown) {
      if (Simulator.isUnwinding()) {
        return FilterReply.DENY;
      }
      SimulatedRuntime process = Simulator.currentProcess();
      Trace trace = process == null ? null : OPEN.get(process.simulator());
      if (trace == null || format == null) {
        return FilterReply.NEUTRAL;
      }
      if (level.isGreaterOrEqual(Level.INFO)) {
        trace.onLogged(
            process.name(),
            level,
            thrown == null
                ? MessageFormatter.arrayFormat(format, arguments)
                : MessageFormatter.arrayFormat(format, arguments, thrown));
      }
      return FilterReply.DENY;
    }
  }
}
