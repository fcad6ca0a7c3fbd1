package io.ssyncd.node;

import io.ssyncd.session.Feed;
import io.ssyncd.session.Scope;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * A point-in-time status of a node. Unknown values are null.
 *
 * @param node this member's name
 * @param role {@code leader}, {@code follower}, {@code candidate} or {@code witness}
 * @param state this member's stage in the promotion from follower to serving leader
 * @param stateSince when that stage was entered
 * @param leader the leader's name
 * @param term the current term
 * @param epoch the log index of the entry with which the latest leader started its leadership
 * @param quorum whether a quorum is reachable and entries are being committed
 * @param inSync whether every member is reachable, is caught up with the log, and is not known to
 *     have diverged
 * @param commitIndex the highest index known to be committed
 * @param appliedIndex the highest index applied to the replicated state
 * @param digest the digest of the replicated state at {@code appliedIndex}
 * @param compared the latest comparison of the members' digests
 * @param members all members, including this one
 * @param address the state of the VIP and keepalived
 * @param sessions the number of records in each farm, table or map
 * @param feeds the replication status of each farm, or group of tables or maps, on this host
 * @param queues the depth and overflow count of every bounded queue
 * @param warnings the problems that need an operator's attention
 * @param awaited the members that keep the cluster below this release's protocol level. Each has a
 *     lower level, or is unreachable.
 * @param probes the state of each probe on each balancer, ordered by probe and member; empty if no
 *     member reports a probe. The path to clients is fully checked only if all of them are passing.
 * @param protocolLevel the generation of formats that the cluster uses. It rises once all members
 *     support a higher one, and never falls.
 */
