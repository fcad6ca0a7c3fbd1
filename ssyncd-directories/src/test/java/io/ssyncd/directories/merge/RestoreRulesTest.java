package io.ssyncd.directories.merge;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.directories.merge.RestoreRules.Evidence;
import io.ssyncd.directories.merge.Version.Origin;
import io.ssyncd.session.Bytes;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RestoreRulesTest {
  @ParameterizedTest(name = "{0}")
  @CsvSource({
    // case, the indexed file "final" is, found, held before, evidence
    "a longer edit,                 live,        final 2, false, NONE",
    "the same data,                 live,        final,   true,  NONE",
    "a truncated log,               live,        '',      true,  NONE",
    "earlier contents,              live,        draft,   true,  EARLIER_CONTENTS",
    "a shorter file,                live,        fin,     false, IF_PREFIX",
    "a deleted file returns,        deleted,     final,   false, EARLIER_CONTENTS",
    "so does its draft,             deleted,     draft,   true,  EARLIER_CONTENTS",
    "a new file at a deleted path,  deleted,     new,     false, NONE",
    "a lock file returns,           short-lived, final,   false, NONE"
  })
  void judgesAChangedFile(
      String name, String state, String found, boolean heldBefore, Evidence expected) {
    Author author = new Author(1, 0, false);
    Version indexed = author.write(null, file("final"), false, 1, 1);
    if (!state.equals("live")) {
      indexed = author.delete(indexed, Origin.DELETED, state.equals("deleted") ? 1L << 40 : 2, 2);
    }
    assertThat(RestoreRules.judge(indexed, file(found), heldBefore)).as(name).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"10, 10, false", "10, 11, true", "99, 11, true", "100, 1000, false"})
  void holdsMoreThanTenDeletions(int maxDeletePercent, long files, boolean held) {
    assertThat(RestoreRules.mustHoldDeletions(maxDeletePercent, files)).isEqualTo(held);
  }

  private static Content file(String text) {
    return new Content(Content.Type.FILE, Bytes.utf8(text), text.length(), 0, 0644, "www", "www");
  }
}
