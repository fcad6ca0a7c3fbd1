package io.ssyncd.system.leases;

import static java.util.Objects.requireNonNull;

import io.ssyncd.system.leases.DamageCluster.Member;
import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * One round of {@link RandomDamageTest}: a fault, the documented repair, and the check. All members
 * run and count as undamaged before and after it.
 */
final class DamageRound {
  enum Fault {
    DAMAGE_RUNNING(3),
    DAMAGE_STOPPED(3),
    POWER_CUT(2),
    FULL_DISK(1),
    SLOW_CATCH_UP(1),
    REPLACE_MEMBER(1),
    ROLL_BACK(1);

    final int weight;

    Fault(int weight) {
      this.weight = weight;
    }

    boolean needsPeers() {
      return this == SLOW_CATCH_UP || this == ROLL_BACK;
    }
  }

  /** Long enough for several elections. */
  private static final Duration OUTAGE = Duration.ofSeconds(3);

  private final DamageCluster cluster;
  private final List<Member> members;
  private final Random random;
  private final Consumer<String> tally;
  private final int minority;

  DamageRound(DamageCluster cluster, Random random, Consumer<String> tally) {
    this.cluster = cluster;
    this.members = cluster.members;
    this.random = random;
    this.tally = tally;
    this.minority = members.size() / 2;
  }

  /**
   * Returns false if the cluster's only member has rightly halted, so that nothing can repair it.
   */
  boolean run(Fault fault) throws Exception {
    if (fault == Fault.SLOW_CATCH_UP || random.nextInt(6) == 0) {
      Duration roundTrip = millis(10, 50);
      cluster.note("set the round trip to " + roundTrip.toMillis() + " ms");
      members.forEach(member -> member.setRoundTrip(roundTrip));
    }
    switch (fault) {
      case DAMAGE_RUNNING -> damageRunning(drawVictims());
      case DAMAGE_STOPPED -> damageStopped(drawVictims());
      case POWER_CUT ->
          cutPowerAfterAcknowledgement(random.nextInt(3) == 0 ? members : drawVictims());
      case FULL_DISK -> fillDisks(drawVictims());
      case SLOW_CATCH_UP -> catchUp(drawVictims());
      case REPLACE_MEMBER -> replaceMember();
      case ROLL_BACK -> rollBack(drawVictims().subList(0, 1));
    }
    if (minority == 0 && cluster.running().isEmpty()) {
      return false;
    }
    members.forEach(member -> member.setRoundTrip(Duration.ZERO));
    cluster.check();
    return true;
  }

  /** A lagging follower makes the leader read its stored log or snapshot. */
  private void damageRunning(List<Member> victims) throws Exception {
    List<Member> lagging = draw(without(members, victims), random.nextInt(2));
    if (!lagging.isEmpty()) {
      fallBehind(lagging);
    }
    damage(victims);
    cluster.start(lagging);
    cluster.awaitProgress();
    if (random.nextBoolean()) {
      fillSegment();
    }
    // Damage that is still unnoticed must not add up to a damaged majority in later rounds.
    List<Member> survivors = victims.stream().filter(Member::isRunning).toList();
    stop(survivors);
    cluster.start(survivors);
    repair(victims);
  }

  private void damageStopped(List<Member> victims) throws Exception {
    if (random.nextBoolean()) {
      fillSegment();
    }
    stop(victims);
    damage(victims);
    cluster.start(victims);
    repair(victims);
  }

  private void damage(List<Member> victims) throws IOException {
    for (Member victim : victims) {
      victim.damage = FileDamage.inflict(victim.data(), new Random(random.nextLong()));
      cluster.note("damage " + victim + ": " + victim.damage);
    }
  }

