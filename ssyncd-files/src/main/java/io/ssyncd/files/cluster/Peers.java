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
 * Caches the state of the file sets on the other members. Each member publishes a digest of its
 * states, and this class requests the full states when that digest changes. Thread-safe.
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

  /**
   * A member's last response, the time of its arrival, and the state digest that the member had
   * published at that time.
   */
  private record Heard(SortedMap<String, MemberState> states, long atNanos, Bytes notice) {}

  /**
   * Creates an empty cache.
   *
   * @param own supplies the state of this member's file sets
   */
  Peers(ClusterLink link, Supplier<SortedMap<String, MemberState>> own, Tuning tuning) {
    this.link = link;
    this.own = own;
    this.tuning = tuning;
  }

  /** Sets the callback that runs whenever a member has responded with its states. */
  void onNews(Runnable runs) {
    news = runs;
  }

  /**
   * Publishes this member's state digest, and requests the states of members whose cached states
   * are outdated.
   *
   * @param urgent whether to query all reachable balancers regardless of their digests
   */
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

  /**
   * Requests the file set states of all reachable balancers now. The future completes when every
   * request has succeeded or failed.
   */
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

  /** Returns the names of the file sets that any member holds, including this member. */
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

  /**
   * Restarts the timeout after which a silent member counts as absent. Call this when polling
   * resumes after a pause.
   */
  void forgive() {
    sinceNanos = System.nanoTime();
  }

  /**
   * Returns the state of a file set on a member, or null if the member lacks the file set or has
   * never reported.
   */
  @Nullable MemberState state(ClusterLink.Member member, String set) {
    return states(member).get(set);
  }

  /**
   * Returns whether the member has ever reported the state of its file sets. Always true for this
   * member.
   */
  boolean isHeard(ClusterLink.Member member) {
    return member.self() || heard.containsKey(member.name());
  }

  /** Returns the file set states that a member last reported, by file set name. */
  SortedMap<String, MemberState> states(ClusterLink.Member member) {
    Heard last = heard.get(member.name());
    return member.self() ? own.get() : last == null ? Collections.emptySortedMap() : last.states;
  }

  /**
   * Returns the members that are configured to hold a file set, whether reachable or not.
   *
   * @param set null if this member lacks the file set; all balancers are then returned
   */
  static List<ClusterLink.Member> members(ClusterLink link, @Nullable FileSet set) {
    return link.members().stream()
        .filter(member -> !member.witness())
        .filter(
            member ->
                set == null || set.members().isEmpty() || set.members().contains(member.name()))
        .toList();
  }

  /**
   * Returns the members that a new version must wait for. Omits members that have been silent for
   * too long or do not have the file set configured.
   */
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
