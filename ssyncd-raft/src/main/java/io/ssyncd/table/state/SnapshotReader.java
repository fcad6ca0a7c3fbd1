package io.ssyncd.table.state;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.log.entry.MalformedEntryException;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.log.format.ProtocolLevel;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.internal.Interner;
import io.ssyncd.table.state.ClearOrPurgeWatermark.ClearOrPurgeTarget;
import java.io.IOException;
import java.io.InputStream;
import java.util.Collection;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;

/**
 * Reads a snapshot that {@link SnapshotWriter} wrote. Any corruption causes an {@link IOException}
 * that gives the problem and its offset. Memory is allocated only for records that were actually
 * read.
 */
final class SnapshotReader {
  private final SnapshotInput from;
  private final Interner interner;
  private final TableState state;

  private SnapshotReader(
      InputStream from, Interner interner, SortedMap<Integer, StateMachine> services) {
    this.state = new TableState(services);
    this.from = new SnapshotInput(from);
    this.interner = interner;
  }

  /**
   * Reads the replicated state from a snapshot.
   *
   * <p>The additional state machines in {@code services} load their parts of the snapshot before
   * the final checksum is verified, so they may load corrupt data. That is harmless, because the
   * member stops if the verification fails.
   */
  static TableState read(
      InputStream source, Interner interner, SortedMap<Integer, StateMachine> services)
      throws IOException {
    SnapshotReader reader = new SnapshotReader(source, interner, services);
    try {
      return reader.read();
    } catch (IllegalArgumentException e) {
      // An IllegalArgumentException means that the snapshot contains an invalid name, record kind
      // or outcome code.
      throw reader.from.corruptionError(String.valueOf(e.getMessage()), e);
    }
  }

  /** Reads what {@link KindSnapshot#write} wrote. */
  static TableState readRecordsOnly(InputStream source) throws IOException {
    SnapshotReader reader = new SnapshotReader(source, new Interner(), new TreeMap<>());
    try {
      reader.state.appliedIndex = reader.from.readLong("applied index");
      reader.readRecordsOfAllScopes(reader.state.scopes);
    } catch (IllegalArgumentException e) {
      throw reader.from.corruptionError(String.valueOf(e.getMessage()), e);
    }
    reader.from.verifyChecksumAndEndOfInput();
    return reader.state;
  }

  private TableState read() throws IOException {
    if (from.readLong("magic number") != SnapshotFormat.MAGIC) {
      throw from.corruptionError("the data is not a snapshot of ssyncd's replicated state");
    }
    int version = from.readU16("version");
    if (version < 2 || version > SnapshotFormat.VERSION) {
      throw from.corruptionError(
          "the snapshot has format version "
              + version
              + ", but this release reads versions 2 to "
              + SnapshotFormat.VERSION);
    }
    boolean forms = version > 2;
    if (forms) {
      readRequiredFormatCodes();
    }
    state.appliedIndex = from.readLong("applied index");
    state.epoch = from.readLong("epoch");
    state.sequence = from.readLong("sequence");
    if (readFlag("whether a member is currently replicating its local session changes")) {
      state.ingester = interner.name(from.readName("ingester"));
    }
    readFeedListInto("started feeds", state.startedFeeds);
    readFeedListInto("stopped feeds", state.stoppedFeeds);
    readRequestDeduplicationTable();
    readClearOrPurgeTimes();
    readDigestCheckpoints();
    readRestoreInProgress();
    readRecordsOfAllScopes(state.scopes);
    if (state.forms.contains(EntryCodec.EVICTIONS)) {
      readEvictionTimes();
    }
    if (state.forms.contains(EntryCodec.CLUSTER_TIME)) {
      state.timeOrigin = from.readLong("origin of the time line");
      state.latestTimeMs = from.readLong("latest time");
      state.tombstones.readFrom(from);
    }
    if (forms) {
      readClusterServiceSnapshots();
    }
    verifyDigest();
    from.verifyChecksumAndEndOfInput();
    return state;
  }

  private void readRequiredFormatCodes() throws IOException {
    int count = from.readU8("number of forms");
    for (int i = 0; i < count; i++) {
      int formatCode = from.readU8("form");
      if (formatCode < EntryCodec.FIRST_SERVICE
          ? !Kind.isCode(formatCode) && !ProtocolLevel.FORMS.contains(formatCode)
          : !state.services.containsKey(formatCode)) {
        throw from.corruptionError(
            "this member must be upgraded, because the snapshot comes from a newer release and"
                + " contains the unknown "
                + (formatCode < EntryCodec.FIRST_SERVICE ? "record kind " : "state machine ")
                + formatCode);
      }
      state.forms.add(formatCode);
    }
  }

  private void readClusterServiceSnapshots() throws IOException {
    int count = from.readU8("number of state machines");
    for (int i = 0; i < count; i++) {
      int formatCode = from.readU8("state machine");
      if (!state.forms.contains(formatCode) || !state.services.containsKey(formatCode)) {
        throw from.corruptionError(
            "state machine " + formatCode + " is not declared in the snapshot's header");
      }
      ChunkedInput chunks = new ChunkedInput(from, "saved data of state machine " + formatCode);
      state.requireStateMachine(formatCode).readSnapshot(chunks);
      if (chunks.read() >= 0) {
        throw from.corruptionError(
            "state machine " + formatCode + " did not read all of its saved state");
      }
    }
  }