  /**
   * Gives each halted member an empty directory, one at a time and while the others have a leader.
   */
  private void repair(List<Member> victims) throws Exception {
    cluster.awaitProgress();
    for (Member victim : victims) {
      FileDamage damage = requireNonNull(victim.damage);
      victim.damage = null;
      tally.accept(damage.category() + (victim.isRunning() ? ": continued" : ": halted"));
      if (!victim.isRunning() && minority > 0) {
        // The messages about the Raft log advise to keep the rest of the data directory.
        cluster.note("empty the directory of " + victim);
        command("rm", "-r", victim.data().resolve(damage.file().startsWith("log") ? "log" : ""));
        startAndAwaitProgress(List.of(victim));
      }
    }
  }

  /** Slow flushes leave the time to cut the power between an early response and its flush. */
  private void cutPowerAfterAcknowledgement(List<Member> victims) throws Exception {
    if (random.nextInt(3) == 0) {
      // This also starts a snapshot, which the power cut may interrupt.
      fillSegment();
    }
    victims.forEach(victim -> victim.disk.setFlushDelay(millis(30, 120)));
    for (int writes = 2 + random.nextInt(3); writes > 0; writes--) {
      cluster.awaitAcknowledgement(victims);
    }
    cutPower(victims);
    victims.forEach(victim -> victim.disk.setFlushDelay(Duration.ZERO));
    // Any majority must have all acknowledged writes.
    List<Member> late = draw(victims, random.nextInt(minority + 1));
    startAndAwaitProgress(without(victims, late));
    if (!late.isEmpty()) {
      startAndAwaitProgress(late);
    }
  }

  private void cutPower(List<Member> victims) throws IOException {
    cluster.kill(victims);
    for (Member victim : victims) {
      cluster.note("cut the power of " + victim);
      victim.disk.cutPower();
    }
  }

  /** The only repair is to free the space, and to start the members that have halted. */
  private void fillDisks(List<Member> victims) throws Exception {
    for (Member victim : victims) {
      cluster.note("fill the disk of " + victim);
      victim.diskFull = true;
      victim.disk.fill();
    }
    if (random.nextBoolean()) {
      cluster.note("fill a segment");
      cluster.execute(draw(without(cluster.running(), victims), 1), "fill-segment");
    }
    cluster.awaitPauseOrExit(victims);
    if (random.nextInt(3) == 0) {
      cluster.kill(victims);
      cluster.start(victims);
      cluster.awaitPauseOrExit(victims);
    }
    cluster.awaitProgress();
    for (Member victim : victims) {
      victim.disk.free();
      victim.diskFull = false;
    }
    startAndAwaitProgress(without(victims, cluster.running()));
  }

  /** A power cut on either side, or a newer snapshot, may interrupt the transfer. */
  private void catchUp(List<Member> lagging) throws Exception {
    fallBehind(lagging);
    List<Member> sender = List.of(cluster.awaitLeader());
    cluster.start(lagging);
    cluster.runFor(millis(0, 400));
    if (random.nextBoolean()) {
      List<Member> victims = random.nextBoolean() ? sender : lagging;
      cutPower(victims);
      cluster.start(victims);
    } else {
      fillSegment();
    }
    cluster.awaitProgress();
  }

  private void fallBehind(List<Member> lagging) throws Exception {
    stop(lagging);
    fillSegment();
    if (random.nextInt(3) > 0) {
      cluster.compact();
    }
  }

  /** The members that miss both changes are then needed for the quorum. */
  private void replaceMember() throws Exception {
    List<Member> absent = minority == 0 ? List.of() : drawVictims();
    List<Member> leaving = draw(members, 1);
    stop(absent);
    List<Member> joining = List.of(cluster.createMember());
    changeMembership("add " + joining.get(0));
    startAndAwaitProgress(joining);
    cluster.awaitVoters();
    leaving.get(0).removed = true;
    members.removeAll(leaving);
    changeMembership("remove " + leaving.get(0));
    cluster.awaitVoters();
    if (minority == 0) {
      cutPowerAfterAcknowledgement(members);
    } else {
      if (random.nextBoolean()) {
        fillSegment();
        cluster.compact();
      }
      cluster.awaitProgress();
      List<Member> informed = draw(without(cluster.running(), joining), minority);
      stop(informed);
      // If the removed member was absent, it returns too, and still regards itself as a voter.
      startAndAwaitProgress(absent);
      startAndAwaitProgress(informed);
    }
    cluster.kill(leaving);
  }

