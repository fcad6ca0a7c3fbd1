package io.ssyncd.log.atomix;

import io.ssyncd.log.Committed;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogCursor;
import io.ssyncd.log.LogFigures;
import io.ssyncd.log.LogListener;
import io.ssyncd.log.LogMember;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.LogWarning;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.atomix.net.Reach;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Implements the replicated log on Atomix Raft 3.1.12. Other classes in this package enforce the
 * Raft guarantees that Atomix does not, and each documents the defect that it works around.
 */
public final class AtomixLog implements ReplicatedLog {
  private static final Duration HAND_OVER = Duration.ofSeconds(2);

  private static final LogStatus NOT_STARTED =
      new LogStatus(Role.INACTIVE, null, 0, 0, 0, /* quorum= */ false);
  private static final Duration TRANSFER = Duration.ofSeconds(5);

  private final LogConfig config;
  private final AtomixTuning tuning;
  private final Reach reach;
  private final Syncer.@Nullable Disk disk;
  private final AtomicBoolean begun = new AtomicBoolean();
  private volatile @Nullable Member started;
  private volatile byte[] notice = new byte[0];
  private volatile Comparator<LogMember> merit = LeadershipTransfer.BY_NAME;
  private volatile @Nullable Questions questions;

  /** Creates a log with the default tuning. */
  public AtomixLog(LogConfig config) {
    this(config, AtomixTuning.defaults());
  }

  /** Creates a log with custom tuning. */
  public AtomixLog(LogConfig config, AtomixTuning tuning) {
    this(config, tuning, Reach.ALL, disk(config));
  }

  /** Creates a log in which a test can inject network and disk faults. */
  AtomixLog(LogConfig config, AtomixTuning tuning, Reach reach, Syncer.@Nullable Disk disk) {
    this.config = config;
    this.tuning = tuning;
    this.reach = reach;
    this.disk = disk;
  }

  private static Syncer.@Nullable Disk disk(LogConfig config) {
    return config.durability() == Durability.FSYNC
        ? new SegmentDisk(config.directory(), LogFiles.PREFIX)
        : null;
  }

  @Override
  public int maxEntryBytes() {
    return LogFiles.MAX_ENTRY_BYTES - LogFiles.ENVELOPE_BYTES;
  }

  @Override
  public void start(StateMachine machine, LogListener listener) throws LogRefusedException {
    if (!begun.compareAndSet(false, true)) {
      throw new IllegalStateException("the Raft log was already started");
    }
    Member member = new MemberStart(config, tuning, reach, disk).open(machine, listener);
    member.peers.publish(notice);
    member.preferHeirs(merit);
    started = member;
    Questions answers = questions;
    if (answers != null) {
      member.questions.answer(answers);
    }
    try {
      member.begin();
    } catch (RuntimeException | TimeoutException e) {
      member.abort("startup failed");
      throw new LogRefusedException(
          "The Raft log in " + config.directory() + " failed to start: " + e, e);
    }
  }

  /**
   * Returns the member list stored in a log directory, or an empty map if none is stored.
   *
   * @throws UncheckedIOException if the file is unreadable or corrupt; the message explains how to
   *     recover
   */
  public static SortedMap<String, LogConfig.MemberAddress> knownMembers(Path directory) {
    byte[] kept = new SmallFile(directory, "members", Roster.MAX_BYTES).read();
    return kept == null ? new TreeMap<>() : Roster.decode(kept).members();
  }

  @Override
  public CompletableFuture<Committed> propose(byte[] entry) {
    if (entry.length > maxEntryBytes()) {
      Member refuses = started;
      if (refuses != null) {
        refuses.counters.tooLarge.increment();
      }
      throw new IllegalArgumentException(
          "the log entry has " + entry.length + " bytes, but the limit is " + maxEntryBytes());
    }
    Member member = started;
    if (member == null) {
      return notRunning();
    }
    return member
        .line
        .submit(Operation.proposal(entry, tuning.proposalTimeout()))
        .thenApply(done -> new Committed(done.index(), Outcome.ofCode(done.result()[0] & 0xff)));
  }

  @Override
  public CompletableFuture<Long> barrier() {
    Member member = started;
    if (member == null) {
      return notRunning();
    }
    // Commit a no-op instead of using Atomix's linearizable query. A new Atomix leader serves
    // queries before it has applied its predecessor's entries, which violates section 8 of the Raft
    // paper.
    return member
        .line
        .submit(Operation.barrier(tuning.proposalTimeout()))
        .thenCompose(
            done ->
                member
                    .applied
                    .when(ByteBuffer.wrap(done.result()).getLong())
                    .orTimeout(tuning.proposalTimeout().toMillis(), TimeUnit.MILLISECONDS))
        .exceptionallyCompose(error -> CompletableFuture.failedFuture(unavailable(error)));
  }

  private static LogUnavailableException unavailable(Throwable error) {
    Throwable cause =
        error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
    return cause instanceof LogUnavailableException known
        ? known
        : new LogUnavailableException(
            "this member is too far behind the leader to serve an up-to-date read", cause);
  }

  @Override
  public long fileBytes() {
    return tuning.segmentBytes();
  }

  @Override
  public CompletableFuture<Void> snapshot() {
    Member member = started;
    if (member == null || member.hasEnded()) {
      return notRunning();
    }
    return member.embedding.snapshot(
        () -> {
          // A snapshot is finalised only after a later entry is applied, so commit a no-op entry.
          var unused = barrier();
        });
  }

