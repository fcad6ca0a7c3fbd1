package io.ssyncd.node.members;

import io.ssyncd.embed.internal.MapWireSamples;
import io.ssyncd.log.Entry;
import io.ssyncd.log.Entry.Operation;
import io.ssyncd.log.Entry.RestoreStep;
import io.ssyncd.log.EntryCodec;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.vip.KeepalivedReport;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.table.MarkedScopes;
import io.ssyncd.table.ScopeBuckets;
import io.ssyncd.table.SessionTable;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;

/**
 * Sample log entries, member status messages and replicated state, whose encodings are recorded in
 * each release's {@code bytes.txt}. Existing samples must not change. Add new ones only for the
 * releases that support them.
 */
public final class WireSamples {
  static final String FIRST_RELEASE = "fdf1d37";

  private static final long AT_MS = 1_795_230_816_000L;
  private static final Scope MAP = new Scope(Kind.NFT, "inet shop clients");
  private static final Scope STICK_TABLE = new Scope(Kind.HAPROXY, "shop");
  private static final int SERVICE = 200;

  /** The digest of the records in the sample restore. */
  private static final long RESTORED = 0x9796c3355092fe82L;

  private final boolean firstRelease;

  /** Release 1.1.0 added stick tables, replicated maps and three fields of the status message. */
  private final boolean since110;

  /** Creates the samples that the given release supports. */
  WireSamples(String release) {
    firstRelease = release.equals(FIRST_RELEASE);
    since110 = !firstRelease && !release.equals("1.0.0");
  }

  /**
   * Prints {@code bytes.txt} for the named release. {@code scripts/record-baseline} runs this with
   * the release's jars.
   */
  public static void main(String[] args) throws IOException {
    System.out.println("# How release " + args[0] + " encodes WireSamples, in hexadecimal.");
    new WireSamples(args[0])
        .encodings()
        .forEach((name, hex) -> System.out.println(name + " = " + hex));
  }

  /** Returns each sample's encoding and the digests of the replicated state, in hexadecimal. */
  Map<String, String> encodings() throws IOException {
    HexFormat hex = HexFormat.of();
    Map<String, String> encodings = new LinkedHashMap<>();
    entries()
        .forEach((name, entry) -> encodings.put(name, hex.formatHex(EntryCodec.encode(entry))));
    SessionTable table = table();
    encodings.put("digest", table.digest());
    encodings.put("buckets-farm", buckets(table, Scope.farm("f1")));
    encodings.put("buckets-table", buckets(table, Scope.table("T1")));
    if (!firstRelease) {
      encodings.put("buckets-map", buckets(table, MAP));
    }
    if (since110) {
      encodings.put("buckets-stick-table", buckets(table, STICK_TABLE));
      encodings.putAll(MapWireSamples.encodings());
    }
    encodings.put("snapshot", hex.formatHex(snapshot(table)));
    notices()
        .forEach(
            (name, notice) -> encodings.put(name, hex.formatHex(MemberStatusCodec.encode(notice))));
    return encodings;
  }

  static SessionTable emptyTable() {
    return new SessionTable(Map.of(SERVICE, new LastEntry()));
  }

  /**
   * Returns the replicated state after all sample entries. Each scope has only one record, because
   * the order of records in a snapshot is unspecified.
   */
  SessionTable table() {
    SessionTable table = emptyTable();
    entries()
        .forEach(
            (name, entry) -> {
              Outcome outcome = table.apply(table.appliedIndex() + 1, EntryCodec.encode(entry));
              if (outcome != Outcome.APPLIED) {
                throw new AssertionError("the outcome of entry " + name + " is " + outcome);
              }
            });
    return table;
  }

  static byte[] snapshot(SessionTable table) throws IOException {
    ByteArrayOutputStream to = new ByteArrayOutputStream();
    table.writeSnapshot(to);
    return to.toByteArray();
  }

  private static String buckets(SessionTable table, Scope scope) {
    ScopeBuckets buckets = ScopeBuckets.of(scope, table.records(scope), 16);
    StringBuilder digests = new StringBuilder();
    for (int i = 0; i < buckets.count(); i++) {
      digests.append(HexFormat.of().toHexDigits(buckets.digest(i)));
    }
    return digests.toString();
  }

