package io.ssyncd.source.settings;

import java.util.ArrayList;
import java.util.List;

/**
 * The settings of one configuration section, in the order of the reference. The class that reads
 * the section declares them all in its static initializer, so the group needs no lock.
 */
public final class SettingGroup {
  private final String prefix;
  private final Reload defaultReload;
  private final List<Entry> entries = new ArrayList<>();

  /**
   * A declared setting.
   *
   * @param path the key's path below {@code ssyncd}
   */
  public record Entry(String path, Setting<?> setting, Reload reload, String helpText) {
    /** Returns the first component of the path, or an empty string for a top-level key. */
    public String topLevelSectionName() {
      return path.substring(0, Math.max(0, path.indexOf('.')));
    }
  }

  /**
   * Creates a group whose settings need a restart by default. An empty section is the top level.
   */
  public SettingGroup(String section) {
    this(section, Reload.NONE);
  }

  public SettingGroup(String section, Reload defaultReload) {
    this.prefix = section.isEmpty() ? "" : section + ".";
    this.defaultReload = defaultReload;
  }

  /** Declares a setting with the section's reload rule, and returns it. */
  public <T> Setting<T> add(Setting<T> setting, String helpText) {
    return add(setting, defaultReload, helpText);
  }

  public <T> Setting<T> add(Setting<T> setting, Reload reload, String helpText) {
    entries.add(new Entry(prefix + setting.name(), setting, reload, helpText));
    return setting;
  }

  public List<Entry> entries() {
    return List.copyOf(entries);
  }
}
