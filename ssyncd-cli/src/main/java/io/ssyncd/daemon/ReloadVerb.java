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
 * {@code reload}: reads the configuration file again, has each part take what is new to it, and
 * names the keys whose news nobody can take while the daemon runs. A file with an error changes
 * nothing.
 */
final class ReloadVerb implements Verb {
  private static final Logger log = LoggerFactory.getLogger(ReloadVerb.class);

  private final @Nullable Path file;
  private final Map<Pattern, Part> parts = new LinkedHashMap<>();

  /** What holds of each key in this process. */
  private final SortedMap<String, String> values;

  /** Of these it is not known what holds: their part failed to take them. */
  private final SortedSet<String> failed = new TreeSet<>();

  private final Consumer<Settings> read;

  /** Takes what is new. */
  interface Part {
    /**
     * Takes it.
     *
     * @param next all that the file says
     * @param changed the part's own keys that say something else than before
     * @throws IOException if it cannot be had on this host
     */
    void take(Settings next, SortedSet<String> changed) throws IOException;
  }

  /**
   * @param file null if the daemon was started without one
   * @param settings with which it was started
   * @param read takes all that the file says, before the parts take theirs
   */
  ReloadVerb(@Nullable Path file, Settings settings, Consumer<Settings> read) {
    this.file = file;
    this.read = read;
    this.values = new TreeMap<>(settings.values());
  }

  /**
   * Says who takes some keys; before the first request.
   *
   * @param keys a regular expression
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

  /** The keys of which something else holds than the file says, or may. */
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