  @Override
  public CompletableFuture<Void> transfer(String heir) {
    Member member = started;
    if (member == null || member.hasEnded()) {
      return notRunning();
    }
    if (!member.isKnown(heir)) {
      return CompletableFuture.failedFuture(
          new IllegalArgumentException(heir + " is not a member of this cluster"));
    }
    return new LeadershipTransfer(config, member).to(heir, TRANSFER);
  }

  @Override
  public boolean wasElectedAfterTimeout() {
    Member member = started;
    return member != null && !member.embedding.wasAskedToLead();
  }

  @Override
  public CompletableFuture<Void> addMember(String name, LogConfig.MemberAddress address) {
    return change(() -> new RosterChange.Put(name, address), Member::changeWithoutForce);
  }

  @Override
  public CompletableFuture<Void> removeMember(String name, boolean force) {
    return change(
        () -> new RosterChange.Remove(name), (member, remove) -> member.change(remove, force));
  }

  private CompletableFuture<Void> change(
      Supplier<RosterChange> change,
      BiFunction<Member, RosterChange, CompletableFuture<Void>> submit) {
    Member member = started;
    if (member == null || member.hasEnded()) {
      return notRunning();
    }
    try {
      byte[] checked = change.get().encode();
      return submit.apply(member, RosterChange.decode(checked));
    } catch (IllegalArgumentException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @Override
  public LogCursor read() {
    Member member = started;
    return new LogReading(
        member == null || member.hasEnded() ? null : member.embedding, tuning.proposalTimeout());
  }

  @Override
  public @Nullable String outside() {
    Member member = started;
    return member == null || member.hasEnded() ? null : member.outside();
  }

  @Override
  public @Nullable String failure(String other) {
    Member member = started;
    return member == null || member.hasEnded() ? null : member.failure(other);
  }

  @Override
  public @Nullable Duration sinceLastContact(String other) {
    Member member = started;
    Peer peer = member == null ? null : member.peers.peer(other);
    return peer == null ? null : peer.sinceLastResponse();
  }

  @Override
  public LogStatus status() {
    Member member = started;
    return member == null ? NOT_STARTED : member.status();
  }

  @Override
  public Duration stalled() {
    Member member = started;
    return member == null || member.hasEnded() ? Duration.ZERO : member.embedding.stalled();
  }

  @Override
  public List<LogMember> members() {
    Member member = started;
    if (member != null) {
      return member.members();
    }
    return config.members().entrySet().stream()
        .map(each -> configuredVoter(each.getKey(), each.getValue()))
        .toList();
  }

  /** Describes a member from the configuration alone, before any contact with it. */
  private LogMember configuredVoter(String name, LogConfig.MemberAddress address) {
    boolean self = name.equals(config.member());
    return new LogMember(
        name,
        address.text(),
        address.witness(),
        /* voter= */ true,
        self ? Role.INACTIVE : Role.FOLLOWER,
        /* reachable= */ self,
        null,
        null);
  }

  @Override
  public LogFigures figures() {
    return new LogFiles(config).figures();
  }

  @Override
  public Map<String, Long> counters() {
    Member member = started;
    return member == null ? Map.of() : member.counters();
  }

  @Override
  public List<LogWarning> warnings() {
    Member member = started;
    return member == null ? List.of() : member.warnings();
  }

  @Override
  public void publish(byte[] newNotice) {
    if (newNotice.length > MAX_NOTICE_BYTES) {
      throw new IllegalArgumentException(
          "the member status message has "
              + newNotice.length
              + " bytes, but the limit is "
              + MAX_NOTICE_BYTES);
    }
    notice = newNotice.clone();
    Member member = started;
    if (member != null) {
      member.peers.publish(newNotice);
    }
  }

  @Override
  public void preferHeirs(Comparator<LogMember> newMerit) {
    merit = newMerit;
    Member member = started;
    if (member != null) {
      member.preferHeirs(newMerit);
    }
  }

  @Override
  public CompletableFuture<byte[]> ask(String other, byte[] question) {
    Member member = started;
    if (member == null || member.hasEnded()) {
      return notRunning();
    }
    if (other.equals(config.member()) || !member.isKnown(other)) {
      return CompletableFuture.failedFuture(
          new IllegalArgumentException(other + " is not one of the other members of this cluster"));
    }
    return member.questions.ask(other, question);
  }

  @Override
  public void answer(Questions by) {
    questions = by;
    Member member = started;
    if (member != null && !member.hasEnded()) {
      member.questions.answer(by);
    }
  }

  @Override
  public void close() {
    Member member = started;
    if (member == null) {
      return;
    }
    try {
      if (!member.hasEnded()) {
        new LeadershipTransfer(config, member).handOver(HAND_OVER);
      }
    } finally {
      member.end("the Raft log is closed");
    }
  }

  /**
   * Stops immediately without a leadership transfer, to simulate a process crash in tests and
   * demonstrations.
   */
  public void abort() {
    Member member = started;
    if (member != null) {
      member.abort("the Raft log was stopped without a clean shutdown");
    }
  }

  private static <T> CompletableFuture<T> notRunning() {
    return CompletableFuture.failedFuture(
        new LogUnavailableException("the Raft log is not running"));
  }
}
