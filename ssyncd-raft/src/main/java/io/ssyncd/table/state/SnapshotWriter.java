package io.ssyncd.table.state;

import io.ssyncd.log.StateMachine;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.session.Feed;
import io.ssyncd.table.Staleness;
import io.ssyncd.table.packed.PackedMapView;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * A point-in-time snapshot of the replicated state, written in {@link SnapshotFormat}. The
 * constructor serialises the metadata into memory, and the records are written later from a
 * copy-on-write view. The order of records differs between members, so their snapshots have
 * different bytes but the same digest.
 */
final class SnapshotWriter implements StateMachine.Snapshot {
  private final ByteArrayOutputStream headerBuffer = new ByteArrayOutputStream();
  private final DataOutputStream to = new DataOutputStream(headerBuffer);
  private final byte[] headerBytes;
  private final List<List<PackedRecordList>> records = new ArrayList<>();
  private final byte[] trailerBytes;
  private final SortedMap<Integer, StateMachine.Snapshot> services = new TreeMap<>();
  private final long digest;

  /**
   * Captures the current state.
   *
   * @throws IOException if an additional state machine cannot take its snapshot
   */
  SnapshotWriter(TableState state) throws IOException {
    captureState(state);
    headerBytes = headerBuffer.toByteArray();
    headerBuffer.reset();
    if (state.forms.contains(EntryCodec.EVICTIONS)) {
      writeEvictionTimes(state.scopes);
    }
    if (state.forms.contains(EntryCodec.CLUSTER_TIME)) {
      to.writeLong(state.timeOrigin);
      to.writeLong(state.latestTimeMs);
      state.tombstones.writeTo(to);
    }
    trailerBytes = headerBuffer.toByteArray();
    for (int form : state.forms.tailSet(EntryCodec.FIRST_SERVICE)) {
      services.put(form, state.requireStateMachine(form).takeSnapshot());
    }
    digest = state.digestOfEntireState();
  }

  /** Writes the snapshot and flushes the stream, but does not close it. */
  @Override
  public void writeTo(OutputStream target) throws IOException {
    CheckedOutputStream checked = new CheckedOutputStream(target, new CRC32C());
    DataOutputStream out =
        new DataOutputStream(new BufferedOutputStream(checked, SnapshotFormat.BUFFER_BYTES));
    out.write(headerBytes);
    for (List<PackedRecordList> scopes : records) {
      out.writeInt(scopes.size());
      for (PackedRecordList scope : scopes) {
        writeRecordList(scope, out);
      }
    }
    out.write(trailerBytes);
    writeClusterServiceSnapshots(out);
    out.writeLong(digest);
    out.flush();
    out.writeInt((int) checked.getChecksum().getValue());
    out.flush();
  }

  private void captureState(TableState state) throws IOException {
    to.writeLong(SnapshotFormat.MAGIC);
    to.writeShort(SnapshotFormat.VERSION);
    to.writeByte(state.forms.size());
    for (int form : state.forms) {
      to.writeByte(form);
    }
    to.writeLong(state.appliedIndex);
    to.writeLong(state.epoch);
    to.writeLong(state.sequence);
    String ingester = state.ingester;
    to.writeByte(ingester == null ? 0 : 1);
    if (ingester != null) {
      writeName(ingester, to);
    }
    writeFeedList(state.startedFeeds);
    writeFeedList(state.stoppedFeeds);
    writeRequestDeduplicationTable(state.requests.resultsByRequestId());
    if (state.storesClearOrPurgeTimes()) {
      List<ClearOrPurgeWatermark> times = state.clearOrPurgeTimes.all();
      to.writeInt(times.size());
      for (ClearOrPurgeWatermark time : times) {
        to.writeByte(time.target().kindCode());
        to.writeInt(time.target().scopeHash());
        to.writeLong(time.atMs());
      }
    }
    writeDigestCheckpoints(state.digestCheckpoints);
    writeRestoreInProgress(state.restoring);
    records.add(state.scopes.records());
  }

