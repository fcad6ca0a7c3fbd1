package io.ssyncd.files.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.log.Outcome;
import io.ssyncd.session.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class FileSetVersionHistoryTest {
  private final List<String> changed = new ArrayList<>();
  private final FileSetVersionTable table = new FileSetVersionTable(changed::add);
  private long index;

  private Outcome apply(FileSetLogEntry step) {
    return table.apply(++index, index * 1000, step.encode().toArray());
  }

  private static FileSetLogEntry stageEntry(long after, String tree) {
    return new FileSetLogEntry.StageVersion(
        "web", after, Hash.of(Bytes.utf8(tree).toArray()), "lb1", "", 2, tree.startsWith("dry"));
  }

  private static FileSetLogEntry stateChangeEntry(long version, RolloutState to) {
    return new FileSetLogEntry.SetRolloutState(
        "web", version, to, to == RolloutState.PROVEN ? "" : "why");
  }

  /** Moves a new version through the states STAGED, LIVE and PROVEN, and returns its number. */
  private long publishSuccessfulVersion(String tree) {
    assertThat(apply(stageEntry(table.historyOf("web").newestVersionNumber(), tree)))
        .isEqualTo(Outcome.APPLIED);
    long number = index;
    assertThat(apply(stateChangeEntry(number, RolloutState.LIVE))).isEqualTo(Outcome.APPLIED);
    assertThat(apply(stateChangeEntry(number, RolloutState.PROVEN))).isEqualTo(Outcome.APPLIED);
    return number;
  }

  @Test
  void versionMovesFromStagedToLiveToRolledBack() {
    long first = publishSuccessfulVersion("a");
    assertThat(apply(stageEntry(first, "b"))).isEqualTo(Outcome.APPLIED);
    long second = index;
    FileSetVersion staged = table.historyOf("web").versionBeingRolledOut();
    assertThat(staged.number()).isEqualTo(second);
    assertThat(staged.base()).isEqualTo(first);
    assertThat(staged.atMs()).isEqualTo(second * 1000);
    assertThat(table.historyOf("web").currentVersionNumber()).isEqualTo(first);

    apply(stateChangeEntry(second, RolloutState.LIVE));
    assertThat(table.historyOf("web").currentVersionNumber()).isEqualTo(second);
    apply(stateChangeEntry(second, RolloutState.BACK));
    assertThat(table.historyOf("web").currentVersionNumber()).isEqualTo(first);
    assertThat(table.historyOf("web").versionBeingRolledOut()).isNull();
    assertThat(table.historyOf("web").find(second).why()).isEqualTo("why");
    assertThat(changed).hasSize(6).containsOnly("web");
  }

  @Test
  void secondOfTwoConcurrentPublishesIsRejectedAsConflict() {
    long first = publishSuccessfulVersion("a");
    assertThat(apply(stageEntry(first, "b"))).isEqualTo(Outcome.APPLIED);
    long second = index;
    assertThat(apply(stageEntry(first, "c"))).isEqualTo(Outcome.CONFLICT);
    assertThat(apply(stageEntry(second, "c"))).as("while one is open").isEqualTo(Outcome.CONFLICT);
    apply(stateChangeEntry(second, RolloutState.DROPPED));
    assertThat(apply(stageEntry(first, "c"))).as("who knew too little").isEqualTo(Outcome.CONFLICT);
    assertThat(apply(stageEntry(second, "c"))).isEqualTo(Outcome.APPLIED);
  }

  @Test
  void duplicateEntryIsAppliedOnlyOnce() {
    long first = publishSuccessfulVersion("a");
    FileSetLogEntry again = stageEntry(first, "b");
    apply(again);
    long second = index;
    assertThat(apply(again)).isEqualTo(Outcome.DUPLICATE);
    apply(stateChangeEntry(second, RolloutState.DROPPED));
    assertThat(apply(again)).isEqualTo(Outcome.DUPLICATE);
    assertThat(apply(stateChangeEntry(second, RolloutState.DROPPED))).isEqualTo(Outcome.DUPLICATE);
    assertThat(apply(stateChangeEntry(second, RolloutState.LIVE))).isEqualTo(Outcome.CONFLICT);
    for (String tree : List.of("c", "d", "e")) {
      publishSuccessfulVersion(tree);
    }
    long current = table.historyOf("web").currentVersionNumber();
    assertThat(apply(again)).isNotEqualTo(Outcome.APPLIED);
    assertThat(apply(stateChangeEntry(first, RolloutState.LIVE))).isEqualTo(Outcome.CONFLICT);
    assertThat(table.historyOf("web").currentVersionNumber()).isEqualTo(current);
  }

  @Test
  void dryRunVersionCannotBeActivated() {
    apply(stageEntry(0, "dry"));
    assertThat(apply(stateChangeEntry(index, RolloutState.LIVE))).isEqualTo(Outcome.CONFLICT);
    assertThat(apply(stateChangeEntry(1, RolloutState.DROPPED))).isEqualTo(Outcome.APPLIED);
  }

  @Test
  void rejectedVersionsDoNotPushSuccessfulOnesOutOfHistory() {
    List<Long> proven = new ArrayList<>();
    for (String tree : List.of("a", "b", "c")) {
      proven.add(publishSuccessfulVersion(tree));
    }
    for (int i = 0; i < 5; i++) {
      apply(stageEntry(table.historyOf("web").newestVersionNumber(), "bad" + i));
      apply(stateChangeEntry(index, RolloutState.DROPPED));
    }
    List<FileSetVersion> kept = table.historyOf("web").all();
    assertThat(kept).hasSize(4).isSortedAccordingTo((a, b) -> Long.compare(a.number(), b.number()));
    assertThat(
            kept.stream()
                .filter(each -> each.state() == RolloutState.PROVEN)
                .map(FileSetVersion::number))
        .containsExactlyElementsOf(proven.subList(1, 3));
  }

  @Test
  void snapshotAndLogReplayProduceSameState() throws IOException {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    Random random = new Random(seed);
    FileSetVersionTable other = new FileSetVersionTable(set -> {});
    for (int i = 0; i < 400; i++) {
      long some = Math.max(0, table.historyOf("web").newestVersionNumber() - random.nextInt(3));
      RolloutState to = RolloutState.values()[random.nextInt(RolloutState.values().length)];
      FileSetLogEntry step =
          random.nextBoolean()
              ? stageEntry(some, "t" + random.nextInt(4))
              : stateChangeEntry(some, to);
      Outcome outcome = apply(step);
      assertThat(other.apply(index, index * 1000, step.encode().toArray()))
          .as("seed %d", seed)
          .isEqualTo(outcome);
      if (random.nextInt(20) == 0) {
        ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
        table.writeSnapshot(snapshot);
        other = new FileSetVersionTable(set -> {});
        ByteArrayInputStream in = new ByteArrayInputStream(snapshot.toByteArray());
        other.readSnapshot(in);
        assertThat(in.available()).isZero();
      }
      assertThat(other.historiesByFileSet())
          .as("seed %d", seed)
          .isEqualTo(table.historiesByFileSet());
      assertThat(other.stateDigest()).as("seed %d", seed).isEqualTo(table.stateDigest());
      assertThat(table.historyOf("web").all().size()).as("seed %d", seed).isLessThanOrEqualTo(4);
    }
  }

  @Test
  void rejectsNewFileSetWhenMaximumCountIsReached() {
    for (int i = 0; i < FileSetVersionTable.MAX_SETS; i++) {
      Hash tree = Hash.of(new byte[] {(byte) i});
      assertThat(apply(new FileSetLogEntry.StageVersion("set" + i, 0, tree, "lb1", "", 1, false)))
          .isEqualTo(Outcome.APPLIED);
    }
    assertThat(apply(stageEntry(0, "a"))).isEqualTo(Outcome.CONFLICT);
  }

  @Test
  void skipsCorruptLogEntryButThrowsOnNewerFormat() {
    byte[] good = stageEntry(0, "a").encode().toArray();
    byte[] cut = Arrays.copyOf(good, good.length - 1);
    assertThat(table.apply(1, cut)).isEqualTo(Outcome.MALFORMED);
    assertThat(table.apply(2, new byte[0])).isEqualTo(Outcome.MALFORMED);
    good[0] = 2;
    assertThatIllegalStateException().isThrownBy(() -> table.apply(3, good));
    assertThat(table.historiesByFileSet()).isEmpty();
  }
}
