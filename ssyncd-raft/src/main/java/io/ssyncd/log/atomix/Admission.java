package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.net.Transport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Forms or joins a cluster when this member starts without a Raft log. It polls the configured
 * members until one of these cases applies:
 *
 * <ul>
 *   <li>A majority, including this member, has no log, and no reachable member has one. These
 *       members form a new cluster from the configuration.
 *   <li>Another member has a log and lists this member. This member adopts that member list and
 *       copies the log. If it is already a voter, it has lost its data directory and first needs
 *       responses from enough other voters, see {@link LostLogGuard}.
 * </ul>
 *
 * <p>A member that is not listed, or gets no responses, keeps polling and never forms a cluster
 * alone. Runs on the thread of {@link Peers}.
 */
final class Admission {
  private static final Logger log = LoggerFactory.getLogger(Admission.class);

  private static final String SUBJECT = "ssyncd-meet";
  private static final Duration ASK = Duration.ofMillis(100);
  private static final Duration ANSWER = Duration.ofSeconds(1);
  private static final byte[] NONE = new byte[0];

  private final LogConfig config;
  private final Transport transport;
  private final Membership membership;
  private final Embedding embedding;
  private final ScheduledExecutorService thread;
  private final Map<String, ClusterInfo> met = new HashMap<>();
  private volatile boolean admitted;
  private volatile @Nullable String waiting;

  Admission(
      LogConfig config,
      Transport transport,
      Membership membership,
      Embedding embedding,
      ScheduledExecutorService thread) {
    this.config = config;
    this.transport = transport;
    this.membership = membership;
    this.embedding = embedding;
    this.thread = thread;
  }

  /**
   * Starts serving cluster state requests. If this member has no Raft log, also starts forming or
   * joining a cluster.
   */
  void start() {
    transport.handle(
        SUBJECT, (from, bytes) -> embedding.place().clusterInfo().thenApply(ClusterInfo::encode));
    if (embedding.place().formed()) {
      admitted = true;
    } else if (config.members().size() == 1) {
      admit(null, LastEntry.EMPTY, 0);
    } else {
      thread.execute(this::ask);
    }
  }

  void stop() {
    transport.unhandle(SUBJECT);
  }

  /**
   * Returns why this member cannot join its cluster yet, or null if it has joined or no peer has
   * responded.
   */
  @Nullable String waiting() {
    return admitted ? null : waiting;
  }

  /** Returns whether this member has formed or joined its cluster. */
  boolean admitted() {
    return admitted;
  }

  private void ask() {
    if (admitted || thread.isShutdown()) {
      return;
    }
    List<String> others = others(membership.roster().members().keySet());
    met.keySet().retainAll(others);
    for (String other : others) {
      var unused =
          transport
              .ask(other, SUBJECT, NONE, ANSWER)
              .whenCompleteAsync((bytes, error) -> answered(other, bytes), thread);
    }
    var unused = thread.schedule(this::ask, ASK.toMillis(), TimeUnit.MILLISECONDS);
  }

  private List<String> others(Iterable<String> members) {
    List<String> others = new ArrayList<>();
    members.forEach(
        member -> {
          if (!member.equals(config.member())) {
            others.add(member);
          }
        });
    return others;
  }

  private void answered(String other, byte @Nullable [] bytes) {
    if (admitted) {
      return;
    }
    try {
      if (bytes == null) {
        met.remove(other);
      } else {
        met.put(other, ClusterInfo.decode(bytes));
        decide();
      }
    } catch (IllegalArgumentException e) {
      log.warn("Ignoring an invalid response from {}: {}.", other, e.getMessage());
    } catch (RuntimeException e) {
      log.error("This member failed to join its cluster.", e);
    }
  }

  private void decide() {
    ClusterInfo best =
        met.values().stream()
            .filter(ClusterInfo::formed)
            .max(Comparator.comparing((ClusterInfo one) -> one.configuration().index()))
            .orElse(null);
    if (best != null) {
      join(best);
    } else if (met.size() + 1 > config.members().size() / 2) {
      log.info("{} is forming a new cluster with {}.", config.member(), met.keySet());
      admit(null, LastEntry.EMPTY, 0);
    }
  }

  private void join(ClusterInfo best) {
    membership.adopt(best.roster());
    String self = config.member();
    if (!best.configuration().types().containsKey(self)) {
      waiting = self + " is not a member of this cluster yet";
    } else if (!best.configuration().votes(self)) {
      log.info("{} was added to the cluster and is copying the Raft log from the leader.", self);
      admit(best, LastEntry.EMPTY, best.term());
    } else {
      rejoin(best);
    }
  }

  private void rejoin(ClusterInfo best) {
    List<String> voters = others(best.configuration().voters());
    int needed = Math.min(voters.size(), (voters.size() + 1) / 2 + 1);
    List<ClusterInfo> heard =
        voters.stream().map(met::get).filter(java.util.Objects::nonNull).toList();
    if (heard.size() < needed) {
      waiting =
          String.format(
              "%s is new or has lost its Raft log, so it waits until %d of the members %s are"
                  + " reachable (reachable now: %d)",
              config.member(), needed, voters, heard.size());
      return;
    }
    LastEntry owed =
        heard.stream().map(ClusterInfo::end).max(Comparator.naturalOrder()).orElse(LastEntry.EMPTY);
    long term = heard.stream().mapToLong(ClusterInfo::term).max().orElse(0);
    log.info(
        "{} is rejoining with an empty Raft log. It votes normally again once it has copied the log"
            + " up to entry {}.",
        config.member(),
        owed.index());
    admit(best, owed, term);
  }

  private void admit(@Nullable ClusterInfo by, LastEntry owed, long term) {
    admitted = true;
    waiting = null;
    embedding.place().form(by == null ? null : by.configuration(), owed, term);
  }
}
