package io.ssyncd.embed;

import static io.ssyncd.embed.RecoveryRig.contents;
import static io.ssyncd.embed.RecoveryRig.map;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.RandomRecords;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Wipes, restores, re-addresses and restarts any members in any order. Every write has its own key,
 * so a member's keys may only grow until the operator moves its directory aside. {@code
 * -Dssyncd.seed} repeats the steps, but not their timing.
 *
 * <p>The test checks:
 *
 * <ol>
 *   <li>Two members that follow one leader hold the same entries.
 *   <li>No member loses an entry that it acknowledged or served, unless the test moved its
 *       directory aside.
 *   <li>After the test has followed the members' advice, all serve one history.
 * </ol>
 *
 * <p>{@code -Dssyncd.rounds} and {@code -Dssyncd.members} set the size. {@code
 * -Dssyncd.mishaps=RESTART,WIPE} selects some of the steps.
 */
@Tag("library")
class RandomRecoveryTest {
  private enum Mishap {
    RESTART,
    WIPE,
    RESTORE,
    READDRESS
  }

  private static final List<Mishap> MISHAPS =
      Arrays.stream(
              System.getProperty("ssyncd.mishaps", "RESTART,WIPE,RESTORE,READDRESS").split(",", -1))
          .map(Mishap::valueOf)
          .toList();
  private static final Duration BRIEF = Duration.ofMillis(1500);

  @TempDir Path directory;

  private final long seed = RandomRecords.seedOfThisRun();
  private final Random random = new Random(seed);
  private final List<String> history = new ArrayList<>();
  private final Map<String, Integer> totals = new TreeMap<>();

  /** The keys that each member's directory has acknowledged or has shown as committed. */
  private final Map<String, Set<String>> held = new HashMap<>();

  private final Map<String, List<String>> startedWith = new HashMap<>();
  private final Map<String, Path> restoreFrom = new HashMap<>();
  private final List<Path> backups = new ArrayList<>();
  private RecoveryRig rig;
  private int keyCount;

  @Test
  @Timeout(value = 60, unit = TimeUnit.MINUTES)
  void historiesNeverMerge() throws Exception {
    run(Integer.getInteger("ssyncd.members", 3), Integer.getInteger("ssyncd.rounds", 8));
  }

  @Test
  @Tag("soak")
  @Timeout(value = 60, unit = TimeUnit.MINUTES)
  void historiesNeverMergeIn300Rounds() throws Exception {
    run(random.nextBoolean() ? 3 : 5, 300);
  }

  private void run(int size, int rounds) throws Exception {
    rig = new RecoveryRig(directory, size);
    try {
      rig.names().forEach(name -> held.put(name, new HashSet<>()));
      repair();
      for (int round = 1; round <= rounds; round++) {
        history.add("round " + round);
        causeMishaps();
        writeAndCheck(BRIEF);
        if (random.nextInt(4) == 0 || round == rounds) {
          repair();
        }
      }
      System.out.println("seed " + seed + ", " + rounds + " rounds: " + totals);
    } catch (Exception | AssertionError e) {
      List<String> last = history.subList(Math.max(0, history.size() - 60), history.size());
      throw new AssertionError("seed " + seed + " failed after " + last + describeMembers(), e);
    } finally {
      rig.close();
    }
  }

  private void note(String step, Object subject) {
    history.add(step + " " + subject);
    totals.merge(step, 1, Integer::sum);
  }

  private List<String> randomSubset(double share) {
    List<String> names = new ArrayList<>(rig.names());
    Collections.shuffle(names, random);
    names.removeIf(name -> random.nextDouble() >= share);
    return names;
  }

