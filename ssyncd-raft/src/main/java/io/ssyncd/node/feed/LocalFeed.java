package io.ssyncd.node.feed;

import io.ssyncd.log.RepeatedFailure;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.FencedException;
import io.ssyncd.node.Figure;
import io.ssyncd.node.Intake;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.base.Cause;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.base.Task;
import io.ssyncd.node.base.TaskQueue;
import io.ssyncd.node.ingest.FeedCounters;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This host's end of a feed, from its opening to its closing, whoever leads: the one way into its
 * sink, and what is known of both its ends. Thread-safe.
 */
public final class LocalFeed {
  private static final Logger log = LoggerFactory.getLogger(LocalFeed.class);

  /** So often its endpoint looks what it would refuse. */
  private static final Duration COMPARE = Duration.ofSeconds(10);

  /** How long changes that were lost are remembered in the warnings; the log says which. */
  private static final Duration UNFIT_SHOWN = Duration.ofHours(1);

  /** For so long a link that nothing is known of may still be being made. */
  private static final Duration FIRST_LINK = Duration.ofSeconds(20);

  private static final SessionSource.SourceStatus AWAY =
      new SessionSource.SourceStatus(false, 0, 0, List.of());

  private final Feed feed;
  private final @Nullable Endpoint endpoint;
  private final @Nullable String refusal;
  private final NodeLoop timer;
  private final Duration writeMost;
  private final FeedCounters counters;
  private final TaskQueue tasks;
  private final SinkHealth health;
  private final Backlog backlog;
  private final FeedReadiness readiness = new FeedReadiness(this);
  private final Standby standby = new Standby(this);

  /** Its own: what fails behind another feed hides nothing of this one. */
  private final RepeatedFailure bugs = new RepeatedFailure();

  private final long madeNanos = System.nanoTime();
  private volatile boolean ingesting;
  private long comparedNanos = System.nanoTime() - COMPARE.toNanos();

  /** For whom a sink is written, and so what a write means that does not come to its end. */
  public enum For {
    /** A promotion: it is tried again until it succeeds or the term is over. */
    PROMOTION,
    /** A follower: it is tried again too, and no failure if an election or traffic ended it. */
    FOLLOWER,
    /** An operator, who is told; nobody tries again. */
    OPERATOR
  }

  /**
   * An open one, or one that could not be opened.
   *
   * @param endpoint null if it could not be opened
   * @param refusal why not
   * @param timer ends writes that take too long
   * @param writeMost a write that has taken, or waited, for so long is interrupted
   */
  LocalFeed(
      Feed feed,
      @Nullable Endpoint endpoint,
      @Nullable String refusal,
      NodeLoop timer,
      Duration writeMost,
      FeedCounters counters) {
    this.feed = feed;
    this.endpoint = endpoint;
    this.refusal = refusal;
    this.timer = timer;
    this.writeMost = writeMost;
    this.counters = counters;
    this.tasks =
        new TaskQueue(feed.toString(), "ssyncd-write-" + feed.kind().word() + "-" + feed.name());
    this.health = new SinkHealth(feed);
    this.backlog = new Backlog(feed);
  }

  public Feed feed() {
    return feed;
  }

  /** Whether this host can have that feed. */
  public boolean isOpen() {
    return endpoint != null;
  }

  public FeedCounters counters() {
    return counters;
  }

  /** Whether its source speaks. */
  public boolean ingesting() {
    return ingesting;
  }

  public SinkHealth health() {
    return health;
  }

  /** Only the node's thread may use the result. */
  public FeedReadiness readiness() {
    return readiness;
  }

  Backlog backlog() {
    return backlog;
  }

  public Standby standby() {
    return standby;
  }

  // ---- what blocks, one after the other ----

  /**
   * Writes the sink when the writes before are done, and notes how it stands then, before anybody
   * hears of the result.
   *
   * @param order what, and until when: nothing is written once its fence has fallen
   * @param whom decides what it means if the write does not come to its end
   */
  public Task<List<ScopeReport>> write(WriteOrder order, For whom) {
    Task<List<ScopeReport>> write = Task.of(() -> write(order));
    NodeLoop.Timer limit =
        timer.schedule(
            writeMost,
            () -> write.expire("the write timed out after " + writeMost.toSeconds() + " s"));
    if (whom == For.PROMOTION) {
      health.writing(write);
    }
    return tasks.submit(
        write.first(
            (reports, error) -> {
              limit.cancel();
              if (reports == null) {
                ended(write, order, whom, Cause.of(error));
              } else if (write.isCalledOff()) {
                log.info(
                    "{}: The daemon tried to cancel a write to Pound or the kernel, but the write"
                        + " completed anyway.",
                    feed);
              } else if (!order.dryRun()) {
                boolean whole = order.scopes().isEmpty() || feed.kind().isProxy();
                health.written(write, reports, whole);
              }
            }));
  }

  private Endpoint opened() throws IOException {
    Endpoint end = endpoint;
    if (end == null) {
      throw new IOException("replication of " + feed + " cannot be started on this host");
    }
    return end;
  }