  private boolean readFlag(String description) throws IOException {
    int flag = from.readU8(description);
    if (flag > 1) {
      throw from.corruptionError("the flag \"" + description + "\" must be 0 or 1, but is " + flag);
    }
    return flag == 1;
  }

  private void readFeedListInto(String description, Collection<Feed> feeds) throws IOException {
    int count = from.readCount("number of " + description);
    for (int i = 0; i < count; i++) {
      Kind kind = Kind.ofCode(from.readU8(description));
      if (!feeds.add(new Feed(kind, from.readName(description)))) {
        throw from.corruptionError("the list of " + description + " contains a duplicate");
      }
    }
  }

  private void readRequestDeduplicationTable() throws IOException {
    int count = readBoundedCount("number of requests", AppliedRequests.MAX_REQUESTS);
    for (int i = 0; i < count; i++) {
      UUID request = from.readUuid("request");
      long index = from.readLong("index of a request");
      Outcome outcome = Outcome.ofCode(from.readU8("outcome of a request"));
      if (state.requests.findResult(request) != null) {
        throw from.corruptionError("request " + request + " appears twice");
      }
      state.requests.rememberResultForDeduplication(
          request, new AppliedRequests.RequestResult(index, outcome));
    }
  }

  private void readClearOrPurgeTimes() throws IOException {
    if (!state.storesClearOrPurgeTimes()) {
      state.resetClearOrPurgeTimesToRequests();
      return;
    }
    int count = readBoundedCount("number of purge times", ClearOrPurgeTimes.MAX_TIMES);
    for (int i = 0; i < count; i++) {
      ClearOrPurgeTarget target =
          new ClearOrPurgeTarget(from.readU8("purged kind"), from.readInt("purged scope"));
      state.clearOrPurgeTimes.advance(
          new ClearOrPurgeWatermark(target, from.readLong("purge time")));
    }
  }

  private void readDigestCheckpoints() throws IOException {
    int count = readBoundedCount("number of marks", TableState.MAX_DIGEST_CHECKPOINTS);
    for (int i = 0; i < count; i++) {
      UUID request = from.readUuid("mark");
      long index = from.readLong("index of a mark");
      String digest = TableDigest.toHex(from.readLong("digest of a mark"));
      state.digestCheckpoints.addLast(new TableMark(request, index, digest));
    }
  }

  private int readBoundedCount(String description, int limit) throws IOException {
    int count = from.readCount(description);
    if (count > limit) {
      throw from.corruptionError(
          "the field \"" + description + "\" is " + count + ", but the limit is " + limit);
    }
    return count;
  }

  private void readRestoreInProgress() throws IOException {
    if (readFlag("whether a backup is being restored")) {
      UUID request = from.readUuid("restore");
      RestoreStagingArea restoring =
          new RestoreStagingArea(request, from.readLong("time of a restore"));
      restoring.parts = from.readCount("parts of a restore");
      readRecordsOfAllScopes(restoring.scopes);
      state.restoring = restoring;
    }
  }

  private void readRecordsOfAllScopes(ReplicatedRecordStore to) throws IOException {
    int count = from.readCount("number of scopes");
    for (int i = 0; i < count; i++) {
      Kind kind = Kind.ofCode(from.readU8("kind of a scope"));
      Scope scope = new Scope(kind, interner.name(from.readName("name of a scope")));
      if (to.findStore(scope) != null) {
        throw from.corruptionError(scope + " appears twice");
      }
      readRecords(scope, to);
    }
  }

  private void readRecords(Scope scope, ReplicatedRecordStore to) throws IOException {
    int count = from.readCount("number of records of " + scope);
    if (count == 0) {
      throw from.corruptionError(
          scope + " is listed in the snapshot with zero records, which is not allowed");
    }
    ScopeRecordStore table = to.createStore(scope);
    for (int i = 0; i < count; i++) {
      int length = from.readU16("length of a record of " + scope);
      byte[] bytes = from.readBytes(length, "record of " + scope);
      try {
        var unused = RecordCodec.read(scope, bytes, 0, length, null);
      } catch (MalformedEntryException e) {
        throw from.corruptionError("record " + i + " of " + scope + ": " + e.getMessage(), e);
      }
      table.put(bytes, length);
      if (table.size() != i + 1) {
        throw from.corruptionError("record " + i + " of " + scope + " has a duplicate key");
      }
    }
  }

  private void readEvictionTimes() throws IOException {
    int count = from.readCount("number of eviction times");
    for (int i = 0; i < count; i++) {
      Kind kind = Kind.ofCode(from.readU8("kind of a scope"));
      Scope scope = new Scope(kind, from.readName("name of a scope"));
      ScopeRecordStore table = state.scopes.findStore(scope);
      if (table == null) {
        throw from.corruptionError(scope + " has an eviction time, but no records");
      }
      table.evictedUpToMs = from.readLong("eviction time");
    }
  }

  private void verifyDigest() throws IOException {
    long written = from.readLong("digest");
    long computed = state.digestOfEntireState();
    // The digest covers the services. If they are omitted, only the checksum can be verified.
    boolean complete =
        state.forms.stream().map(state.services::get).noneMatch(OmittedService.class::isInstance);
    if (complete && written != computed) {
      throw from.corruptionError(
          "the computed digest is "
              + TableDigest.toHex(computed)
              + ", but the stored digest is "
              + TableDigest.toHex(written));
    }
  }
}
