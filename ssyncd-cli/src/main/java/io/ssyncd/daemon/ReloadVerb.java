package io.ssyncd.daemon;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.control.Reply;
import io.ssyncd.daemon.control.Verb;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.SettingsException;
import io.ssyncd.daemon.settings.SettingsFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the {@code reload} request: rereads the configuration file, passes changed keys to the
 * components that can apply them, and reports the keys that need a restart. An invalid file changes
 * nothing.
 */
final class ReloadVerb implements Verb {
  private static final Logger log = LoggerFactory.getLogger(ReloadVerb.class);

  private final @Nullable Path file;
  private final Map<Pattern, Part> parts = new LinkedHashMap<>();

  /** The value of each configuration key that is currently in effect. */
  private final SortedMap<String, String> values;

  /**
   * The keys whose last change could not be applied. Their effective value is unknown, so the next
   * reload applies them again.
   */
  private final SortedSet<String> failed = new TreeSet<>();

  private final Consumer<Settings> read;

  /** A component that can apply configuration changes while the daemon runs. */
  interface Part {
    /**
     * Applies changed settings.
     *
     * @param next the complete new settings
     * @param changed the changed keys that belong to this component
     * @throws IOException if the settings cannot be applied on this host
     */
    void take(Settings next, SortedSet<String> changed) throws IOException;
  }

  /**
   * Creates the handler.
   *
   * @param file the configuration file, or null if the daemon was started without one
   * @param settings the settings at startup
   * @param read receives the complete new settings before any component does
   */
  ReloadVerb(@Nullable Path file, Settings settings, Consumer<Settings> read) {
    this.file = file;
    this.read = read;
    this.values = new TreeMap<>(settings.values());
  }

  /**
   * Registers the component that applies certain keys. Must be called before the first request.
   *
   * @param keys a regular expression that matches the component's keys
   */
  ReloadVerb with(String keys, Part part) {
    parts.put(Pattern.compile(keys), part);
    return this;
  }

  @Override
  public synchronized void answer(ObjectNode request, Reply reply) throws IOException {
    if (file == null) {
      reply.error(
          Exit.CONFIGURATION,
          "there is nothing to reload, because the daemon was started without a configuration"
              + " file");
      return;
    }
    try {
      ObjectNode result = take(SettingsFile.read(file));
      reply.result(result.path("failed").isEmpty() ? Exit.OK : Exit.REFUSED, result);
    } catch (SettingsException e) {
      log.warn(
          "{} is invalid and was not reloaded. The daemon cannot restart until you fix the errors"
              + " that ssyncd --check lists.",
          file);
      reply.error(
          Exit.CONFIGURATION,
          "the configuration file is invalid, so the daemon keeps its current settings. Fix the"
              + " file now, because the daemon cannot restart with it.\n"
              + String.join("\n", e.problems()));
    }
  }

  private ObjectNode take(Settings next) {
    read.accept(next);
    SortedSet<String> restart = changed(next.values());
    SortedSet<String> taken = new TreeSet<>();
    List<String> failures = new ArrayList<>();
    parts.forEach(
        (keys, part) -> {
          SortedSet<String> its = new TreeSet<>(restart);
          its.removeIf(key -> !keys.matcher(key).matches());
          if (!its.isEmpty()) {
            try {
              part.take(next, its);
              taken.addAll(its);
            } catch (IOException e) {
              failed.addAll(its);
              failures.add(String.join(", ", its) + ": " + e.getMessage());
            }
            restart.removeAll(its);
          }
        });
    taken.forEach(key -> remember(key, next.values().get(key)));
    failed.removeAll(taken);
    log.info(
        "Reloaded {}. Settings applied: {}. Settings that need a restart: {}.",
        file,
        taken,
        restart);
    failures.forEach(
        failure -> log.warn("The reload could not apply the changed setting {}", failure));
    next.warnings().forEach(warning -> log.warn("{}: {}", warning.code(), warning.text()));
    ObjectNode result = JsonNodeFactory.instance.objectNode().put("version", 1);
    list(result, "taken", taken);
    list(result, "restart", restart);
    list(result, "failed", failures);
    list(result, "warnings", next.warnings().stream().map(warning -> warning.text()).toList());
    return result;
  }

  /**
   * Returns the keys whose new value differs from the value in effect, plus the keys that
   * previously failed to apply.
   */
  private SortedSet<String> changed(SortedMap<String, String> next) {
    SortedSet<String> changed = new TreeSet<>(values.keySet());
    changed.addAll(next.keySet());
    changed.removeIf(key -> Objects.equals(values.get(key), next.get(key)));
    changed.addAll(failed);
    return changed;
  }

  private void remember(String key, @Nullable String value) {
    if (value == null) {
      values.remove(key);
    } else {
      values.put(key, value);
    }
  }

  private static void list(ObjectNode result, String name, Iterable<String> texts) {
    ArrayNode list = result.putArray(name);
    texts.forEach(list::add);
  }
}