  private List<ScopeReport> write(WriteOrder order)
      throws IOException, InterruptedException, FencedException {
    Endpoint end = opened();
    if (!order.fence().holds()) {
      throw new FencedException(feed + ": no records were written because " + order.fence().why());
    }
    // An operator's write of some scopes, and a dry run, leave the rest of the backlog.
    if (order.dryRun() || !(order.routine() || order.scopes().isEmpty())) {
      return List.copyOf(end.sink().write(order));
    }
    if (isUnwritten()) {
      backlog.lostContents();
    }
    Backlog.Write write = backlog.started(System.nanoTime());
    try {
      List<ScopeReport> reports = List.copyOf(end.sink().write(order));
      long records = reports.stream().mapToLong(ScopeReport::applied).sum();
      backlog.succeeded(write, records, System.nanoTime());
      return reports;
    } finally {
      backlog.ended();
    }
  }

  /** A write that was ended early says how far it came; one that follows repairs the rest. */
  private void ended(Task<?> write, WriteOrder order, For whom, Throwable why) {
    String text = Cause.text(why);
    boolean brokenOff = why instanceof FencedException || why instanceof InterruptedException;
    if (brokenOff) {
      String by = order.fence().holds() ? "the write was cancelled" : order.fence().why();
      log.info("{}: Restoring records stopped early because {}. Details: {}", feed, by, text);
    } else if (isUnexpected(why)) {
      unexpected(why);
    } else if (health.isNews(text)) {
      log.info("{}: The replicated records could not be restored on this host: {}", feed, text);
    }
    if (order.dryRun() || brokenOff && whom == For.FOLLOWER) {
      return;
    }
    if (brokenOff || whom == For.OPERATOR) {
      health.endedEarly(write, text);
    } else {
      health.failed(write, text);
    }
  }

  /** Neither is the process behind it away, nor did it take too long, nor do too many wait. */
  private static boolean isUnexpected(Throwable why) {
    return !(why instanceof IOException
        || why instanceof TimeoutException
        || why instanceof RejectedExecutionException);
  }

  /** Does something short with what the sink writes to. */
  @FunctionalInterface
  public interface Work<T> {
    T on(Endpoint endpoint) throws IOException, InterruptedException;
  }

  /** Does something else there when the writes before are done. */
  public <T> CompletableFuture<T> run(Work<T> work) {
    return tasks.submit(Task.brief(() -> work.on(opened()))).result();
  }

  /** Stops all writes and lets go of the endpoint, which waits for the process behind it. */
  void close(Runnable closed) {
    tasks.close(
        () -> {
          tell(
              end -> {
                end.close();
                log.info("Replication of {} has stopped on this member.", feed);
              });
          closed.run();
        });
  }

  // ---- its source ----

  /** Lets the source speak; false if it fails, which is said. */
  boolean startSource(Intake intake) {
    try {
      standby.ingestStarted();
      opened().source().start(intake);
      ingesting = true;
    } catch (IOException | RuntimeException e) {
      log.error(
          "{}: The daemon could not start reading local changes, so they are not replicated.",
          feed,
          e);
      health.failed(this, "the daemon could not start reading local changes: " + e);
      stopSource();
    }
    return ingesting;
  }

  /** Ends ingesting. What the source has reported is still proposed. */
  void stopSource() {
    ingesting = false;
    standby.ingestStopped();
  }

  /** Has it tell again of what the table lacks. */
  void resync() {
    log.info("{}: Comparing the local records with the replicated state again.", feed);
    tell(end -> end.source().resync());
  }

  // ---- what its endpoint says and hears; never blocks ----

  /**
   * The answer; {@code otherwise} if it was not opened, or fails with an unexpected error, which is
   * said.
   */
  public <T> T ask(Function<Endpoint, T> question, T otherwise) {
    Endpoint end = endpoint;
    try {
      return end == null ? otherwise : question.apply(end);
    } catch (RuntimeException | LinkageError e) {
      unexpected(e);
      return otherwise;
    }
  }

  /** The same of what has no answer. */
  public void tell(Consumer<Endpoint> what) {
    boolean unused =
        ask(
            end -> {
              what.accept(end);
              return true;
            },
            false);
  }

  private void unexpected(Throwable e) {
    long times = bugs.toSay(System.nanoTime());
    if (times > 0) {
      log.error(
          "{}: Internal error while reading or writing records ({} occurrences since the last"
              + " report).",
          feed,
          times,
          e);
    }
  }

  /** An entry of the log changed these records; any, if there are none. */
  void changed(List<Mutation> mutations) {
    tell(end -> end.sink().changed(mutations));
    long puts = 0;
    for (Mutation mutation : mutations) {
      if (mutation instanceof Mutation.Put put && isOwn(put.session().key())) {
        puts++;
      }
    }
    backlog.changed(puts);
  }

  private boolean isOwn(SessionKey key) {
    return key.kind() == feed.kind()
        && (!feed.kind().isProxy() || key.scopeName().equals(feed.name()));
  }

