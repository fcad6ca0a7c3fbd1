package io.ssyncd.daemon.settings;

/**
 * Describes one key in the configuration reference.
 *
 * @param path the key's path below {@code ssyncd}; upper-case components are placeholders for
 *     operator-chosen names
 * @param type a description of the accepted values
 * @param defaultValue the default; empty if the key has no default or is required
 * @param required whether the key must be set
 * @param helpText the help text
 */
public record Setting(
    String path, String type, String defaultValue, boolean required, String helpText) {
  /** Returns the key's type and default as one line of text. */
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

  /** Returns whether {@code reload} applies a change to this key without a restart. */
  public boolean isReloadable() {
    return ReloadableKeys.isReloadable(path);
  }
}