  /**
   * Returns a minimal member status message for each node state, and one message with all fields
   * set.
   */
  Map<String, MemberStatusMessage> notices() {
    Map<String, MemberStatusMessage> notices = new LinkedHashMap<>();
    for (String state :
        List.of(
            "FOLLOWER", "ELECTED", "CAUGHT_UP", "WRITING", "VERIFIED", "INGESTING", "DRAINING")) {
      notices.put("notice-" + state, minimalNotice(NodeState.valueOf(state)));
    }
    notices.put("notice", fullNotice());
    if (since110) {
      notices.put("notice-readiness", noticeWithReadiness());
    }
    return notices;
  }

  /** Returns a status message with each failover impact, a host feature and a release. */
  private static MemberStatusMessage noticeWithReadiness() {
    return new MemberStatusMessage(
        16,
        NodeState.FOLLOWER,
        false,
        false,
        AT_MS,
        FarmHealth.GOOD,
        new TreeMap<>(),
        0,
        null,
        Set.of(Kind.HAPROXY.code()),
        new TreeMap<>(),
        new TreeMap<>(),
        MemberReadiness.of(
            Map.of(
                "http f1", Readiness.READY,
                "http f2", Readiness.catchingUp("behind", 5_000, Duration.ofSeconds(2)),
                "haproxy", Readiness.notReady("no table"),
                "nft", Readiness.notReplicating("stopped").markedAsIntentional(),
                "vip", Readiness.unavailable("no keepalived"))),
        /* probes= */ null,
        Set.of("source NAT"),
        KeepalivedReport.NONE,
        "1.1.0",
        FaultReport.NONE,
        /* hasRecords= */ false,
        /* lastServedMs= */ null,
        /* activeActive= */ null);
  }

  private static MemberStatusMessage minimalNotice(NodeState state) {
    return new MemberStatusMessage(
        16,
        state,
        true,
        false,
        AT_MS,
        FarmHealth.GOOD,
        new TreeMap<>(),
        0,
        null,
        Set.of(),
        new TreeMap<>(),
        new TreeMap<>());
  }

  private MemberStatusMessage fullNotice() {
    SessionTable table = table();
    MarkedScopes marked = table.marked().orElseThrow();
    return new MemberStatusMessage(
        16,
        NodeState.INGESTING,
        true,
        true,
        AT_MS,
        new FarmHealth(
            new TreeMap<>(
                Map.of(
                    "f1", FarmHealth.FarmProblemType.AWAY, "f2", FarmHealth.FarmProblemType.DEAF))),
        new TreeMap<>(firstRelease ? Map.of() : Map.of("f1", "ab")),
        13,
        new MemberStatusMessage.StateDigest(
            marked.index(), table.marks().get(0).digest(), true, marked.scopes()),
        firstRelease ? Set.of() : Set.of(Kind.NFT.code(), SERVICE),
        new TreeMap<>(firstRelease ? Map.of() : Map.of("f1", Bytes.utf8("maintenance"))),
        new TreeMap<>(firstRelease ? Map.of() : Map.of(SERVICE, Bytes.utf8("notice"))));
  }

  /** Returns at least one log entry of each type, in the order in which they are applied. */
  Map<String, Entry> entries() {
    Map<String, Entry> entries = new LinkedHashMap<>();
    entries.put("start-farm", command(1, new Operation.StartFeed(Feed.farm("f1"))));
    entries.put("start-tables", command(2, new Operation.StartFeed(Feed.RECENT)));
    entries.put("stop-farm", command(3, new Operation.StopFeed(Feed.farm("f2"))));
    entries.put("restore-begin", restore(4, new RestoreStep.Begin(AT_MS)));
    entries.put("restore-abandon", restore(4, new RestoreStep.Abandon()));
    entries.put("restore-begin-second", restore(5, new RestoreStep.Begin(AT_MS)));
    entries.put("restore-part", restore(5, part()));
    entries.put("restore-end", restore(5, new RestoreStep.End(1, 2, RESTORED)));
    entries.put("clear-farms", command(6, new Operation.Clear(Kind.HTTP, null)));
    entries.put("clear-table", command(7, new Operation.Clear(Kind.RECENT, Scope.table("T1"))));
    entries.put("open", new Entry.Open("lb1", new UUID(-1, 8)));
    entries.put("batch", new Entry.Batch("lb1", 11, 1, mutations()));
    entries.put("purge", new Entry.Purge(purged(), 3, true));
    entries.put("mark", new Entry.Mark(new UUID(-1, 9)));
    entries.put("restore-begin-third", restore(10, new RestoreStep.Begin(AT_MS)));
    entries.put("restore-part-third", restore(10, part()));
    if (!firstRelease) {
      entries.put("start-maps", command(11, new Operation.StartFeed(Feed.of(MAP))));
      entries.put("clear-map", command(12, new Operation.Clear(Kind.NFT, MAP)));
      entries.put("batch-opaque", new Entry.Batch("lb1", 11, 2, opaqueMutations()));
      entries.put("service", new Entry.Service(SERVICE, Bytes.utf8("state of a service")));
    }
    if (since110) {
      entries.put("start-stick-tables", command(13, new Operation.StartFeed(Feed.of(STICK_TABLE))));
      entries.put("clear-stick-table", command(14, new Operation.Clear(Kind.HAPROXY, STICK_TABLE)));
      entries.put("batch-stick-table", new Entry.Batch("lb1", 11, 3, stickTableMutations()));
    }
    return entries;
  }

