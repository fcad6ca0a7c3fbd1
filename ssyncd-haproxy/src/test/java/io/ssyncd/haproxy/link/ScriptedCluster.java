package io.ssyncd.haproxy.link;

import static io.ssyncd.haproxy.peers.TestEntries.KEY;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.peers.DataType;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.peers.TestEntries;
import io.ssyncd.haproxy.reconcile.Base;
import io.ssyncd.haproxy.reconcile.Mode;
import io.ssyncd.haproxy.reconcile.Observation;
import io.ssyncd.haproxy.reconcile.StickChange;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Plays scripts of events for one client on the balancers a, b and c, which share a log. It has a
 * virtual clock, and neither threads nor I/O. Semicolons or line breaks separate the events, and
 * each takes 1 ms. VALUES are words like {@code server=web1 gpt0=1 gpc0=2 rate=5}.
 *
 * <pre>
 * use|ban|lift|count on a    a request that changes nothing, gpt0, or raises gpc0 and the rate
 * set VALUES on a            a request or a command that changes these values
 * find VALUES on a as KEPT   a change from while no daemon ran, with this lineage
 * read VALUES on a           a full read shows these values
 * lose on a as CLEARED       a check misses the entry; "leading" may follow
 * poll a                     a asks the others about its losses
 * commit VALUES              a balancer outside of the script commits a change
 * purge | delete             the log removes the record, by a command or after "clear table"
 * cut a | isolate a | heal   a reaches only the other balancers, or nothing; all links return
 * stop a | start a           the daemon; "stop a baseless" also loses its base
 * reload a | restart a       HAProxy; a restart is followed by "refill a"
 * pause a | resume a         HAProxy receives no writes in between
 * hold | deliver | drop      direct messages are kept back; then they arrive, or are lost
 * repeat                     all direct messages so far arrive again
 * down web1 | wait 500       a server fails; milliseconds pass
 * expect VALUES on a b log   also "none" for no entry, and "all" for every place
 * expect idle                no balancer has a pending change
 * </pre>
 */
public final class ScriptedCluster {
  private static final long TICK_MS = 500;
  private static final int TAG = 1;
  private static final int COUNTER = 2;
  private static final int RATE = 3;

  record LogEntry(Mutation mutation, long timeMs, boolean purge) {
    SessionKey key() {
      return ((Mutation.Delete) mutation).key();
    }

    void applyTo(InMemoryReplicatedState state) {
      if (purge) {
        state
            .table()
            .apply(
                state.table().appliedIndex() + 1,
                EntryCodec.encode(new Entry.Purge(List.of(mutation), false, timeMs)));
      } else {
        state.applyAt(timeMs, mutation);
      }
    }
  }

  static final class Message {
    final String from;
    final String to;
    final byte[] bytes;

    Message(String from, String to, byte[] bytes) {
      this.from = from;
      this.to = to;
      this.bytes = bytes;
    }
  }

  public final TableLayout layout;
  public boolean upgraded = true;
  final Mode mode;
  final ManualRuntime time = new ManualRuntime();
  final Map<String, ScriptedBalancer> balancers = new TreeMap<>();
  final List<LogEntry> log = new ArrayList<>();
  final Set<String> downServers = new HashSet<>();
  private final InMemoryReplicatedState leader = new InMemoryReplicatedState();
  private final List<Message> inTransit = new ArrayList<>();
  private final List<Message> sent = new ArrayList<>();
  private final List<String> history = new ArrayList<>();
  private boolean holding;

  public ScriptedCluster(Mode mode) {
    this(mode, TestEntries.EXPIRE_MS);
  }

  public ScriptedCluster(Mode mode, int expireMs) {
    this.mode = mode;
    this.layout =
        TestEntries.layout(
            expireMs,
            DataType.SERVER_ID,
            DataType.GPT0,
            DataType.GPC0,
            DataType.HTTP_REQ_RATE,
            DataType.SERVER_KEY);
    List.of("a", "b", "c").forEach(name -> balancers.put(name, new ScriptedBalancer(this, name)));
    balancers.values().forEach(ScriptedBalancer::startDaemon);
  }

  public ScriptedBalancer balancer(String name) {
    assertThat(balancers).containsKey(name);
    return balancers.get(name);
  }

  public long nowMs() {
    return time.nowMs();
  }

  /** Returns how many proposals have reached the leader. */
  public int proposals() {
    return balancers.values().stream().mapToInt(each -> each.proposals).sum();
  }

  public int commits() {
    return log.size();
  }

