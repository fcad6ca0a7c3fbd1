package io.ssyncd.daemon.settings;

/**
 * Describes one key in the configuration reference.
 *
 * @param path the key's path below {@code ssyncd}; upper-case components are placeholders for
 *     operator-chosen names
 * @param type a description of the accepted values
 * @param defaultValue the default; empty if the key has no default or is required
 */
public record Setting(
    String path, String type, String defaultValue, boolean required, String helpText) {
  public String describeTypeAndDefault() {
    String rest =
        required ? "; required" : defaultValue.isEmpty() ? "" : "; default " + defaultValue;
    return Character.toUpperCase(type.charAt(0)) + type.substring(1) + rest + ".";
  }

  /** Returns the first component of the path, or an empty string for a top-level key. */
  public String topLevelSectionName() {
    int dot = path.indexOf('.');
    return dot < 0 ? "" : path.substring(0, dot);
  }

  public boolean isReloadable() {
    return ReloadableKeys.isReloadable(path);
  }
}
