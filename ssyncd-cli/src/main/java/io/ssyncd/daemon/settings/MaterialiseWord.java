package io.ssyncd.daemon.settings;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/** Selects when replicated records are automatically written to the local Pound or kernel. */
enum MaterialiseWord {
  /** Records are written only when this member becomes the leader. */
  ON_PROMOTION,
  /** Records are also written continuously while this member is a follower. */
  CONTINUOUS;

  /** Reads the mode from the section's key {@code materialise}. The default is continuous. */
  static MaterialiseWord read(Section section) {
    String text = section.string("materialise", CONTINUOUS.word());
    for (MaterialiseWord word : values()) {
      if (word.word().equals(text)) {
        return word;
      }
    }
    List<String> words = Arrays.stream(values()).map(MaterialiseWord::word).toList();
    section.wrong("materialise", "must be one of " + words + ", not \"" + text + "\"");
    return CONTINUOUS;
  }

  private String word() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