  /** Returns how many of the counted records belong in its sink. */
  public long records(Map<Scope, Integer> counts) {
    return counts.entrySet().stream()
        .filter(each -> writes(each.getKey()))
        .mapToLong(Map.Entry::getValue)
        .sum();
  }

  /** Whether records of a scope go into its sink: its own, and those that it takes in. */
  public boolean writes(Scope scope) {
    return feed.covers(scope) || ask(end -> end.takesIn(scope), false);
  }

  private SessionSource.SourceStatus source() {
    return ask(end -> end.source().status(), AWAY);
  }

  /**
   * Whether the process behind its source is known to be out of reach. A link that is still being
   * made has nothing to warn of: no leadership and no address moves for it.
   */
  boolean isAway() {
    SessionSource.SourceStatus now = source();
    return !now.connected()
        && (endpoint == null
            || !now.warnings().isEmpty()
            || System.nanoTime() - madeNanos >= FIRST_LINK.toNanos());
  }

  boolean isConnected() {
    return source().connected();
  }

  /** Changes that its source has seen. */
  long events() {
    return source().events();
  }

  /** Whether that process is deaf, see {@link SessionSource#isDeaf}. */
  boolean isDeaf() {
    return ask(end -> end.source().isDeaf(), false);
  }

  /** How many changes clients made behind it so far; 0 if that cannot be told. */
  long traffic() {
    return ask(end -> end.source().traffic(), 0L);
  }

  /** What others took from its sink, as a reload of the firewall does from the kernel's tables. */
  Set<Scope> emptied() {
    Set<Scope> emptied = ask(end -> end.sink().emptied(), Set.of());
    if (!emptied.isEmpty()) {
      backlog.lostContents();
    }
    return emptied;
  }

  /** Why its process would get nothing of what is replicated; null if it would. */
  @Nullable Warning unprepared() {
    return ask(Endpoint::unprepared, Optional.<Warning>empty()).orElse(null);
  }

  /** See {@link Endpoint#optionalParts}. */
  public Map<String, Boolean> optionalParts() {
    return ask(Endpoint::optionalParts, Map.of());
  }

  boolean isUnwritten() {
    return ask(end -> end.sink().isUnwritten(), false);
  }

  /**
   * Whether its sink lacks what was to be written there: it never was, the last write did not come
   * to its end, or another process took the place of the one that was written. One that refused
   * records, or was read back otherwise, was written.
   */
  public boolean lacksWrite() {
    NodeStatus.SinkStatus now = health.status();
    return endpoint != null
        && (now.lastWrite() == null || now.lastError() != null || isUnwritten());
  }

  /**
   * How much its sink still lacks, in words, while it is being written or could not be; else null.
   */
  @Nullable String unfinished(TableView table) {
    if (!health.isUnfinished()) {
      return null;
    }
    long all = records(table.counts());
    OptionalLong left = ask(end -> end.sink().left(), OptionalLong.empty());
    String count = left.isPresent() ? left.getAsLong() + " of " + all : "up to " + all;
    return feed + " is missing " + count + " records";
  }

  /** Whether its sink is being written, or was so lately. */
  boolean writtenWithin(Duration time) {
    Instant last = health.status().lastWrite();
    return tasks.isBusy() || last != null && last.plus(time).isAfter(Instant.now());
  }

  /** Looks now and then: what its endpoint would refuse, and whether what is said is still true. */
  public void review(TableView table, long nowNanos) {
    if (isUnwritten()) {
      health.forget(SinkState.PARTIAL);
    }
    health.review(table, nowNanos, report -> ask(end -> end.sink().isOver(report), false));
    if (nowNanos - comparedNanos >= COMPARE.toNanos()) {
      comparedNanos = nowNanos;
      tell(end -> end.compare(table));
    }
  }

  /** What the operator should know of it. */
  public List<Warning> warnings() {
    if (endpoint == null) {
      return List.of(
          WarningCatalogue.FEED_REFUSED.with(
              "Replication of " + feed + " cannot be started on this host: " + refusal));
    }
    List<Warning> all = new ArrayList<>();
    Stream.ofNullable(health.warning()).forEach(all::add);
    if (counters.unfitWithin(UNFIT_SHOWN, System.nanoTime())) {
      all.add(
          WarningCatalogue.UNFIT_CHANGES.with(
              feed
                  + ": "
                  + counters.unfitChanges()
                  + " changes were too large for a log entry and were not replicated."));
    }
    all.addAll(source().warnings());
    Stream.concat(
            ask(end -> end.sink().warnings(), List.<Warning>of()).stream(),
            Stream.ofNullable(unprepared()))
        .filter(warning -> !all.contains(warning))
        .forEach(all::add);
    return all;
  }

  public NodeStatus.FeedStatus status() {
    SessionSource.SourceStatus source = source();
    return new NodeStatus.FeedStatus(
        feed,
        true,
        ingesting,
        source.connected(),
        source.events(),
        source.malformed(),
        ask(end -> end.source().notAdopted(), 0L),
        Stream.concat(
                ask(Endpoint::figures, List.<Figure>of()).stream(), standby.figures().stream())
            .toList(),
        health.status());
  }
}
