package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.Hash;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The members that hold files, and how their sets stand. Each publishes a digest of its own states;
 * who sees another one than before asks for them. Thread-safe.
 */
final class Peers {
  private static final Logger log = LoggerFactory.getLogger(Peers.class);

  private final ClusterLink link;
  private final Supplier<SortedMap<String, MemberState>> own;
  private final Tuning tuning;
  private final Map<String, Heard> heard = new ConcurrentHashMap<>();
  private final Set<String> asked = ConcurrentHashMap.newKeySet();
  private volatile Runnable news = () -> {};
  private volatile long sinceNanos = System.nanoTime();

  /** What a member answered, when, and what it had published then. */
  private record Heard(SortedMap<String, MemberState> states, long atNanos, Bytes notice) {}

  /**
   * Of the others nothing is known yet.
   *
   * @param own how the sets of this host stand
   */
  Peers(ClusterLink link, Supplier<SortedMap<String, MemberState>> own, Tuning tuning) {
    this.link = link;
    this.own = own;
    this.tuning = tuning;
  }

  /** Has something run whenever a member has answered. */
  void onNews(Runnable runs) {
    news = runs;
  }

  /** Tells how this host stands, and asks those that have news; all of them if it is urgent. */
  void poll(boolean urgent) {
    link.publish(Bytes.of(Hash.of(MemberState.encode(own.get())).bytes().toArray(), 0, 8));
    Map<String, Bytes> notices = link.notices();
    for (ClusterLink.Member member : link.members()) {
      Heard last = heard.get(member.name());
      Bytes notice = notices.getOrDefault(member.name(), Bytes.EMPTY);
      boolean due =
          urgent
              || last == null
              || !last.notice.equals(notice)
              || passed(last.atNanos, tuning.statesEvery());
      if (due
          && !member.self()
          && !member.witness()
          && member.reachable()
          && asked.add(member.name())) {
        ask(member.name(), notice);
      }
    }
  }

  /** Polls every reachable balancer, even if its state seems unchanged. */
  void pollAll() {
    poll(/* urgent= */ true);
  }

  private void ask(String member, Bytes notice) {
    var unused = fetch(member, notice).whenComplete((done, error) -> asked.remove(member));
  }

  /** Asks all reachable members now. The future completes when each has responded or failed. */
  CompletableFuture<Void> refresh() {
    return CompletableFuture.allOf(
        link.members().stream()
            .filter(member -> !member.self() && !member.witness() && member.reachable())
            .map(member -> fetch(member.name(), Bytes.EMPTY))
            .toArray(CompletableFuture[]::new));
  }

  private CompletableFuture<Void> fetch(String member, Bytes notice) {
    return link.ask(member, Question.states().encode())
        .thenAccept(answer -> hear(member, answer, notice))
        .exceptionally(
            error -> {
              log.debug("Could not get the state of the file sets from {}.", member, error);
              return null;
            });
  }

  /** Returns the names of the sets that any member holds, including this one. */
  SortedSet<String> setNames() {
    SortedSet<String> names = new TreeSet<>();
    link.members().forEach(member -> names.addAll(states(member).keySet()));
    return names;
  }

  private void hear(String member, byte[] answer, Bytes notice) {
    try {
      heard.put(member, new Heard(MemberState.decode(answer), System.nanoTime(), notice));
      news.run();
    } catch (IOException e) {
      log.warn(
          "{} reported the state of its file sets in a format that this release cannot read.",
          member,
          e);
    }
  }

  /** From now on it counts again for how long somebody is silent: nobody was asked before. */
  void forgive() {
    sinceNanos = System.nanoTime();
  }

  /** How a set stands on a member; null if it does not hold it, or was never heard. */
  @Nullable MemberState state(ClusterLink.Member member, String set) {
    return states(member).get(set);
  }

  /** Whether it has told anything of its sets. */
  boolean isHeard(ClusterLink.Member member) {
    return member.self() || heard.containsKey(member.name());
  }

  /** Returns the sets that a member last reported, by name. */
  SortedMap<String, MemberState> states(ClusterLink.Member member) {
    Heard last = heard.get(member.name());
    return member.self() ? own.get() : last == null ? Collections.emptySortedMap() : last.states;
  }

  /**
   * The members that are to hold a set, whether in reach or not.
   *
   * @param set null if this host does not hold it
   */
  static List<ClusterLink.Member> members(ClusterLink link, @Nullable FileSet set) {
    return link.members().stream()
        .filter(member -> !member.witness())
        .filter(
            member ->
                set == null || set.members().isEmpty() || set.members().contains(member.name()))
        .toList();
  }

  /** Those of them that are waited for: not those that are away, or do not know the set. */
  List<ClusterLink.Member> present(String name, @Nullable FileSet set) {
    return members(link, set).stream()
        .filter(member -> member.self() || !isAway(member.name()))
        .filter(member -> !isHeard(member) || state(member, name) != null)
        .toList();
  }

  private boolean isAway(String member) {
    Heard last = heard.get(member);
    boolean silent = last == null || passed(last.atNanos, tuning.away());
    return silent && passed(sinceNanos, tuning.away());
  }

  private static boolean passed(long sinceNanos, Duration most) {
    return System.nanoTime() - sinceNanos >= most.toNanos();
  }
}