  private static Entry command(long request, Operation operation) {
    return new Entry.Command(new UUID(-1, request), operation);
  }

  private static Entry restore(long request, RestoreStep step) {
    return new Entry.Restore(new UUID(-1, request), step);
  }

  private static RestoreStep part() {
    return new RestoreStep.Part(
        1, List.of(new Mutation.Put(http("abc")), new Mutation.Put(recent("T1", "0a000001"))));
  }

  private static List<Mutation> mutations() {
    return List.of(
        new Mutation.Put(http("abc")),
        new Mutation.Put(http("deleted")),
        new Mutation.Put(http("purged")),
        new Mutation.Delete(http("deleted").key()),
        new Mutation.Put(recent("T1", "20010db8000000000000000000000001")),
        new Mutation.Put(recent("T1", "0a000001")),
        new Mutation.Put(recent("T1", "0a000002")),
        new Mutation.Delete(recent("T1", "0a000001").key()),
        new Mutation.Put(recent("T2", "0a000001")),
        new Mutation.ClearScope(Scope.table("T2")));
  }

  private static List<Mutation> purged() {
    return List.of(
        new Mutation.Delete(http("purged").key()),
        new Mutation.Delete(recent("T1", "0a000002").key()));
  }

  private static List<Mutation> opaqueMutations() {
    return List.of(
        new Mutation.Put(opaque(MAP, "kept")),
        new Mutation.Put(opaque(MAP, "deleted")),
        new Mutation.Delete(opaque(MAP, "deleted").key()),
        new Mutation.Put(opaque(new Scope(Kind.CUSTOM, "lines"), "kept")));
  }

  private static List<Mutation> stickTableMutations() {
    return List.of(
        new Mutation.Put(stickEntry("kept")),
        new Mutation.Put(stickEntry("deleted")),
        new Mutation.Delete(stickEntry("deleted").key()));
  }

  /** This module reads only the length of the value's {@linkplain Kind#hasTargetHeader header}. */
  private static OpaqueRecord stickEntry(String key) {
    return new OpaqueRecord(
        new OpaqueKey(STICK_TABLE, Bytes.utf8(key)), AT_MS, Bytes.utf8("\0\6header, numbers"));
  }

  private static OpaqueRecord opaque(Scope scope, String key) {
    return new OpaqueRecord(new OpaqueKey(scope, Bytes.utf8(key)), AT_MS, Bytes.utf8("value"));
  }

  static HttpSession http(String key) {
    return new HttpSession(
        new HttpKey("f1", 1, 300, Bytes.utf8(key)), 65_536, Bytes.utf8("10.0.0.7"), AT_MS);
  }

  private static RecentEntry recent(String table, String address) {
    Bytes bytes = Bytes.of(HexFormat.of().parseHex(address));
    return new RecentEntry(new RecentKey(table, bytes), 64, AT_MS - 1, AT_MS);
  }

  /** A service whose state is the last entry that it applied. */
  private static final class LastEntry implements StateMachine {
    private byte[] state = new byte[0];

    @Override
    public Outcome apply(long index, byte[] entry) {
      state = entry.clone();
      return Outcome.APPLIED;
    }

    @Override
    public long stateDigest() {
      return Arrays.hashCode(state);
    }

    @Override
    public void writeSnapshot(OutputStream to) throws IOException {
      to.write(state);
    }

    @Override
    public void readSnapshot(InputStream from) throws IOException {
      state = from.readAllBytes();
    }
  }
}
