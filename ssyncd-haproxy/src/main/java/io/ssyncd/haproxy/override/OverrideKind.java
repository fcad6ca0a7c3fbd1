package io.ssyncd.haproxy.override;

import io.ssyncd.node.Fields;
import io.ssyncd.node.Figure;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Kind;
import java.util.List;

/**
 * Describes one kind of overrides. The code that replicates them knows nothing else about a kind.
 */
public abstract sealed class OverrideKind permits ServerOverrides, MapOverrides {
  private final Kind kind;
  private final String settingKey;

  /**
   * @param settingKey the setting in the {@code haproxy} section that selects the scopes
   */
  OverrideKind(Kind kind, String settingKey) {
    this.kind = kind;
    this.settingKey = settingKey;
  }

  public static List<OverrideKind> all() {
    return List.of(ServerOverrides.KIND, MapOverrides.KIND);
  }

  public final Kind recordKind() {
    return kind;
  }

  public final String settingKey() {
    return settingKey;
  }

  final String settingName() {
    return "haproxy." + settingKey;
  }

  /** Returns the setting's description for the configuration reference. */
  public abstract String settingHelpText();

  /** Returns whether the name of a scope, and thus a pattern in the setting, may contain blanks. */
  public abstract boolean allowsBlanksInNames();

  /** Returns the state of an HAProxy process that has not been read yet. */
  abstract RuntimeState newState(
      MemberRuntime runtime, OverrideConfig config, RuntimeState.Succession succession);

  /** Returns the fields by which commands show and select a key. */
  abstract Fields describeKey(String key);

  /** Returns the metrics for a {@link RuntimeState#size}. */
  abstract List<Figure> figures(int size);
}
