package io.ssyncd.node.members;

import io.ssyncd.node.Endpoint;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeState;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Scope;
import io.ssyncd.table.MarkedScopes;
import java.util.Collections;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * What a member tells the others about itself, beside the log.
 *
 * @param appliedIndex how far its table is
 * @param state where its promotion stands
 * @param holdsVip whether its host holds an address that traffic comes to
 * @param servedAlone whether it served without a majority and may hold what the cluster does not
 *     know
 * @param startedMs when its process started, wall-clock milliseconds since 1970
 * @param health its problems in the form of release 1.0.0
 * @param configurations digests of its farms' configurations, by farm
 * @param purged index of the end of the newest purge of which its files hold nothing any more; 0 if
 *     there was none
 * @param marked what its table was at the newest mark; null before the first
 * @param reads which forms it reads beyond those of the first release, see {@link UpgradeGate}
 * @param maintenance what operators switched off or on in the processes that it collects from, by
 *     farm, see {@link Endpoint#maintenance}
 * @param services what the state machines beside the table tell those of the others, by code
 * @param readiness what a failover to it would cost
 * @param parts the {@linkplain Endpoint#optionalParts optional parts} that its host has
 * @param release the version of its software, such as {@code 1.1.0}; null if it reports none
 */
public record Notice(
    long appliedIndex,
    NodeState state,
    boolean holdsVip,
    boolean servedAlone,
    long startedMs,
    FarmHealth health,
    SortedMap<String, String> configurations,
    long purged,
    @Nullable Marked marked,
    Set<Integer> reads,
    SortedMap<String, Bytes> maintenance,
    SortedMap<Integer, Bytes> services,
    MemberReadiness readiness,
    Set<String> parts,
    @Nullable String release) {

  /** Creates the notice of a 1.0.0 member, whose readiness follows from its health. */
  public Notice(
      long appliedIndex,
      NodeState state,
      boolean holdsVip,
      boolean servedAlone,
      long startedMs,
      FarmHealth health,
      SortedMap<String, String> configurations,
      long purged,
      @Nullable Marked marked,
      Set<Integer> reads,
      SortedMap<String, Bytes> maintenance,
      SortedMap<Integer, Bytes> services) {
    this(
        appliedIndex,
        state,
        holdsVip,
        servedAlone,
        startedMs,
        health,
        configurations,
        purged,
        marked,
        reads,
        maintenance,
        services,
        health.toReadiness(),
        Set.of(),
        null);
  }

  public Notice {
    reads = Collections.unmodifiableSet(new TreeSet<>(reads));
    parts = Collections.unmodifiableSet(new TreeSet<>(parts));
    services = Collections.unmodifiableSortedMap(new TreeMap<>(services));
    maintenance = Collections.unmodifiableSortedMap(new TreeMap<>(maintenance));
    configurations = Collections.unmodifiableSortedMap(new TreeMap<>(configurations));
  }

  /**
   * A member's table at a mark.
   *
   * @param index the mark's place in the log
   * @param digest of all that is replicated
   * @param whole whether {@code scopes} are all that held records
   * @param scopes counts and digests by farm and table, as far as they are known and fit
   */
  public record Marked(
      long index, String digest, boolean whole, SortedMap<Scope, MarkedScopes.Marked> scopes) {
    public Marked {
      scopes = Collections.unmodifiableSortedMap(new TreeMap<>(scopes));
    }
  }
}