  private void changeMembership(String change) throws Exception {
    cluster.note(change);
    cluster.execute(draw(cluster.running(), 1), change);
  }

  /**
   * Either all other members have the writes that the victim forgets, or they have all seen it
   * start after the copy was taken. No algorithm can make the remaining rollbacks safe.
   */
  private void rollBack(List<Member> victims) throws Exception {
    Member victim = victims.get(0);
    Path copy = victim.disk.root().resolve("copy");
    boolean restarts = random.nextInt(3) > 0;
    cluster.note("copy the directory of " + victim);
    if (restarts) {
      stop(victims);
      command("cp", "-a", victim.data(), copy);
      startAndAwaitProgress(victims);
    } else {
      victim.process().suspend();
      cluster.await(
          "all threads to stop",
          () ->
              command("ps", "-Lo", "state=", victim.process().pid()).lines().allMatch("T"::equals));
      command("cp", "-a", victim.data(), copy);
      victim.process().resume();
    }
    // The copy must survive a power cut.
    command("sync", "-f", copy);
    fillSegment();
    cluster.awaitProgress();
    List<Member> outdated = draw(without(members, victims), restarts ? minority : 0);
    stop(restarts ? outdated : victims);
    cluster.awaitProgress();
    if (restarts) {
      stop(cluster.running());
    }
    cluster.note("roll back " + victim);
    command("rm", "-r", victim.data());
    command("mv", copy, victim.data());

    if (restarts) {
      // This majority lacks acknowledged writes, so it must not elect a leader.
      cluster.start(victims);
      cluster.start(outdated);
      cluster.runFor(OUTAGE);
    }
    startAndAwaitProgress(without(members, cluster.running()));
  }

  private void fillSegment() throws Exception {
    cluster.note("fill a segment");
    cluster.execute(draw(cluster.running(), 1), "fill-segment");
  }

  /** Favours the clean shutdown, which needs no new JVM. */
  private void stop(List<Member> some) throws Exception {
    switch (random.nextInt(6)) {
      case 0 -> cutPower(some);
      case 1 -> cluster.kill(some);
      default -> cluster.shutDown(some);
    }
  }

  private void startAndAwaitProgress(List<Member> some) throws Exception {
    cluster.start(some);
    cluster.awaitProgress();
  }

  /** Draws a minority, or the only member. The leader comes first in half of the draws. */
  private List<Member> drawVictims() throws Exception {
    Member leader = cluster.awaitLeader();
    cluster.note(leader + " leads " + members);
    List<Member> order = draw(without(members, List.of(leader)), members.size());
    order.add(random.nextBoolean() ? 0 : order.size(), leader);
    return order.subList(0, 1 + random.nextInt(Math.max(1, minority)));
  }

  /** Uses exactly one random number, so that later draws do not depend on which members run. */
  private List<Member> draw(List<Member> from, int atMost) {
    List<Member> shuffled = new ArrayList<>(from);
    Collections.shuffle(shuffled, new Random(random.nextLong()));
    return shuffled.subList(0, Math.min(atMost, shuffled.size()));
  }

  private Duration millis(int from, int to) {
    return Duration.ofMillis(random.nextInt(from, to));
  }

  private static List<Member> without(List<Member> all, List<Member> excluded) {
    return all.stream().filter(member -> !excluded.contains(member)).toList();
  }

  private static String command(Object... words) {
    return ExternalCommand.run(Stream.of(words).map(Object::toString).toList())
        .assertSuccess()
        .stdout();
  }
}
