package io.ssyncd.node;

import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A process that holds sessions, with a source and a sink that do what those of a Pound do, and
 * what a test tells them.
 */
public final class ScriptedEndpoint implements Endpoint, SessionSource, SessionSink {
  final Feed feed;
  public final Map<SessionKey, SessionRecord> localRecords = new ConcurrentHashMap<>();

  /** start, stop, resync, write, wrote, fenced, interrupted, closing, close: in their order. */
  public final List<String> events = new CopyOnWriteArrayList<>();

  /** What was to be written, in order. */
  final List<WriteOrder> orders = new CopyOnWriteArrayList<>();

  final AtomicInteger failures = new AtomicInteger();
  final AtomicInteger mismatches = new AtomicInteger();
  public final AtomicInteger writing = new AtomicInteger();
  public final AtomicLong seen = new AtomicLong();
  public volatile @Nullable Intake intake;

  /** Whether the source supports standby mode; set it before the feed is opened. */
  volatile boolean supportsStandby;

  volatile @Nullable StandbyIntake standby;
  public volatile @Nullable CountDownLatch gate;
  public volatile @Nullable CountDownLatch midWriteGate;
  volatile @Nullable CountDownLatch closeGate;
  volatile int refusals;
  volatile Reason refusal = Reason.UNKNOWN_SERVICE;
  volatile boolean unreachable;

  /** Its link was not tried yet. */
  volatile boolean connecting;

  volatile boolean sendsNoEvents;
  volatile boolean unwritten;
  volatile @Nullable Warning unprepared;

  /** Its own verdict; null for an endpoint that predates the readiness model. */
  volatile @Nullable Readiness readiness;

  volatile Map<String, Boolean> optionalParts = Map.of();

  /** Blocks the node's thread until it completes. */
  volatile @Nullable CompletableFuture<Void> nodeThreadGate;

  /** What of another kind its sink writes, too. */
  volatile Set<Scope> takesIn = Set.of();

  volatile Predicate<Scope> elsewhere = scope -> false;

  /** It holds out in its gates, whoever interrupts it. */
  volatile boolean ignoresInterrupts;

  /** What others took from the process, and nobody was told yet. */
  final AtomicReference<Set<Scope>> emptied = new AtomicReference<>(Set.of());

  /** What its sink throws when it is asked that. */
  public volatile @Nullable RuntimeException bug;

  public volatile Optional<String> digest = Optional.empty();

  public ScriptedEndpoint(Feed feed) {
    this.feed = feed;
  }

  // ---- the script ----

  /** The process got a session, or a newer state of one. */
  public boolean putRecord(SessionRecord session) {
    localRecords.put(session.key(), session);
    seen.incrementAndGet();
    StandbyIntake queue = standby;
    if (queue != null) {
      queue.offer(session);
      return true;
    }
    Intake to = intake;
    return to == null || to.offer(new Mutation.Put(session));
  }

  public void deleteRecord(SessionKey key) {
    localRecords.remove(key);
    Intake to = intake;
    if (to != null) {
      to.offer(new Mutation.Delete(key));
    }
  }

  /** Another process, which knows nothing. */
  public void restart() {
    localRecords.clear();
    unwritten = true;
    Intake to = intake;
    if (to != null) {
      to.replaced();
    }
  }

  long count(String event) {
    return events.stream().filter(event::equals).count();
  }

  public boolean ingesting() {
    return intake != null;
  }

  // ---- endpoint ----

  @Override
  public SessionSource source() {
    return this;
  }

  @Override
  public SessionSink sink() {
    return this;
  }

  @Override
  public Feed feed() {
    return feed;
  }

  @Override
  public Optional<String> configurationDigest() {
    return digest;
  }

  @Override
  public Optional<Warning> unprepared() {
    return Optional.ofNullable(unprepared);
  }

  @Override
  public Map<String, Boolean> optionalParts() {
    return optionalParts;
  }

  @Override
  public Optional<Readiness> readiness(TableView table) {
    CompletableFuture<Void> stall = nodeThreadGate;
    if (stall != null) {
      stall.join();
    }
    return Optional.ofNullable(readiness);
  }

  @Override
  public boolean takesIn(Scope other) {
    return takesIn.contains(other);
  }

  @Override
  public void takenInElsewhere(Predicate<Scope> which) {
    elsewhere = which;
  }

  @Override
  public SortedMap<Scope, Integer> clear(Set<Scope> scopes) throws IOException {
    events.add("clear");
    if (unreachable) {
      throw new IOException(feed + " is not in reach");
    }
    SortedMap<Scope, Integer> lost = new TreeMap<>();
    localRecords.keySet().removeIf(key -> lost.merge(key.scope(), 1, Integer::sum) > 0);
    return lost;
  }

