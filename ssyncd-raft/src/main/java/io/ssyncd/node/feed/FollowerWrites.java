package io.ssyncd.node.feed;

import io.ssyncd.log.Entry;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.Role;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.FollowedSinks;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.base.Task;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.table.TableListener;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Keeps sinks current while another node leads, where that is configured, so that a promotion finds
 * little to write. Each write is one as any other, of the difference, read back; it begins when
 * something changed, not more often than the feed's pause and the processor's bound allow, and is
 * ended at once when this node is elected, whose promotion waits for nothing.
 *
 * <p>A proxy may drop its clients' events while it is written. One whose source supports standby
 * mode recovers them, so it gets {@linkplain WriteOrder#ofServing serving} orders while it has
 * traffic. Any other proxy is not written then. On the node's thread, but for {@link #fence} and
 * what hears of entries, from the first one on.
 */
public final class FollowerWrites implements TableListener {
  /** A proxy counts as serving for this long after its last client, or after this node led. */
  private static final Duration QUIET = Duration.ofSeconds(5);

  /** A sink that is written from the beginning for longer is worth a warning. */
  private static final Duration FILLING = Duration.ofSeconds(10);

  private static final Duration RETRY = Duration.ofSeconds(2);

  /** Short, because the member is not ready until a write succeeds. */
  private static final Duration RETRY_MOST = Duration.ofSeconds(5);

  private volatile NodeConfig.Materialise config;
  private final String self;
  private final TableView table;
  private final Feeds feeds;
  private final NodeLoop loop;
  private final BooleanSupplier caughtUp;
  private final Supplier<VipWatch> vip;
  private volatile CpuBudget budget;
  private final SortedMap<Feed, FollowedFeed> followed = new ConcurrentSkipListMap<>();
  private volatile boolean following;
  private @Nullable Long ledUntil;

  /**
   * @param table as sinks are to see it
   * @param caughtUp whether this node has applied, once since its start, what was committed
   * @param vip knows where traffic goes, if that can be known
   */
  public FollowerWrites(
      NodeConfig config,
      TableView table,
      Feeds feeds,
      NodeLoop loop,
      BooleanSupplier caughtUp,
      Supplier<VipWatch> vip) {
    this.config = config.materialise();
    this.self = config.name();
    this.table = table;
    this.feeds = feeds;
    this.loop = loop;
    this.caughtUp = caughtUp;
    this.vip = vip;
    this.budget = new CpuBudget(this.config.cpuPercent());
  }

  /**
   * The log says what this node is from now on: a follower's write ends, wherever it is, for that
   * of a promotion waits behind it. From any thread.
   */
  public void fence(Role role) {
    if (role != Role.FOLLOWER) {
      following = false;
      followed.values().forEach(FollowedFeed::stop);
    }
  }

  // ---- the node's thread ----

  /** Others are to be kept current from now on, or in other steps. */
  public void exchange(NodeConfig.Materialise next) {
    if (next.cpuPercent() != config.cpuPercent()) {
      budget = new CpuBudget(next.cpuPercent());
    }
    config = next;
    if (next.isNone()) {
      followed.values().forEach(FollowedFeed::stop);
      followed.clear();
    }
  }

  /** Begins the writes that are due; to be called some times a second. */
  public void tick(LogStatus status, NodeState state) {
    if (config.isNone()) {
      return;
    }
    String leader = status.leader();
    following =
        state == NodeState.FOLLOWER
            && status.role() == Role.FOLLOWER
            && status.quorum()
            && leader != null
            && !leader.equals(self)
            && caughtUp.getAsBoolean();
    long now = System.nanoTime();
    if (state != NodeState.FOLLOWER) {
      ledUntil = now;
    }
    if (!following) {
      if (state != NodeState.FOLLOWER) {
        followed.clear();
      }
      return;
    }
    reconcile();
    for (FollowedFeed feed : followed.values()) {
      LocalFeed local = feed.local();
      String serving = whyServing(feed, now);
      String why = local.standby().isSupported() ? null : serving;
      feed.paused(why);
      if (why != null) {
        local.health().forget(SinkState.FAILED); // not tried for now; not-kept-current says why
      }
      feed.emptied(local.sink().pollEmptiedScopes(), now);
      if (why == null && feed.isDue(now) && budget.isFree(now)) {
        write(feed, serving != null);
      }
    }
  }

  /** Of what is new everything is to be written. */
  private void reconcile() {
    List<LocalFeed> open =
        feeds.all().stream().filter(local -> local.isOpen() && config.keeps(local.feed())).toList();
    followed.values().removeIf(each -> !open.contains(each.local()));
    for (LocalFeed local : open) {
      followed.computeIfAbsent(
          local.feed(), unused -> new FollowedFeed(local, new Backoff(RETRY, RETRY_MOST)));
    }
  }

  /** Why clients may be using a feed's proxy; null if they are not, or it is no proxy. */
  private @Nullable String whyServing(FollowedFeed feed, long nowNanos) {
    if (!feed.feed().kind().isProxy()) {
      return null;
    }
    boolean busy = feed.busy(feed.local().source().clientChangeCount(), nowNanos, QUIET);
    VipWatch where = vip.get();
    if (where.holds()) {
      return "this host holds the VIP";
    }
    if (busy) {
      return "Pound is receiving client traffic";
    }
    // Where the address is known to be elsewhere its clients are, too.
    boolean led = ledUntil != null && nowNanos - ledUntil < QUIET.toNanos();
    return led && where.here()
        ? "this member was the leader a moment ago and may still receive client traffic"
        : null;
  }

  private void write(FollowedFeed feed, boolean serving) {
    Task<List<ScopeReport>> write = feed.write(table, new Fence(feed, serving), serving);
    if (!following) {
      write.stop(); // the fence fell before it could be seen there
    }
    var unused =
        write
            .result()
            .whenComplete(
                (reports, error) ->
                    loop.execute(
                        () -> {
                          budget.spent(write.cpuNanos(), System.nanoTime());
                          feed.ended(reports, config.pause(feed.feed().kind()));
                        }));
  }

  /** Holds while this node follows, and no client uses a proxy that was thought to be idle. */
  private final class Fence implements WriteOrder.Fence {
    private final FollowedFeed feed;
    private final long before;

    private final boolean serving;

    Fence(FollowedFeed feed, boolean serving) {
      this.serving = serving;
      this.feed = feed;
      this.before = feed.local().source().clientChangeCount();
    }

    @Override
    public boolean holds() {
      return following && (serving || !hasTraffic());
    }

    @Override
    public String why() {
      return following
          ? "Pound is receiving client traffic"
          : "this member no longer follows a leader";
    }

    private boolean hasTraffic() {
      return feed.feed().kind().isProxy() && feed.local().source().clientChangeCount() != before;
    }
  }

  // ---- the thread that applies entries ----

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    if (outcome != Outcome.APPLIED) {
      return;
    }
    List<Mutation> mutations =
        entry instanceof Entry.Batch batch
            ? batch.mutations()
            : entry instanceof Entry.Purge purge ? purge.deletes() : List.of();
    if (!mutations.isEmpty()) {
      // Whoever leads: what this node writes when it is elected begins with what is noted here.
      feeds.all().forEach(local -> local.sink().recordsChanged(mutations));
    }
    if (!mutations.isEmpty() && !followed.isEmpty()) {
      Set<Scope> touched = touched(mutations);
      followed
          .values()
          .forEach(
              each -> {
                Set<Scope> its =
                    touched.stream()
                        .filter(each.local().sink()::accepts)
                        .collect(Collectors.toSet());
                if (!its.isEmpty()) {
                  each.changed(its);
                }
              });
    } else if (entry instanceof Entry.Command command
        && command.operation() instanceof Entry.Operation.Clear) {
      compareAll();
    } else if (entry instanceof Entry.Restore restore
        && restore.step() instanceof Entry.RestoreStep.End) {
      restored(index);
    }
  }

  @Override
  public void restored(long index) {
    feeds.all().forEach(local -> local.backlog().tableReplaced());
    compareAll();
  }

  private void compareAll() {
    feeds.all().forEach(local -> local.sink().recordsChanged(List.of()));
    followed.values().forEach(each -> each.changed(Set.of()));
  }

  /** Mutations of a batch are mostly of one scope; to make one for each would cost the most. */
  private static Set<Scope> touched(List<Mutation> mutations) {
    Set<Scope> touched = new HashSet<>();
    String name = "";
    Kind kind = null;
    for (Mutation mutation : mutations) {
      if (mutation instanceof Mutation.ClearScope clear) {
        touched.add(clear.scope());
        continue;
      }
      SessionKey key =
          mutation instanceof Mutation.Put put
              ? put.session().key()
              : ((Mutation.Delete) mutation).key();
      if (key.kind() != kind || !key.scopeName().equals(name)) {
        name = key.scopeName();
        kind = key.kind();
        touched.add(new Scope(kind, name));
      }
    }
    return touched;
  }

  // ---- anybody ----

  /** How it stands. */
  public FollowedSinks status() {
    return new FollowedSinks(
        budget.share(System.nanoTime()),
        budget.bound(),
        followed.values().stream().map(FollowedFeed::status).toList());
  }

  private static Optional<String> behind(FollowedFeed feed, long nowNanos) {
    String paused = feed.status().paused();
    return paused == null && feed.isFilling(nowNanos, FILLING)
        ? Optional.of("the initial sync is still in progress")
        : Optional.ofNullable(paused);
  }

  /** What is left alone or not through yet, and why. */
  public @Nullable Warning warning() {
    long now = System.nanoTime();
    String paused =
        followed.values().stream()
            .flatMap(each -> behind(each, now).map(why -> each.feed() + ": " + why).stream())
            .collect(Collectors.joining("; "));
    return paused.isEmpty()
        ? null
        : WarningCatalogue.NOT_KEPT_CURRENT.with(
            "The standby sync on this member is paused or incomplete (" + paused + ").");
  }
}
