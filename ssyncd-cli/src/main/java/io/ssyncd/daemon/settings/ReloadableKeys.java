package io.ssyncd.daemon.settings;

import com.typesafe.config.ConfigUtil;
import io.ssyncd.session.Kind;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Regular expressions for the configuration keys that {@code ssyncdctl reload} applies without a
 * restart. The daemon and the generated documentation both use these expressions, so that the two
 * cannot disagree.
 */
public final class ReloadableKeys {
  public static final String HOOKS = "hooks\\..*";
  public static final String CONTROL = "control\\.(mode|group|viewers|secrets)";
  public static final String METRICS = "metrics\\.listen";

  private ReloadableKeys() {}

  /**
   * Returns a regular expression that matches the replication settings that can be reloaded without
   * a restart. These are all keys in the following sections:
   *
   * <ul>
   *   <li>{@code follower};
   *   <li>{@code cluster.members};
   *   <li>{@code promotion.probes} and {@code promotion.probe-addresses};
   *   <li>the section of each record kind, such as {@code http}.
   * </ul>
   */
  public static String replicationKeysRegex() {
    return RecordKinds.readersByKind().keySet().stream()
        .map(Kind::word)
        .collect(
            Collectors.joining(
                "|",
                "(follower|cluster\\.members|promotion\\.(probes|probe-addresses)|",
                ")\\..*"));
  }

  /**
   * Returns a regular expression that matches the keys of one file set that can be reloaded without
   * a restart. The file set must have been configured when the daemon started.
   */
  public static String reloadableFileSetKeyRegex(String name) {
    return Pattern.quote(ConfigUtil.joinPath("files", "sets", name))
        + "\\.(check|reload|collect|only|exclude|settle|keep)";
  }

  /**
   * Returns whether {@code ssyncdctl reload} applies the key without a restart.
   *
   * @param path the key as written in the documentation, with placeholders such as {@code NAME}
   */
  static boolean isReloadable(String path) {
    return Stream.of(
            HOOKS, CONTROL, METRICS, replicationKeysRegex(), reloadableFileSetKeyRegex("NAME"))
        .anyMatch(path::matches);
  }
}