  private <T> T oneOf(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private void causeMishaps() throws Exception {
    Mishap usual = oneOf(MISHAPS);
    int usualBackup = random.nextInt(1000);
    for (String name : randomSubset(0.6)) {
      Mishap mishap = random.nextInt(3) == 0 ? oneOf(MISHAPS) : usual;
      int backup = random.nextInt(5) == 0 ? random.nextInt(1000) : usualBackup;
      note(mishap.name(), name);
      rig.crash(name);
      if (mishap == Mishap.READDRESS) {
        rig.giveNewAddress(name);
      } else if (mishap != Mishap.RESTART) {
        moveAside(name);
      }
      if (mishap == Mishap.RESTORE) {
        restoreFrom.put(name, backups.get(backup % backups.size()));
      }
      if (random.nextInt(4) == 0) {
        start(name);
      }
    }
    for (String name : randomSubset(0.8)) {
      start(name);
      // The pauses let later steps hit every phase of a cluster's formation.
      Thread.sleep(random.nextInt(150));
      if (random.nextInt(8) == 0) {
        String victim = oneOf(rig.names());
        note("crash", victim);
        rig.crash(victim);
      }
    }
  }

  private void moveAside(String name) throws Exception {
    rig.moveAside(name);
    held.get(name).clear();
    restoreFrom.remove(name);
  }

  private void start(String name) throws Exception {
    if (rig.member(name) == null) {
      note("start", name);
      startedWith.put(name, rig.configuration());
      rig.start(
          name,
          builder -> {
            builder.requestTimeout(Duration.ofSeconds(3));
            if (restoreFrom.containsKey(name)) {
              builder.restoreFrom(restoreFrom.get(name));
            }
          });
    }
  }

  /** Returns the members that catch up with a leader in time. */
  private List<ClusterMember> caughtUp(Duration timeout) throws InterruptedException {
    List<ClusterMember> members = new ArrayList<>();
    long deadline = System.nanoTime() + timeout.toNanos();
    for (ClusterMember member : rig.running.values()) {
      try {
        member.awaitLeader(Duration.ofNanos(Math.max(200_000_000, deadline - System.nanoTime())));
        members.add(member);
      } catch (ClusterUnavailableException e) {
        totals.merge("members without a leader", 1, Integer::sum);
      }
    }
    return members;
  }

  private void writeAndCheck(Duration timeout) throws Exception {
    if (rig.running.size() <= rig.names().size() / 2) {
      return;
    }
    // A write of unknown outcome could still take effect between the reads of two members.
    boolean settled = true;
    for (ClusterMember member : caughtUp(timeout)) {
      for (int count = new Random(seed + keyCount).nextInt(8); count >= 0; count--) {
        String key = "key-" + keyCount++;
        if (succeeds(map(member).put(key, member.name()))) {
          held.get(member.name()).add(key);
          totals.merge("acknowledged writes", 1, Integer::sum);
        } else {
          settled = false;
          break;
        }
      }
    }
    Map<String, Set<String>> keysByLeader = new HashMap<>();
    for (ClusterMember member : rig.running.values()) {
      Optional<String> leader = member.leadership().leader();
      if (leader.isPresent() && succeeds(map(member).getLatest("any"))) {
        Set<String> keys = contents(member).keySet();
        Set<String> lost = new HashSet<>(held.get(member.name()));
        lost.removeAll(keys);
        assertThat(lost).as("the acknowledged writes that %s lost", member.name()).isEmpty();
        held.get(member.name()).addAll(keys);
        if (settled) {
          assertThat(keys)
              .as("the keys of %s and of another follower of %s", member.name(), leader.get())
              .isEqualTo(keysByLeader.computeIfAbsent(leader.get(), unused -> keys));
          totals.merge("comparisons", 1, Integer::sum);
        }
      }
    }
  }

  private static boolean succeeds(CompletableFuture<?> request) {
    return request.handle((result, error) -> error == null).join();
  }

  /** Follows the members' advice, after which all must serve one history. */
  private void repair() throws Exception {
    note("repair", "");
    Random choices = new Random(random.nextLong());
    for (String name : rig.names()) {
      if (!rig.configuration().equals(startedWith.get(name))) {
        rig.crash(name);
      }
      start(name);
    }
    long deadline = System.nanoTime() + RecoveryRig.TIMEOUT.toNanos();
    while (caughtUp(BRIEF).size() < rig.names().size()) {
      assertThat(System.nanoTime() - deadline).as("the time until the repair ends").isNegative();
      if (!mention("cluster-differs", "different clusters").isEmpty()) {
        keepOneHistory(choices);
      } else if (mention("not-a-member", "the same backup").size() > rig.names().size() / 2) {
        restoreAll(backups.get(choices.nextInt(backups.size())));
      } else {
        writeAndCheck(Duration.ZERO);
      }
    }
    writeAndCheck(RecoveryRig.TIMEOUT);
    if (MISHAPS.contains(Mishap.RESTORE)) {
      backups.add(directory.resolve("backup-" + backups.size()));
      rig.member(oneOf(rig.names())).backup(backups.get(backups.size() - 1)).join();
    }
  }

  private List<String> mention(String code, String text) {
    return rig.names().stream()
        .filter(name -> rig.warning(name, code).orElse("").contains(text))
        .toList();
  }

  private void keepOneHistory(Random choices) throws Exception {
    List<Optional<String>> identities =
        rig.running.values().stream()
            .map(member -> member.raft.identity())
            .filter(Optional::isPresent)
            .toList();
    Optional<String> kept = identities.get(choices.nextInt(identities.size()));
    List<String> others = new ArrayList<>(rig.names());
    others.removeIf(name -> rig.member(name).raft.identity().equals(kept));
    note("choose a history and wipe", others);
    for (String name : others) {
      moveAside(name);
    }
    for (String name : others) {
      start(name);
    }
  }

  private void restoreAll(Path backup) throws Exception {
    note("give all members", backup.getFileName());
    for (String name : rig.names()) {
      moveAside(name);
      restoreFrom.put(name, backup);
    }
    for (String name : rig.names()) {
      start(name);
    }
  }

  private String describeMembers() {
    return rig.running.values().stream()
        .map(member -> "\n" + member.name() + ": " + member.node().status().warnings())
        .collect(Collectors.joining());
  }
}
