package io.ssyncd.source.recent;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import com.code_intelligence.jazzer.mutation.annotation.NotNull;
import org.junit.jupiter.api.Tag;

/**
 * Fuzzes the xt_recent parser. Any input must give the same rows and errors whether it is parsed in
 * chunks or at once, and every parsed row must parse again after formatting.
 */
@Tag("xt-recent")
class RecentTableParserFuzz {
  // Jazzer finds the seed inputs in a resource directory that has this method's name.
  @FuzzTest(maxDuration = "5s")
  void parsesArbitraryInputIdenticallyInChunksAndAtOnce(byte @NotNull [] text) {
    ParsedRecentRows parsedAtOnce = ParsedRecentRows.of(text, Integer.MAX_VALUE);
    ParsedRecentRows parsedInChunks = ParsedRecentRows.of(text, 1 + text.length / 3);
    assertThat(parsedInChunks.rows).isEqualTo(parsedAtOnce.rows);
    assertThat(parsedInChunks.malformed).isEqualTo(parsedAtOnce.malformed);

    for (RecentRow row : parsedAtOnce.rows) {
      long[] stamps = new long[row.stamps()];
      for (int i = 0; i < stamps.length; i++) {
        stamps[i] = row.stamp(i);
      }
      if (stamps.length <= 65_536) {
        assertThat(
                ParsedRecentRows.of(ParsedRecentRows.formatRow(row.address(), row.ttl(), stamps))
                    .rows)
            .hasSize(1);
      }
    }
  }
}
