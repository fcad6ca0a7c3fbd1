package io.ssyncd.directories.merge;

import static io.ssyncd.directories.merge.MergeRules.reasonToKeep;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.merge.Content.Type;
import io.ssyncd.directories.merge.Version.Origin;
import io.ssyncd.directories.merge.VersionVector.Dot;
import io.ssyncd.session.Bytes;
import org.junit.jupiter.api.Test;

class MergeRulesTest {
  private static final long A = 1;
  private static final long B = 2;
  private static final long C = 3;
  private static final Content DIRECTORY =
      new Content(Type.DIRECTORY, Bytes.EMPTY, 0, 10, 0755, "www", "www");

  private long counter;

  @Test
  void anEditWinsAgainstItsPredecessorDespiteAnEarlierTime() {
    Version first = write(null, A, "one", 20);
    Version second = write(first, B, "two", 10);
    assertWins(second, first, Reason.REPLACED);
  }

  @Test
  void theLaterTimeDecidesAConflictAndThenTheWriter() {
    assertWins(write(null, A, "one", 20), write(null, B, "two", 10), Reason.CONFLICT);
    assertWins(write(null, B, "two", 10), write(null, A, "one", 10), Reason.CONFLICT);
  }

  @Test
  void equalContentsAreNoConflict() {
    assertWins(write(null, A, "same", 20), write(null, B, "same", 10), null);
  }

  @Test
  void anEditBeatsAConcurrentDeletion() {
    Version base = write(null, A, "one", 20);
    assertWins(delete(base, B), base, Reason.DELETED);
    assertWins(write(base, A, "two", 10), delete(base, B), null);
  }

  @Test
  void aDirectoryBeatsALaterFile() {
    Version winner = Version.after(null, Origin.WRITTEN, DIRECTORY, dot(A));
    assertWins(winner, write(null, B, "two", 20), Reason.CONFLICT);
  }

  @Test
  void keepsAWriteAsideIfOnlyAnEqualConcurrentWriteWasRemoved() {
    Version theirs = write(null, B, "same", 20);
    Version merged = merge(write(null, A, "same", 10), theirs);

    assertWins(delete(theirs, B), merged, Reason.CONFLICT);
    assertWins(write(theirs, B, "other", 30), merged, Reason.CONFLICT);
    assertWins(delete(merged, B), merged, Reason.DELETED);
  }

  @Test
  void trashesAFoundFileOnlyIfItIsTheDeletedOne() {
    Version deleted = delete(write(null, A, "one", 10), A);

    assertWins(deleted, found("one", 10), Reason.DELETED);
    assertWins(deleted, found("one", 20), Reason.CONFLICT);
    assertWins(deleted, found("two", 10), Reason.CONFLICT);
  }

  @Test
  void aDeletedFileDoesNotReturnThroughAnUnrelatedDeletion() {
    Version file = write(null, A, "one", 10);
    Version unrelated = delete(write(null, C, "two", 20), C);
    Version deleted = merge(delete(file, A), unrelated);
    Version stale = merge(merge(file, unrelated), found("three", 30));

    assertWins(deleted, stale, Reason.DELETED);
  }

  @Test
  void newAttributesLoseAgainstADeletionThatWasMergedWithAnOlderOne() {
    Version base = write(null, C, "one", 25);
    Version edit = write(base, A, "two", 20);
    Version olderDeletion = delete(base, C);
    Version bothDeletions = merge(delete(edit, A), olderDeletion);
    Author author = new Author(B, -1, /* joining= */ false);
    Version touched = author.write(edit, file("two", 30), /* found= */ false, 0, ++counter);

    assertThat(bothDeletions.dot()).isEqualTo(olderDeletion.dot());
    assertWins(bothDeletions, merge(touched, olderDeletion), Reason.DELETED);
  }

  @Test
  void aSweptTombstoneStopsCirculating() {
    Author author = new Author(A, -1, /* joining= */ false);
    Version file = author.write(null, file("one", 10), /* found= */ false, 1000, 1);
    Version tombstone = author.delete(file, Origin.DELETED, 2000, 2);
    assertThat(merge(tombstone, merge(null, tombstone))).isEqualTo(tombstone);

    for (int hop = 0; hop < Version.MAX_HOPS; hop++) {
      assertThat(tombstone.allowsEarlySweep()).isTrue();
      tombstone = merge(null, tombstone);
    }
    assertThat(tombstone.allowsEarlySweep()).isFalse();
  }

  @Test
  void aKeptDirectoryLosesAgainstAConcurrentFile() {
    Version directory = Version.after(null, Origin.WRITTEN, DIRECTORY, dot(A));
    Version deleted = delete(directory, A);
    assertWins(
        write(deleted, A, "one", 5), MergeRules.keepDirectory(directory, deleted, dot(B)), null);
  }

  @Test
  void aRejectionSparesTheFileOfAnEarlierMember() {
    Version earlier = Version.after(null, Origin.FOUND, file("one", 10), dot(-1));
    Version later = Version.after(null, Origin.FOUND, DIRECTORY, dot(-2));
    Version rejected = MergeRules.reject(later, DIRECTORY, dot(B));

    assertWins(earlier, rejected, null);
    assertWins(earlier, MergeRules.keepDirectory(later, rejected, dot(C)), null);
  }

  private static void assertWins(Version winner, Version loser, Reason reason) {
    Version merged = merge(loser, winner);
    assertThat(merged.dot()).isEqualTo(winner.dot());
    assertThat(merge(winner, loser)).isEqualTo(merged);
    assertThat(reasonToKeep(loser, merged)).isEqualTo(reason);
    assertThat(reasonToKeep(winner, merged)).isNull();
  }

  private Version write(Version previous, long writer, String text, long modified) {
    return Version.after(previous, Origin.WRITTEN, file(text, modified), dot(writer));
  }

  private Version delete(Version previous, long writer) {
    return Version.after(previous, Origin.DELETED, previous.content(), dot(writer));
  }

  private Version found(String text, long modified) {
    return Version.after(null, Origin.FOUND, file(text, modified), dot(B));
  }

  private Dot dot(long writer) {
    return new Dot(writer, ++counter);
  }

  private static Content file(String text, long modified) {
    return new Content(Type.FILE, Bytes.utf8(text), text.length(), modified, 0644, "www", "www");
  }

  private static Version merge(Version local, Version remote) {
    return MergeRules.merge(local, remote);
  }
}
