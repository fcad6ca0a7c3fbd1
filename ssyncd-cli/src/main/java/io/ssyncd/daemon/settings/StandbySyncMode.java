package io.ssyncd.daemon.settings;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/** Selects when replicated records are automatically written to the local Pound or kernel. */
enum StandbySyncMode {
  /** Records are written only when this member becomes the leader. */
  ON_PROMOTION,
  /** Records are also written continuously while this member is a follower. */
  CONTINUOUS;

  /**
   * Reads the configuration key {@code materialise}, which selects when replicated records are
   * written to the local Pound or kernel. The default is {@link #CONTINUOUS}.
   */
  static StandbySyncMode read(ConfigSection section) {
    String text = section.string("materialise", CONTINUOUS.configValue());
    for (StandbySyncMode word : values()) {
      if (word.configValue().equals(text)) {
        return word;
      }
    }
    List<String> words = Arrays.stream(values()).map(StandbySyncMode::configValue).toList();
    section.wrong("materialise", "must be one of " + words + ", not \"" + text + "\"");
    return CONTINUOUS;
  }

  private String configValue() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