  public ScriptedCluster run(String script) {
    for (String event : script.strip().split("\\s*[;\n]\\s*", -1)) {
      history.add(event);
      play(Arrays.asList(event.split(" ", -1)));
      pass(1);
    }
    return this;
  }

  private void play(List<String> words) {
    int on = words.indexOf("on");
    List<String> values = words.subList(1, on < 0 ? words.size() : on);
    ScriptedBalancer at = words.size() == 1 ? null : balancers.get(words.get(on < 0 ? 1 : on + 1));
    switch (words.get(0)) {
      case "use", "set" -> at.use(changed(at.entry(), values));
      case "ban" -> at.use(changed(at.entry(), List.of("gpt0=1")));
      case "lift" -> at.use(changed(at.entry(), List.of("gpt0=0")));
      case "count" -> count(at);
      case "read" -> at.read(changed(at.entry(), values));
      case "find" -> find(at, values, Base.Lineage.valueOf(words.get(on + 3)));
      case "lose" ->
          lose(at, Observation.Cause.valueOf(words.get(on + 3)), words.contains("leading"));
      case "poll" -> at.pollLosses();
      case "commit" -> commit(changed(record(KEY), values));
      case "purge" -> append(new Mutation.Delete(KEY), /* purge= */ true);
      case "delete" -> append(new Mutation.Delete(KEY), /* purge= */ false);
      case "cut" -> each(values, each -> each.setLinks(/* log= */ false, /* peers= */ true));
      case "isolate" -> each(values, each -> each.setLinks(/* log= */ false, /* peers= */ false));
      case "heal" ->
          each(List.of("all"), each -> each.setLinks(/* log= */ true, /* peers= */ true));
      case "stop" -> at.stopDaemon(!words.contains("baseless"));
      case "start" -> at.startDaemon();
      case "reload" -> reload(at);
      case "restart" -> {
        at.replaceProcess();
        at.tables.onStartedEmpty();
      }
      case "refill" -> at.writeAll();
      case "pause" -> at.writes = false;
      case "resume" -> at.writes = true;
      case "hold" -> holding = true;
      case "deliver" -> holding = false;
      case "drop" -> {
        inTransit.clear();
        holding = false;
      }
      case "repeat" -> inTransit.addAll(sent);
      case "down" -> downServers.addAll(values);
      case "wait" -> pass(Long.parseLong(words.get(1)) - 1);
      case "expect" -> expect(values, on < 0 ? List.of() : words.subList(on + 1, words.size()));
      default -> throw new IllegalArgumentException("unknown event: " + words);
    }
  }

  private void each(List<String> names, Consumer<ScriptedBalancer> action) {
    (names.contains("all") ? balancers.keySet() : names)
        .forEach(name -> action.accept(balancer(name)));
  }

  /** Returns an entry that is used now, and that has the given values. */
  public StickEntry entry(OpaqueKey key, String values) {
    return changed(StickEntry.blank(key, layout, 0), Arrays.asList(values.split(" ", -1)));
  }

  private StickEntry changed(StickEntry before, List<String> values) {
    StickEntry old = before == null ? StickEntry.blank(KEY, layout, 0) : before;
    long[] numbers = old.values.clone();
    Bytes server = old.server();
    for (String value : values) {
      String text = value.substring(value.indexOf('=') + 1);
      switch (value.substring(0, value.indexOf('='))) {
        case "server" -> server = Bytes.utf8(text);
        case "gpt0" -> numbers[TAG] = Long.parseLong(text);
        case "gpc0" -> numbers[COUNTER] = Long.parseLong(text);
        case "rate" -> {
          numbers[RATE + 1] = Long.parseLong(text);
          numbers[RATE] = numbers[RATE + 1] == 0 ? 0 : numbers[RATE] == 0 ? nowMs() : numbers[RATE];
        }
        default -> throw new IllegalArgumentException("unknown value: " + value);
      }
    }
    return new StickEntry(old.key(), layout, nowMs(), server, old.serverId(), numbers);
  }

  private void count(ScriptedBalancer at) {
    long[] old = changed(at.entry(), List.of()).values;
    at.use(
        changed(at.entry(), List.of("gpc0=" + (old[COUNTER] + 1), "rate=" + (old[RATE + 1] + 1))));
  }

  private void find(ScriptedBalancer at, List<String> values, Base.Lineage lineage) {
    LocalEntry before = at.tables.get(KEY);
    Base base =
        switch (lineage) {
          case CREATED -> Base.ABSENT;
          case UNKNOWN -> Base.UNKNOWN;
          default -> new Base(lineage, at.synced, /* replicated= */ true);
        };
    StickEntry found = changed(lineage == Base.Lineage.KEPT ? before.entry() : null, values);
    at.tables.reconciler.onChanged(
        new Observation.Changed(found, base, Observation.Changed.UNDATED, /* live= */ false),
        before);
  }