  @Override
  public void close() {
    stop();
    CountDownLatch slow = closeGate;
    if (slow != null) {
      events.add("closing");
      try {
        slow.await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
    events.add("close");
  }

  // ---- source ----

  @Override
  public void start(Intake to) {
    if (intake != null) {
      events.add("STARTED TWICE");
    }
    events.add("start");
    intake = to;
    standby = null;
    compare(to);
  }

  @Override
  public boolean supportsStandby() {
    return supportsStandby;
  }

  @Override
  public void startStandby(StandbyIntake to, long sinceMs) {
    events.add("standby");
    standby = to;
    intake = null;
  }

  private void compare(Intake to) {
    for (SessionRecord session : localRecords.values()) {
      SessionRecord known = to.table().get(session.key());
      if (known == null || at(known) < at(session)) {
        to.offer(new Mutation.Put(session));
      }
    }
  }

  private static long at(SessionRecord session) {
    return session instanceof HttpSession http
        ? http.lastAccessMs()
        : ((RecentEntry) session).lastSeenMs();
  }

  @Override
  public void stop() {
    if (intake != null) {
      events.add("stop");
    }
    intake = null;
    standby = null;
  }

  @Override
  public void resync() {
    events.add("resync");
    Intake to = intake;
    if (to != null) {
      compare(to);
    }
  }

  @Override
  public boolean isDeaf() {
    return sendsNoEvents;
  }

  @Override
  public long traffic() {
    return seen.get();
  }

  @Override
  public SourceStatus status() {
    return new SourceStatus(
        !unreachable && !connecting,
        seen.get(),
        0,
        unreachable ? List.of(new Warning("unreachable", "nobody listens")) : List.of());
  }

  // ---- sink ----

  @Override
  public List<ScopeReport> write(WriteOrder order)
      throws IOException, InterruptedException, FencedException {
    events.add("write");
    if (writing.incrementAndGet() > 1) {
      events.add("TWO WRITES AT ONCE");
    }
    try {
      return guardedWrite(order);
    } catch (FencedException e) {
      events.add("fenced");
      throw e;
    } catch (InterruptedException e) {
      events.add("interrupted");
      throw e;
    } finally {
      writing.decrementAndGet();
    }
  }

  private List<ScopeReport> guardedWrite(WriteOrder order)
      throws IOException, InterruptedException, FencedException {
    orders.add(order);
    awaitGate(gate);
    if (unreachable || failures.getAndUpdate(n -> Math.max(0, n - 1)) > 0) {
      throw new IOException(feed + " is not in reach");
    }
    Map<Scope, ScopeReport.Tally> tallies = new TreeMap<>();
    List<SessionRecord> wanted = new ArrayList<>();
    order.table().counts().keySet().stream()
        .filter(scope -> feed.covers(scope) && order.wants(scope))
        .forEach(
            scope -> {
              tallies.put(scope, new ScopeReport.Tally(scope));
              wanted.addAll(order.table().records(scope));
            });
    int half = wanted.size() / 2;
    int done = 0;
    for (SessionRecord session : wanted) {
      if (done++ == half) {
        awaitGate(midWriteGate);
      }
      if (!order.fence().holds()) {
        throw new FencedException(
            feed + ": stopped after " + (done - 1) + ": " + order.fence().why());
      }
      ScopeReport.Tally tally = tallies.get(session.key().scope());
      if (refusals >= done) {
        tally.refused(refusal, "service 9");
      } else if (mismatches.getAndUpdate(n -> Math.max(0, n - 1)) > 0) {
        tally.mismatched("read back otherwise");
      } else if (localRecords.containsKey(session.key())) {
        tally.unchanged(1);
      } else {
        if (!order.dryRun()) {
          localRecords.put(session.key(), session);
        }
        tally.applied(1);
      }
    }
    events.add("wrote");
    unwritten &= order.dryRun();
    List<ScopeReport> reports = new ArrayList<>();
    tallies.values().forEach(tally -> reports.add(tally.report()));
    return reports;
  }

  private void awaitGate(@Nullable CountDownLatch gate) throws InterruptedException {
    boolean passed = gate == null;
    while (!passed) {
      try {
        gate.await();
        passed = true;
      } catch (InterruptedException e) {
        if (!ignoresInterrupts) {
          throw e;
        }
      }
    }
  }

  @Override
  public boolean isUnwritten() {
    return unwritten && !unreachable;
  }

  @Override
  public Set<Scope> emptied() {
    if (bug != null) {
      throw bug;
    }
    return emptied.getAndSet(Set.of());
  }

  @Override
  public List<Warning> warnings() {
    return List.of();
  }

  /** Endpoints of one host, by feed; a feed that was closed and opened again has several. */
  public static final class Host {
    final Map<Feed, List<ScriptedEndpoint>> opened = new HashMap<>();
    final Map<Feed, ScriptedEndpoint> prepared = new HashMap<>();
    volatile @Nullable Feed refused;

    EndpointFactory factory(io.ssyncd.session.Kind kind) {
      return new EndpointFactory() {
        @Override
        public io.ssyncd.session.Kind kind() {
          return kind;
        }

        @Override
        public Endpoint open(Feed feed) {
          return Host.this.open(feed);
        }
      };
    }

    /** What will be opened for that feed: to script it before. */
    public synchronized ScriptedEndpoint prepare(Feed feed) {
      return prepared.computeIfAbsent(feed, ScriptedEndpoint::new);
    }

    private synchronized Endpoint open(Feed feed) {
      if (feed.equals(refused)) {
        throw new IllegalArgumentException("no " + feed + " can be here");
      }
      ScriptedEndpoint made = prepared.remove(feed);
      made = made == null ? new ScriptedEndpoint(feed) : made;
      opened.computeIfAbsent(feed, unused -> new ArrayList<>()).add(made);
      return made;
    }

    synchronized @Nullable ScriptedEndpoint latest(Feed feed) {
      List<ScriptedEndpoint> all = opened.get(feed);
      return all == null ? null : all.get(all.size() - 1);
    }

    synchronized int count(Feed feed) {
      return opened.getOrDefault(feed, List.of()).size();
    }
  }

  /** A session of farm f1's first service. */
  static HttpSession session(String farm, String key, long lastAccessMs) {
    return new HttpSession(
        new HttpKey(farm, 0, 0, io.ssyncd.session.Bytes.utf8(key)),
        0,
        io.ssyncd.session.Bytes.utf8("10.0.0.1"),
        lastAccessMs);
  }
}
