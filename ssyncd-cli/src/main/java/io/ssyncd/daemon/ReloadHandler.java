package io.ssyncd.daemon;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.ReloadResponse;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.internal.SettingCatalog;
import io.ssyncd.daemon.settings.internal.SettingsException;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import io.ssyncd.source.settings.Reload;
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
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the {@code reload} request: rereads the configuration file, passes changed keys to the
 * components that can apply them, and reports the keys that need a restart. An invalid file changes
 * nothing.
 */
final class ReloadHandler implements ControlHandler {
  private static final Logger log = LoggerFactory.getLogger(ReloadHandler.class);

  private final @Nullable Path file;
  private final Map<Predicate<String>, Reloadable> components = new LinkedHashMap<>();

  /** The value of each configuration key that is currently in effect. */
  private final SortedMap<String, String> appliedValues;

  /**
   * The configuration keys whose new value could not be applied during a reload. The value in
   * effect for such a key is unknown, so the next reload applies the key again.
   */
  private final SortedSet<String> failedKeys = new TreeSet<>();

  private final Consumer<Settings> settingsListener;
  private final Runnable attemptListener;

  /** A component that can apply configuration changes while the daemon runs. */
  interface Reloadable {
    /**
     * Applies changed settings.
     *
     * @param newSettings the complete new settings
     * @param changedKeys the changed keys that belong to this component
     * @throws IOException if the settings cannot be applied on this host
     */
    void applyChanges(Settings newSettings, SortedSet<String> changedKeys) throws IOException;
  }

  /**
   * @param file the configuration file, or null if the daemon was started without one
   * @param settings the settings at startup
   * @param settingsListener receives the complete new settings on a reload, before they are passed
   *     to the components registered with {@link #registerComponent}
   * @param attemptListener runs before each response, whether the file was accepted or rejected
   */
  ReloadHandler(
      @Nullable Path file,
      Settings settings,
      Consumer<Settings> settingsListener,
      Runnable attemptListener) {
    this.file = file;
    this.settingsListener = settingsListener;
    this.attemptListener = attemptListener;
    this.appliedValues = new TreeMap<>(settings.values());
  }

  /** Registers the component for a reload rule. Must be called before the first reload request. */
  ReloadHandler registerComponent(Reload rule, Reloadable component) {
    return registerComponent(rule, "", component);
  }

  /** Registers a component for only those keys of the rule that start with the prefix. */
  ReloadHandler registerComponent(Reload rule, String keyPrefix, Reloadable component) {
    components.put(
        key -> key.startsWith(keyPrefix) && SettingCatalog.reloadRule(key) == rule, component);
    return this;
  }

  @Override
  public synchronized void handle(ObjectNode request, ControlResponse reply) throws IOException {
    if (file == null) {
      reply.sendError(
          ExitCode.CONFIGURATION,
          "there is nothing to reload, because the daemon was started without a configuration"
              + " file");
      return;
    }
    try {
      ReloadResponse result = applyReloadedSettings(SettingsFile.read(file));
      attemptListener.run();
      reply.sendResult(result.failed().isEmpty() ? ExitCode.OK : ExitCode.REFUSED, result);
    } catch (SettingsException e) {
      attemptListener.run();
      log.warn(
          "{} is invalid and was not reloaded. The daemon cannot restart until you fix the errors"
              + " that ssyncd --check lists.",
          file);
      // Not even root gets the values, because systemctl reload writes the response to the journal.
      reply.sendError(
          ExitCode.CONFIGURATION,
          "the configuration file is invalid, so the daemon keeps its current settings. Fix the"
              + " file now, because the daemon cannot restart with it.\n"
              + String.join("\n", e.publicProblems()));
    }
  }

  private ReloadResponse applyReloadedSettings(Settings next) {
    settingsListener.accept(next);
    SortedSet<String> restart = findChangedKeys(next.values());
    SortedSet<String> appliedKeys = new TreeSet<>();
    List<String> failures = new ArrayList<>();
    components.forEach(
        (keys, component) -> {
          SortedSet<String> matchingKeys = new TreeSet<>(restart);
          matchingKeys.removeIf(keys.negate());
          if (!matchingKeys.isEmpty()) {
            try {
              component.applyChanges(next, matchingKeys);
              appliedKeys.addAll(matchingKeys);
            } catch (IOException e) {
              failedKeys.addAll(matchingKeys);
              failures.add(String.join(", ", matchingKeys) + ": " + e.getMessage());
            }
            restart.removeAll(matchingKeys);
          }
        });
    // A null result removes a key that the file no longer has.
    appliedKeys.forEach(key -> appliedValues.compute(key, (same, old) -> next.values().get(key)));
    failedKeys.removeAll(appliedKeys);
    log.info(
        "Reloaded {}. Settings applied: {}. Settings that need a restart: {}.",
        file,
        appliedKeys,
        restart);
    failures.forEach(
        failure -> log.warn("The reload could not apply the changed setting {}", failure));
    next.warnings().forEach(warning -> log.warn("{}: {}", warning.code(), warning.text()));
    return new ReloadResponse(
        1,
        List.copyOf(appliedKeys),
        List.copyOf(restart),
        failures,
        next.warnings().stream().map(warning -> warning.text()).toList());
  }

  /**
   * Returns the keys whose new value differs from the value in effect, plus the keys that
   * previously failed to apply.
   */
  private SortedSet<String> findChangedKeys(SortedMap<String, String> newValues) {
    SortedSet<String> changed = new TreeSet<>(appliedValues.keySet());
    changed.addAll(newValues.keySet());
    changed.removeIf(key -> Objects.equals(appliedValues.get(key), newValues.get(key)));
    changed.addAll(failedKeys);
    return changed;
  }
}