  private void lose(ScriptedBalancer at, Observation.Cause cause, boolean leading) {
    LocalEntry local = at.tables.get(KEY);
    at.tables.mirrors.remove(KEY);
    if (at.tables.reconciler.onLost(new Observation.Lost(local, cause, leading), 1000)) {
      at.writeAll();
    }
  }

  private void reload(ScriptedBalancer at) {
    StickEntry transferred = at.entry();
    at.replaceProcess();
    if (transferred != null) {
      at.read(transferred);
    }
    at.tables.ancestry.decide(/* transferComplete= */ true);
    at.writeAll();
  }

  /** Commits an entry whose changed tag or lowered counter is a decision of this moment. */
  void commit(StickEntry entry) {
    StickEntry old = record(entry.key());
    long[] versions = new long[entry.values.length];
    for (int i : new int[] {TAG, COUNTER}) {
      long before = old == null ? 0 : old.values[i];
      boolean decided = i == TAG ? entry.values[i] != before : entry.values[i] < before;
      versions[i] = decided ? nowMs() : old == null ? 0 : old.versionAt(i);
    }
    append(
        new Mutation.Put(StickEntryCodec.encode(entry.withValues(entry.values, versions))),
        /* purge= */ false);
  }

  void decide(SessionRecord proposal, long basis) {
    Mutation decision =
        leader.table().isOvertaken(proposal.key(), basis)
            ? null
            : StickChange.decide(
                (OpaqueRecord) proposal,
                (OpaqueRecord) leader.table().get(proposal.key()),
                leader.table(),
                layout);
    if (decision != null) {
      append(decision, /* purge= */ false);
    }
  }

  void append(Mutation mutation, boolean purge) {
    LogEntry entry = new LogEntry(mutation, nowMs(), purge);
    log.add(entry);
    entry.applyTo(leader);
  }

  boolean reachesLog(ScriptedBalancer balancer) {
    return balancer.running && balancer.reachesLog;
  }

  public StickEntry record(OpaqueKey key) {
    StickEntry entry = StickEntryCodec.decode(leader.table().get(key), layout);
    return entry == null || entry.isExpiredAt(nowMs()) ? null : entry;
  }

  void send(Message message) {
    inTransit.add(message);
    sent.add(message);
  }

  public void pass(long ms) {
    for (long leftMs = ms; leftMs > 0; ) {
      long stepMs = Math.min(leftMs, TICK_MS - nowMs() % TICK_MS);
      time.advance(stepMs, this::settle);
      leftMs -= stepMs;
      if (nowMs() % TICK_MS == 0) {
        balancers.values().stream().filter(each -> each.running).forEach(b -> b.tables.onTick());
      }
    }
  }

  private void settle() {
    do {
      for (int i = 0; !holding && i < inTransit.size(); i++) {
        Message message = inTransit.get(i);
        if (balancers.get(message.to).isReachable()) {
          balancers.get(message.to).daemon().receiver.receive(message.from, message.bytes);
        }
      }
      inTransit.removeIf(message -> !holding);
      balancers.values().stream().filter(each -> each.running).forEach(ScriptedBalancer::step);
    } while (!holding && !inTransit.isEmpty());
  }

  /** Returns the client's values on a balancer or in the "log", in the words of a script. */
  public String show(String place) {
    StickEntry entry = place.equals("log") ? record(KEY) : balancer(place).entry();
    return entry == null
        ? "none"
        : "server=%s gpt0=%d gpc0=%d rate=%d"
            .formatted(
                entry.server().latin1(),
                entry.values[TAG],
                entry.values[COUNTER],
                entry.values[RATE + 1]);
  }

  /** Returns the events so far, as a script that replays them. */
  public String history() {
    return String.join("; ", history);
  }

  private void expect(List<String> values, List<String> places) {
    if (values.equals(List.of("idle"))) {
      balancers.forEach(
          (name, each) ->
              assertThat(each.running ? each.daemon().proposer.pendingKeys() : List.of())
                  .as("pending on %s after: %s", name, history())
                  .isEmpty());
      return;
    }
    assertThat(places).isNotEmpty();
    for (String place : places.contains("all") ? List.of("a", "b", "c", "log") : places) {
      assertThat(show(place).split(" ", -1))
          .as("%s in %s after: %s", place, mode, history())
          .containsAll(values);
    }
  }
}