public record NodeStatus(
    String node,
    String role,
    NodeState state,
    Instant stateSince,
    @Nullable String leader,
    long term,
    long epoch,
    boolean quorum,
    boolean inSync,
    long commitIndex,
    long appliedIndex,
    String digest,
    DigestReport compared,
    List<MemberStatus> members,
    AddressStatus address,
    SortedMap<Scope, Integer> sessions,
    List<FeedStatus> feeds,
    List<QueueStatus> queues,
    List<Warning> warnings,
    List<String> awaited,
    List<ProbeStatus> probes,
    int protocolLevel) {
  /**
   * @hidden
   */
  public NodeStatus {}

  /**
   * The state of a balancer in active-active mode.
   *
   * @param withdrawalReason why it should receive no clients, or null if it should
   * @param lagMs the delay with which its changes are committed or it applies the others',
   *     whichever is longer
   */
  public record BalancerStatus(@Nullable String withdrawalReason, long lagMs) {
    /**
     * @hidden
     */
    public BalancerStatus {}
  }

  /**
   * The local member's view of one cluster member.
   *
   * @param name the member's name
   * @param address the member's Raft address as host:port
   * @param witness whether the member only votes and never serves clients
   * @param voter whether the member votes; a new member votes once it has caught up
   * @param role {@code leader}, {@code follower}, {@code candidate} or {@code witness}
   * @param reachable whether the member responded recently
   * @param appliedIndex the member's last applied log index
   * @param lagEntries how many entries the member is behind the local commit index
   * @param lagMs how long the member has been behind
   * @param clockOffsetMs how far the member's clock is ahead of the local clock
   * @param clockErrorMs the maximum error of that offset
   * @param state the member's last reported stage in the promotion from follower to serving leader
   * @param readiness the member's readiness for a failover, or null if it is unreachable
   * @param lastServed when the member last served clients successfully, by its own clock; null if
   *     there is no record
   * @param balancer null unless the member is reachable and its HAProxy is active-active
   * @param release the release that the member last reported
   * @param protocolLevel the highest protocol level that it then supported
   */
  public record MemberStatus(
      String name,
      String address,
      boolean witness,
      boolean voter,
      @Nullable String role,
      boolean reachable,
      @Nullable Long appliedIndex,
      @Nullable Long lagEntries,
      @Nullable Long lagMs,
      @Nullable Double clockOffsetMs,
      @Nullable Double clockErrorMs,
      @Nullable NodeState state,
      @Nullable MemberReadiness readiness,
      @Nullable Instant lastServed,
      @Nullable BalancerStatus balancer,
      @Nullable String release,
      @Nullable Integer protocolLevel) {
    /**
     * @hidden
     */
    public MemberStatus {}
  }

  /**
   * The state of one probe on one balancer.
   *
   * @param detail a clause that says why the probe is not passing; empty if it passes
   * @param certificateExpiry when the certificate that an HTTPS probe saw expires
   */
  public record ProbeStatus(
      String probe,
      String member,
      State state,
      String detail,
      @Nullable Instant certificateExpiry) {
    /**
     * @hidden
     */
    public ProbeStatus {}

    /** The ordinals are sent to other members, so later releases add constants at the end. */
    public enum State {
      /** The balancer cannot be probed, or there is no conclusive result yet. */
      UNCHECKED,
      PASSING,
      /** The probe keeps failing, but no other balancer is known to be better. */
      FAILING,
      /** The probe keeps failing where another balancer passed, so this one is not ready. */
      NOT_READY;

      /** Returns the name in JSON and metrics, such as {@code not-ready}. */
      public String jsonName() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
      }
    }
  }

  /**
   * The state of the VIP and of the integration with keepalived.
   *
   * @param track the value in keepalived's track file, or null without a track file
   * @param trackWhy why the track file has that value
   * @param vip the VIP's location: {@code here}, {@code elsewhere}, {@code unknown}, or {@code
   *     unwatched} if VIP detection is not configured
   * @param instances the last state that keepalived reported for each VRRP instance; empty if no
   *     notification has arrived
   * @param moves how often the VIP has arrived at or left this host
   * @param lines the number of valid notification lines from keepalived
   * @param malformed the number of invalid notification lines
   * @param rule the leadership rule that decides now, such as {@code standby};
   *     docs/operations/leadership-rules.md lists the rules
   * @param ruleWhy why that rule applies
   */
  public record AddressStatus(
      @Nullable Integer track,
      @Nullable String trackWhy,
      String vip,
      SortedMap<String, String> instances,
      long moves,
      long lines,
      long malformed,
      @Nullable String rule,
      @Nullable String ruleWhy) {
    /**
     * @hidden
     */
    public AddressStatus {}
  }

  /**
   * The replication status of one farm, or group of tables or maps, on this host.
   *
   * @param feed the farm or group
   * @param started whether its replication is enabled in the cluster
   * @param ingesting whether this member is currently reading local changes and proposing them to
   *     the Raft log
   * @param connected whether the local proxy or kernel is reachable
   * @param events the number of changes observed in the local proxy or kernel
   * @param malformed the number of frames or rows from the local proxy or kernel that could not be
   *     parsed
   * @param figures additional metrics that the {@link Endpoint} reports
   * @param sink the status of the writes to the local proxy or kernel
   */
  public record FeedStatus(
      Feed feed,
      boolean started,
      boolean ingesting,
      boolean connected,
      long events,
      long malformed,
      List<Figure> figures,
      SinkStatus sink) {
    /**
     * @hidden
     */
    public FeedStatus {
      figures = List.copyOf(figures);
    }

    /**
     * Returns the status of a configured farm, or group of tables or maps, whose replication an
     * operator has stopped.
     *
     * @hidden
     */
    public static FeedStatus ofStoppedReplication(Feed feed, SinkStatus sink) {
      return new FeedStatus(
          feed,
          /* started= */ false,
          /* ingesting= */ false,
          /* connected= */ false,
          0,
          0,
          List.of(),
          sink);
    }
  }

  /**
   * The status of a sink, which writes records to the local proxy or kernel.
   *
   * @param state {@code IDLE}, {@code WRITING}, {@code VERIFIED}, {@code PARTIAL} or {@code FAILED}
   * @param since when that state was entered
   * @param lastWrite the time of the last write
   * @param lastReports the results of the last write
   * @param lastError the cause and progress of the last failed write, or null if a later write
   *     completed
   * @param writes the number of completed writes since the process started
   * @param failures the number of failed writes
   */
  public record SinkStatus(
      String state,
      Instant since,
      @Nullable Instant lastWrite,
      List<ScopeReport> lastReports,
      @Nullable String lastError,
      long writes,
      long failures) {
    /**
     * @hidden
     */
    public SinkStatus {
      lastReports = List.copyOf(lastReports);
    }
  }

  /**
   * The status of a bounded queue or buffer.
   *
   * @param name the queue's name, such as {@code intake http f1}
   * @param depth the current number of queued items
   * @param bound the capacity
   * @param overflows how often the capacity was reached
   */
  public record QueueStatus(String name, long depth, long bound, long overflows) {}

  /**
   * Details about a member's daemon that supplement {@link MemberStatus}.
   *
   * @param name the member's name
   * @param holdsVip whether the member is reachable and reports that its host holds the VIP
   * @param sinceLastContact the time since the member's last response; null for the local member,
   *     and for a member that has not responded since the local member started
   * @param uptime the time since the member started, by its wall clock; null if it is unreachable
   * @hidden
   */
  public record MemberDetails(
      String name,
      boolean holdsVip,
      @Nullable Duration sinceLastContact,
      @Nullable Duration uptime) {}
}
