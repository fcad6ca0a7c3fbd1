package io.ssyncd.node.members;

import io.ssyncd.log.LogMember;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Warning;
import io.ssyncd.session.Bytes;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The other members, from what they last told, held against what this node knew to be committed
 * when they can have said it. Lags longer than {@value #SAMPLES} samples are not told apart.
 * Thread-safe.
 */
public final class Members {
  /** Beyond these a member is warned of. */
  static final long MAX_LAG_ENTRIES = 1_000;

  static final long MAX_LAG_MS = 5_000;

  private static final int SAMPLES = 128;

  /**
   * A leader that died seems to be in reach for 1.5 s after its last answer; others are elected
   * before that.
   */
  private static final Duration DOUBTED = Duration.ofSeconds(2);

  private final ReplicatedLog raft;
  private final String self;
  private final Duration noticeAge;
  private final boolean addressFollows;
  private final Duration clockLimit;
  private final ToLongFunction<String> lag;
  private final Deque<Sample> samples = new ArrayDeque<>();
  private @Nullable String lastLeader;
  private long ledNanos;

  /** What was committed when. */
  private record Sample(long atNanos, long index) {}

  /** A member with what it told. */
  public record Known(LogMember member, @Nullable Notice notice) {}

  /**
   * @param addressFollows whether the address that traffic comes to goes where leadership goes, as
   *     far as this node knows; else leadership has to stay where the address is
   * @param clockLimit beyond it a member's clock is warned of
   * @param lag how far a member is behind in what is kept beside the table
   */
  public Members(
      ReplicatedLog raft,
      String self,
      Duration noticeAge,
      boolean addressFollows,
      Duration clockLimit,
      ToLongFunction<String> lag) {
    this.lag = lag;
    this.raft = raft;
    this.self = self;
    this.noticeAge = noticeAge;
    this.addressFollows = addressFollows;
    this.clockLimit = clockLimit;
  }

  /** Notes how far the log is, and who else leads; to be called some times a second. */
  public synchronized void sample(LogStatus status) {
    if (samples.size() == SAMPLES) {
      samples.removeFirst();
    }
    long now = System.nanoTime();
    samples.addLast(new Sample(now, status.commitIndex()));
    if (status.leader() != null && !status.leader().equals(self)) {
      lastLeader = status.leader();
      ledNanos = now;
    }
  }

  /** Whether it led until a moment ago: it may be dead, which nobody can know yet. */
  private synchronized boolean isDoubted(Known known) {
    return known.member().name().equals(lastLeader)
        && System.nanoTime() - ledNanos < DOUBTED.toNanos();
  }

  /** All members with their notices. */
  public List<Known> known() {
    return raft.members().stream().map(Members::known).toList();
  }

  /**
   * All members for the status.
   *
   * @param own where this node's promotion stands
   */
  public List<NodeStatus.MemberStatus> status(LogStatus status, NodeState own) {
    return known().stream().map(known -> status(known, status, own)).toList();
  }

  private NodeStatus.MemberStatus status(Known known, LogStatus status, @Nullable NodeState own) {
    LogMember member = known.member();
    boolean mine = member.name().equals(self);
    Long applied = null;
    Long lagEntries = null;
    Long lagMs = null;
    if (mine) {
      applied = status.appliedIndex();
      lagEntries = Math.max(0, status.commitIndex() - status.appliedIndex());
      lagMs = lagMs(status.appliedIndex(), Duration.ZERO);
    } else if (known.notice() != null) {
      applied = known.notice().appliedIndex();
      lagEntries = Math.max(0, committedBefore(noticeAge) - applied);
      lagMs = lagMs(applied, noticeAge);
    }
    return new NodeStatus.MemberStatus(
        member.name(),
        member.address(),
        member.witness(),
        member.voter(),
        mine || member.reachable() ? role(member) : null,
        member.reachable(),
        applied,
        lagEntries,
        lagMs,
        member.clock() == null ? null : ms(member.clock().ahead()),
        member.clock() == null ? null : ms(member.clock().error()),
        mine ? own : stateOf(known));
  }

  private static @Nullable NodeState stateOf(Known known) {
    Notice notice = known.notice();
    return notice == null || !known.member().reachable() ? null : notice.state();
  }

  /** What a member says of its promotion; null if it says nothing. */
  public @Nullable NodeState state(String member) {
    return known().stream()
        .filter(known -> known.member().name().equals(member))
        .map(Members::stateOf)
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(null);
  }

  /** The members that have not said that they read such a form, those out of reach included. */
  List<String> notReading(int form) {
    return names(known -> known.notice() == null || !known.notice().reads().contains(form));
  }

  /** The members whose last word was that of a release that does not read such a form. */
  List<String> older(int form) {
    return names(known -> known.notice() != null && !known.notice().reads().contains(form));
  }

  private List<String> names(Predicate<Known> which) {
    return known().stream()
        .filter(known -> !known.member().name().equals(self) && which.test(known))
        .map(known -> known.member().name())
        .toList();
  }

  /** What operators switched off or on in the processes that the leader collects from, by farm. */
  public SortedMap<String, Bytes> maintenance(@Nullable String leader) {
    return known().stream()
        .filter(known -> known.member().name().equals(leader))
        .map(Known::notice)
        .filter(Objects::nonNull)
        .findFirst()
        .map(Notice::maintenance)
        .orElseGet(Collections::emptySortedMap);
  }

  /** What the service of that code last told on each of the other members. */
  public SortedMap<String, Bytes> services(int code) {
    SortedMap<String, Bytes> told = new TreeMap<>();
    for (Known known : known()) {
      Bytes its = known.notice() == null ? null : known.notice().services().get(code);
      if (its != null && !known.member().name().equals(self)) {
        told.put(known.member().name(), its);
      }
    }
    return told;
  }

  /** All members as {@link ClusterLink} has them. */
  public List<ClusterLink.Member> linked() {
    return known().stream()
        .map(
            known ->
                new ClusterLink.Member(
                    known.member().name(),
                    known.member().name().equals(self),
                    known.member().witness(),
                    known.member().reachable(),
                    holdsVip(known)))
        .toList();
  }

  public static String role(LogMember member) {
    if (member.witness() && member.role() != Role.LEADER) {
      return "witness";
    }
    return switch (member.role()) {
      case LEADER -> "leader";
      case FOLLOWER -> "follower";
      case CANDIDATE, INACTIVE -> "candidate";
    };
  }

  static double ms(Duration time) {
    return time.toNanos() / 1e6;
  }

  private synchronized long committedBefore(Duration age) {
    long then = System.nanoTime() - age.toNanos();
    long index = 0;
    for (Sample sample : samples) {
      if (sample.atNanos() - then <= 0) {
        index = sample.index();
      }
    }
    return index;
  }

  /** How long ago something was committed that is not applied there. */
  private synchronized long lagMs(long applied, Duration allowed) {
    long now = System.nanoTime();
    for (Sample sample : samples) {
      if (sample.index() > applied) {
        return Math.max(0, (now - sample.atNanos() - allowed.toNanos()) / 1_000_000);
      }
    }
    return 0;
  }

  /** Whether every member is in reach, and as far as the log was when it last spoke. */
  public static boolean inSync(List<NodeStatus.MemberStatus> members) {
    return members.stream()
        .allMatch(
            member ->
                member.reachable() && member.lagEntries() != null && member.lagEntries() == 0);
  }

  public static boolean majorityAnswers(List<NodeStatus.MemberStatus> members) {
    List<NodeStatus.MemberStatus> voters =
        members.stream().filter(NodeStatus.MemberStatus::voter).toList();
    long answer = voters.stream().filter(NodeStatus.MemberStatus::reachable).count();
    return answer > voters.size() / 2;
  }

  /**
   * The reachable member to lead instead of this one: no witness, none that is out of service, the
   * one that hears and could write most Pounds, traffic's, the furthest.
   */
  public Optional<String> heir() {
    return known().stream().filter(this::isHeir).max(byMerit()).map(known -> known.member().name());
  }

  /** The same order for the log: the better member to lead is the greater one. */
  public Comparator<LogMember> merit() {
    return Comparator.comparing(Members::known, byMerit());
  }

  private static Known known(LogMember member) {
    return new Known(member, NoticeCodec.decode(member.notice()));
  }

  private Comparator<Known> byMerit() {
    // Where all else is the same a Pound that refuses is better than a deaf one: its new sessions
    // are kept.
    Comparator<Known> hears =
        Comparator.<Known>comparingInt(known -> -health(known).count(FarmHealth.Problem.AWAY))
            .thenComparingInt(known -> -health(known).problems().size())
            .thenComparingInt(known -> health(known).count(FarmHealth.Problem.UNPREPARED));
    Comparator<Known> traffic = Comparator.comparing(Members::holdsVip);
    return Comparator.comparing((Known known) -> !health(known).isOutOfService())
        .thenComparing(known -> !isDoubted(known))
        .thenComparing(addressFollows ? hears.thenComparing(traffic) : traffic.thenComparing(hears))
        .thenComparingLong(known -> -lag.applyAsLong(known.member().name()))
        .thenComparing(known -> known.notice() == null ? 0 : known.notice().appliedIndex())
        .thenComparing(known -> known.member().name(), Comparator.reverseOrder());
  }

  /**
   * The member to lead instead of this one because it hears more: in reach, no witness, not behind,
   * and traffic comes to it or will.
   */
  public Optional<String> betterHealth(FarmHealth own, LogStatus status) {
    return known().stream()
        .filter(known -> isHeir(known) && known.notice() != null)
        .filter(known -> health(known).isBetterThan(own) && !isDoubted(known))
        .filter(known -> addressFollows || holdsVip(known))
        .filter(known -> !behind(status(known, status, null)))
        .max(byMerit())
        .map(known -> known.member().name());
  }

  /** Whether that member is another one, and hears all that this one does, and more. */
  public boolean isBetter(@Nullable String member, FarmHealth own) {
    // What this one told last may be of a time when it heard more.
    return !self.equals(member)
        && known().stream()
            .filter(known -> known.member().name().equals(member) && known.notice() != null)
            .anyMatch(known -> health(known).isBetterThan(own));
  }

  /** What keeps a member from serving as much as this one does; empty if nothing is known to. */
  public Optional<String> lacks(String member, FarmHealth own) {
    return known().stream()
        .filter(known -> known.member().name().equals(member))
        .filter(known -> own.servesMoreThan(health(known)))
        .map(known -> member + " cannot serve: there, " + health(known))
        .findFirst();
  }

  /** Whether another member has all Pounds that this one has, and one more. */
  public boolean anyServesMore(FarmHealth own) {
    return known().stream()
        .filter(known -> isHeir(known) && known.notice() != null)
        .anyMatch(known -> health(known).servesMoreThan(own));
  }

  /**
   * The reachable member that says that traffic comes to it. Not one that would hand leadership
   * back for the sake of its health while the address can follow.
   */
  public Optional<String> holderOfVip(FarmHealth own) {
    return known().stream()
        .filter(known -> isHeir(known) && holdsVip(known))
        .filter(known -> !addressFollows || !own.isBetterThan(health(known)))
        .map(known -> known.member().name())
        .findFirst();
  }

  /** Whether a member in reach served without a majority, and may bring something. */
  public boolean anyServedAlone() {
    return known().stream()
        .anyMatch(known -> isHeir(known) && known.notice() != null && known.notice().servedAlone());
  }

  /**
   * The balancers that have told nothing since this node began: nobody knows whether they serve.
   */
  public List<String> neverHeard() {
    return known().stream()
        .filter(known -> known.notice() == null && !known.member().witness())
        .map(known -> known.member().name())
        .filter(name -> !name.equals(self))
        .toList();
  }

  static FarmHealth health(Known known) {
    return known.notice() == null ? FarmHealth.GOOD : known.notice().health();
  }

  private boolean isHeir(Known known) {
    LogMember member = known.member();
    return !member.name().equals(self)
        && !member.witness()
        && member.voter()
        && member.reachable()
        && !health(known).isOutOfService();
  }

  /** Whether that member says that an operator has taken it out of service. */
  public boolean isOutOfService(String member) {
    return known().stream()
        .anyMatch(known -> known.member().name().equals(member) && health(known).isOutOfService());
  }

  static boolean holdsVip(Known known) {
    return known.notice() != null && known.notice().holdsVip();
  }

  /** What an operator should know of the members. */
  public List<Warning> warnings(List<NodeStatus.MemberStatus> members) {
    return new MemberWarnings(self, clockLimit, raft::failure, known()).of(members);
  }

  static boolean behind(NodeStatus.MemberStatus member) {
    Long entries = member.lagEntries();
    Long ms = member.lagMs();
    return entries != null && entries > MAX_LAG_ENTRIES || ms != null && ms > MAX_LAG_MS;
  }
}