  private void writeEvictionTimes(ReplicatedRecordStore scopes) throws IOException {
    List<ScopeRecordStore> tables =
        scopes.stores().filter(table -> table.evictedUpToMs != Staleness.NEVER).toList();
    to.writeInt(tables.size());
    for (ScopeRecordStore table : tables) {
      to.writeByte(table.scope().kind().code());
      writeName(table.scope().name(), to);
      to.writeLong(table.evictedUpToMs);
    }
  }

  private void writeClusterServiceSnapshots(DataOutputStream out) throws IOException {
    out.writeByte(services.size());
    for (Map.Entry<Integer, StateMachine.Snapshot> each : services.entrySet()) {
      out.writeByte(each.getKey());
      try (ChunkedOutput chunks = new ChunkedOutput(out)) {
        each.getValue().writeTo(chunks);
      }
    }
  }

  private void writeFeedList(Collection<Feed> feeds) throws IOException {
    to.writeInt(feeds.size());
    for (Feed feed : feeds) {
      to.writeByte(feed.kind().code());
      writeName(feed.name(), to);
    }
  }

  private void writeRequestDeduplicationTable(Map<UUID, AppliedRequests.RequestResult> requests)
      throws IOException {
    to.writeInt(requests.size());
    for (Map.Entry<UUID, AppliedRequests.RequestResult> each : requests.entrySet()) {
      writeUuid(each.getKey());
      to.writeLong(each.getValue().index());
      to.writeByte(each.getValue().outcome().code());
    }
  }

  private void writeDigestCheckpoints(Collection<TableMark> checkpoints) throws IOException {
    to.writeInt(checkpoints.size());
    for (TableMark mark : checkpoints) {
      writeUuid(mark.request());
      to.writeLong(mark.index());
      to.writeLong(Long.parseUnsignedLong(mark.digest(), 16));
    }
  }

  private void writeRestoreInProgress(@Nullable RestoreStagingArea restoring) throws IOException {
    to.writeByte(restoring == null ? 0 : 1);
    if (restoring != null) {
      writeUuid(restoring.request);
      to.writeLong(restoring.savedAtMs);
      to.writeInt(restoring.parts);
      records.add(restoring.scopes.records());
    }
  }

  static void writeRecordList(PackedRecordList recordList, DataOutputStream to) throws IOException {
    to.writeByte(recordList.scope().kind().code());
    writeName(recordList.scope().name(), to);
    to.writeInt(recordList.size());
    long seed = TableDigest.hashSeedFor(recordList.scope());
    long sum = 0;
    PackedMapView.Cursor each = recordList.encodedCursor();
    while (each.next()) {
      to.writeShort(each.length());
      to.write(each.bytes(), each.offset(), each.length());
      sum += TableDigest.hash(seed, each.bytes(), each.offset(), each.length());
    }
    verifyWrittenRecordsMatchDigest(recordList, sum);
  }

  /**
   * Verifies that the written records match the incrementally maintained digest. A snapshot with a
   * mismatch must not be stored, because no member could load it and the log entries that it
   * replaces would be deleted.
   */
  private static void verifyWrittenRecordsMatchDigest(
      PackedRecordList recordList, long writtenHashSum) throws IOException {
    if (writtenHashSum != recordList.sumOfRecordHashes()) {
      throw new IOException(
          "the records of "
              + recordList.scope()
              + " have the digest "
              + TableDigest.toHex(writtenHashSum)
              + " instead of the expected "
              + TableDigest.toHex(recordList.sumOfRecordHashes())
              + "; the cause is memory corruption on this member or a bug in ssyncd");
    }
  }

  private void writeUuid(UUID uuid) throws IOException {
    to.writeLong(uuid.getMostSignificantBits());
    to.writeLong(uuid.getLeastSignificantBits());
  }

  private static void writeName(String name, DataOutputStream to) throws IOException {
    byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
    to.writeByte(bytes.length);
    to.write(bytes);
  }
}
