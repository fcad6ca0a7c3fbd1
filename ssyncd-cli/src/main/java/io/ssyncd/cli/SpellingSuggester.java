package io.ssyncd.cli;

import java.util.Collection;
import java.util.Comparator;
import java.util.Optional;

/** Suggests the word that the user probably meant after a typing error. */
public final class SpellingSuggester {
  /** The largest edit distance that still counts as a typing error. */
  private static final int MAX_DISTANCE = 3;

  private SpellingSuggester() {}

  /**
   * Returns the word that is most similar to {@code typed}, or an empty result if none is similar
   * enough.
   */
  public static Optional<String> closestMatch(String typed, Collection<String> words) {
    return words.stream()
        .filter(word -> editDistance(typed, word) <= Math.min(MAX_DISTANCE, word.length() / 2))
        .min(Comparator.comparingInt(word -> editDistance(typed, word)));
  }

  /** Returns the Levenshtein distance between two strings. */
  private static int editDistance(String a, String b) {
    int[] row = new int[b.length() + 1];
    for (int j = 0; j <= b.length(); j++) {
      row[j] = j;
    }
    for (int i = 1; i <= a.length(); i++) {
      int diagonal = row[0];
      row[0] = i;
      for (int j = 1; j <= b.length(); j++) {
        int changed = diagonal + (a.charAt(i - 1) == b.charAt(j - 1) ? 0 : 1);
        diagonal = row[j];
        row[j] = Math.min(changed, Math.min(row[j], row[j - 1]) + 1);
      }
    }
    return row[b.length()];
  }
}
