package io.ssyncd.daemon;

import io.ssyncd.daemon.check.RestartCheck;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.internal.ConfigFileParser;
import io.ssyncd.daemon.settings.internal.SettingsException;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import io.ssyncd.log.concurrent.RepeatedFailure;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Warning;
import io.ssyncd.node.internal.StatusPart;
import io.ssyncd.node.warning.ClientDataRedactor;
import io.ssyncd.node.warning.HostWarning;
import io.ssyncd.node.warning.WarningField;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns while the daemon would not start again with the configuration that is on disk. It only
 * reads files, and applies nothing. Thread-safe.
 *
 * <p>Each poll parses the file if it has changed or has includes, and reads the attributes of the
 * TLS and key files. The full validation verifies keys and may resolve names, so a valid
 * configuration gets it only after a change, and once a minute for causes outside these files, such
 * as a deleted group.
 */
final class ConfigurationMonitor implements StatusPart, AutoCloseable {
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(2);
  static final int POLLS_PER_VALIDATION = 30;

  /** A file is briefly missing or incomplete while an editor or a certificate renewal writes it. */
  static final int FAILURES_TO_WARN = 3;

  private static final int MAX_PROBLEMS_SHOWN = 3;

  /** Matches the start of a problem: its file, its line, and what may be a key. */
  private static final Pattern LOCATION = Pattern.compile("([^:]*)(:\\d+)?: (?:ssyncd\\.(\\S+))?");

  /** Matches an include outside a comment line. */
  private static final Pattern MAY_INCLUDE = Pattern.compile("(?m)^(?![ \\t]*#)[^\\n]*include");

  private static final Logger log = LoggerFactory.getLogger(ConfigurationMonitor.class);

  private final @Nullable Path file;
  private final Settings running;
  private final ScheduledExecutorService thread =
      Executors.newSingleThreadScheduledExecutor(Threads.daemonFactory("ssyncd-config"));
  private final RepeatedFailure internalErrors = new RepeatedFailure();

  /** The file's text at the last poll, unless that text alone does not determine the settings. */
  private @Nullable String parsedText;

  private Object parsed = "";
  private Settings lastValid;
  private List<Object> validatedInputs = List.of();
  private int pollsSinceValidation;
  private int failures;
  private volatile List<Warning> warnings = List.of();

  /**
   * @param file the configuration file, or null if there is none. A pipe is not monitored, because
   *     it can be read only once.
   * @param running the settings with which the member started
   */
  ConfigurationMonitor(@Nullable Path file, Settings running) {
    this.file = file == null || isSpecialFile(file) ? null : file;
    this.running = running;
    this.lastValid = running;
  }

  void start() {
    if (file != null) {
      long ms = POLL_INTERVAL.toMillis();
      var unused = thread.scheduleWithFixedDelay(this::poll, ms, ms, TimeUnit.MILLISECONDS);
    }
  }

  synchronized void poll() {
    check(/* afterReload= */ false);
  }

  /** Updates the warning without a grace period, because the operator has finished editing. */
  synchronized void onReload() {
    check(/* afterReload= */ true);
  }

  private void check(boolean afterReload) {
    if (file == null) {
      return;
    }
    List<String> problems;
    try {
      problems =
          findProblems(
              file, afterReload || failures > 0 || ++pollsSinceValidation >= POLLS_PER_VALIDATION);
    } catch (SettingsException e) {
      problems = e.problems();
    } catch (RuntimeException | StackOverflowError e) {
      // The same error would end a starting daemon.
      if (internalErrors.toSay(System.nanoTime()) > 0) {
        log.error("Reading {} caused an internal error.", file, e);
      }
      problems = List.of(file + ": reading the file causes an internal error; see the log");
    }
    failures =
        problems.isEmpty()
            ? 0
            : afterReload ? FAILURES_TO_WARN : Math.min(FAILURES_TO_WARN, failures + 1);
    warnings = failures < FAILURES_TO_WARN ? List.of() : List.of(toWarning(problems));
  }

  private List<String> findProblems(Path path, boolean validate) throws SettingsException {
    if (isSpecialFile(path)) {
      return List.of(path + ": is not a regular file");
    }
    String text = readText(path);
    if (validate || text == null || !text.equals(parsedText)) {
      parsed = ConfigFileParser.parse(path).root();
      parsedText = text == null || MAY_INCLUDE.matcher(text).find() ? null : text;
    }
    List<Object> inputs = new ArrayList<>(List.of(parsed));
    keyFiles().forEach(each -> inputs.add(describeAttributes(each)));
    if (!validate && inputs.equals(validatedInputs)) {
      return List.of();
    }
    validatedInputs = inputs;
    pollsSinceValidation = 0;
    lastValid = SettingsFile.read(path);
    return RestartCheck.findProblems(running, lastValid).stream()
        .map(problem -> path + ": " + problem)
        .toList();
  }

  /** Returns null if the file is too large or unreadable, which the parser then reports. */
  private static @Nullable String readText(Path path) {
    try {
      return Files.size(path) > SettingsFile.MAX_BYTES
          ? null
          : Files.readString(path, StandardCharsets.ISO_8859_1);
    } catch (IOException e) {
      log.debug("Cannot read {}.", path, e);
      return null;
    }
  }

  private Stream<Path> keyFiles() {
    return Stream.concat(
        lastValid.node().log().tls().stream()
            .flatMap(tls -> Stream.of(tls.certificate(), tls.key(), tls.ca())),
        Stream.ofNullable(lastValid.values().get("cluster.key-file"))
            .filter(name -> !name.isEmpty())
            .map(Path::of));
  }

  /** The change time covers the content, the owner and the mode. */
  private static Object describeAttributes(Path path) {
    try {
      return Files.readAttributes(path, "unix:ino,size,ctime");
    } catch (IOException e) {
      return e.toString();
    }
  }

  private static boolean isSpecialFile(Path path) {
    return Files.exists(path) && !Files.isRegularFile(path);
  }

  private Warning toWarning(List<String> problems) {
    List<String> shown = problems.subList(0, Math.min(problems.size(), MAX_PROBLEMS_SHOWN));
    String end = shown.get(shown.size() - 1).endsWith("?") ? "" : ".";
    return HostWarning.RESTART_WOULD_FAIL.createWarning(
        "This daemon would not start again: "
            + ClientDataRedactor.markAsPrivateText(String.join("; ", shown))
            + (shown.size() < problems.size() ? "; ssyncd --check lists more errors." : end),
        WarningField.SUBJECT.withValue(describeLocation(problems.get(0))));
  }

  /**
   * Returns the file name, line and key of a problem, which is all that leaves this member. An
   * unknown key is omitted, because it could be any pasted text.
   */
  private String describeLocation(String problem) {
    Matcher at = LOCATION.matcher(problem);
    if (!at.lookingAt()) {
      return "config";
    }
    String key = at.group(3);
    return "config "
        + at.group(1).substring(at.group(1).lastIndexOf('/') + 1)
        + (at.group(2) == null ? "" : at.group(2))
        + (key != null && running.values().containsKey(key) ? " " + key : "");
  }

  @Override
  public List<Warning> warnings() {
    return warnings;
  }

  @Override
  public List<NodeStatus.QueueStatus> queues() {
    return List.of();
  }

  @Override
  public void close() {
    thread.shutdown();
  }
}
