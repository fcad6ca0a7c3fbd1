package io.ssyncd.node.diff.internal;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.entry.MalformedEntryException;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.node.diff.TableDiff;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.session.internal.Interner;
import io.ssyncd.table.state.ScopeBuckets;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;

/**
 * Runs one comparison of two members' replicated state, on the member that received the operator's
 * command. Blocking and not thread-safe.
 */
final class ReplicaComparison {
  /** How long to wait for a member to apply the log entry at which the states are compared. */
  private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(10);

  private static final long POLL_MS = 20;

  private final MemberRuntime runtime;
  private final UUID request;
  private final String first;
  private final String second;
  private final int maxRecords;
  private final RequestSender sender;
  private final Interner interner = new Interner();
  private final List<TableDiff.ScopeDiff> scopes = new ArrayList<>();
  private final List<TableDiff.RecordDiff> records = new ArrayList<>();
  private boolean truncated;

  /** Sends a request to a member and waits for the response. */
  interface RequestSender {
    byte[] send(String member, DiffRequest diffRequest)
        throws LogUnavailableException, InterruptedException;
  }

  /**
   * @param maxRecords the maximum number of differing records to list
   */
  ReplicaComparison(
      MemberRuntime runtime,
      UUID request,
      String first,
      String second,
      int maxRecords,
      RequestSender sender) {
    this.runtime = runtime;
    this.request = request;
    this.first = first;
    this.second = second;
    this.maxRecords = maxRecords;
    this.sender = sender;
  }

  /**
   * Tells both members to copy their replicated state when they apply the log entry with this
   * comparison's ID. Call before proposing that entry.
   */
  void prepareBothMembersForComparison() throws LogUnavailableException, InterruptedException {
    for (String member : List.of(first, second)) {
      byte[] response = sender.send(member, new DiffRequest.PrepareComparison(request));
      if (response.length != 1 || response[0] != DiffRequestHandler.OK) {
        throw new LogUnavailableException(
            member
                + " is already running "
                + DiffRequestHandler.MAX_COMPARISONS
                + " comparisons. Retry later.");
      }
    }
  }

  /** One member's record count and digest for each farm, table and map at a log index. */
  private record ReplicaDigests(
      long index, String metadata, SortedMap<Scope, RecordSetDigest> digestsByScope) {}

  private record RecordSetDigest(long recordCount, long digest) {
    private static final RecordSetDigest NOTHING = new RecordSetDigest(0, 0);
  }

  /**
   * Compares the two members' copies of the replicated state. Call after committing the log entry
   * that makes the members take these copies.
   */
  TableDiff compare() throws LogUnavailableException, InterruptedException {
    try {
      ReplicaDigests one = fetchScopeDigests(first);
      ReplicaDigests two = fetchScopeDigests(second);
      SortedSet<Scope> all = new TreeSet<>(one.digestsByScope().keySet());
      all.addAll(two.digestsByScope().keySet());
      for (Scope scope : all) {
        RecordSetDigest firstSide =
            one.digestsByScope().getOrDefault(scope, RecordSetDigest.NOTHING);
        RecordSetDigest secondSide =
            two.digestsByScope().getOrDefault(scope, RecordSetDigest.NOTHING);
        scopes.add(
            new TableDiff.ScopeDiff(
                scope,
                firstSide.recordCount(),
                secondSide.recordCount(),
                firstSide.equals(secondSide)));
        if (!firstSide.equals(secondSide)) {
          compareBuckets(
              scope,
              ScopeBuckets.countFor(Math.max(firstSide.recordCount(), secondSide.recordCount())));
        }
      }
      List<String> metadataDifferences =
          one.metadata().equals(two.metadata())
              ? List.of()
              : List.of(first + ": " + one.metadata(), second + ": " + two.metadata());
      return new TableDiff(
          first, second, one.index(), scopes, records, truncated, metadataDifferences);
    } catch (IOException | MalformedEntryException | IllegalArgumentException e) {
      throw new LogUnavailableException(
          "A member's response to the comparison request cannot be decoded: " + e, e);
    }
  }

  void endComparisonOnBothMembers() throws InterruptedException {
    for (String member : List.of(first, second)) {
      try {
        byte[] unused = sender.send(member, new DiffRequest.EndComparison(request));
      } catch (LogUnavailableException e) {
        // A failure to send EndComparison is harmless. The member discards the state that it copied
        // for this comparison after one minute anyway.
      }
    }
  }

  private ReplicaDigests fetchScopeDigests(String member)
      throws IOException, LogUnavailableException, InterruptedException {
    SortedMap<Scope, RecordSetDigest> scopes = new TreeMap<>();
    while (true) {
      DataInputStream from =
          sendWithRetry(member, new DiffRequest.GetScopeDigests(request, scopes.size()));
      long index = from.readLong();
      String metadata = from.readUTF();
      boolean hasMore = from.readBoolean();
      int count = from.readUnsignedShort();
      for (int i = 0; i < count; i++) {
        Scope scope = DiffRequest.readScope(from);
        scopes.put(scope, new RecordSetDigest(from.readInt(), from.readLong()));
      }
      if (!hasMore || count == 0) {
        return new ReplicaDigests(index, metadata, scopes);
      }
    }
  }

  private void compareBuckets(Scope scope, int bucketCount)
      throws IOException, MalformedEntryException, LogUnavailableException, InterruptedException {
    long[] firstSide = fetchBucketDigests(first, scope, bucketCount);
    long[] secondSide = fetchBucketDigests(second, scope, bucketCount);
    for (int bucket = 0; bucket < bucketCount; bucket++) {
      if (firstSide[bucket] != secondSide[bucket]) {
        if (records.size() >= maxRecords) {
          truncated = true;
          return;
        }
        compareBucket(scope, bucketCount, bucket);
      }
    }
  }

  private long[] fetchBucketDigests(String member, Scope scope, int bucketCount)
      throws IOException, LogUnavailableException, InterruptedException {
    DataInputStream from =
        sendWithRetry(member, new DiffRequest.GetBucketDigests(request, scope, bucketCount));
    if (from.readInt() != bucketCount) {
      throw new IOException(member + " uses a different number of hash buckets for the comparison");
    }
    long[] digests = new long[bucketCount];
    for (int i = 0; i < bucketCount; i++) {
      digests[i] = from.readLong();
    }
    return digests;
  }

  private void compareBucket(Scope scope, int bucketCount, int bucket)
      throws IOException, MalformedEntryException, LogUnavailableException, InterruptedException {
    Map<SessionKey, SessionRecord> firstSide = fetchRecords(first, scope, bucketCount, bucket);
    Map<SessionKey, SessionRecord> secondSide = fetchRecords(second, scope, bucketCount, bucket);
    for (SessionRecord one : firstSide.values()) {
      SessionRecord two = secondSide.remove(one.key());
      if (!one.equals(two)) {
        addDifference(new TableDiff.RecordDiff(scope, one, two));
      }
    }
    secondSide.values().forEach(two -> addDifference(new TableDiff.RecordDiff(scope, null, two)));
  }

  private void addDifference(TableDiff.RecordDiff difference) {
    if (records.size() < maxRecords) {
      records.add(difference);
    } else {
      truncated = true;
    }
  }

  private Map<SessionKey, SessionRecord> fetchRecords(
      String member, Scope scope, int bucketCount, int bucket)
      throws IOException, MalformedEntryException, LogUnavailableException, InterruptedException {
    Map<SessionKey, SessionRecord> all = new LinkedHashMap<>();
    while (true) {
      DataInputStream from =
          sendWithRetry(
              member,
              new DiffRequest.GetBucketRecords(request, scope, bucketCount, bucket, all.size()));
      boolean hasMore = from.readBoolean();
      int recordCount = from.readUnsignedShort();
      for (int i = 0; i < recordCount; i++) {
        byte[] bytes = new byte[from.readUnsignedShort()];
        from.readFully(bytes);
        SessionRecord record = RecordCodec.read(scope, bytes, 0, bytes.length, interner);
        all.put(record.key(), record);
      }
      if (!hasMore || recordCount == 0) {
        return all;
      }
    }
  }

  /**
   * Sends a request to a member and returns the response payload. The request names the log entry
   * at which the replicas are compared. If the member has not applied that entry yet, the request
   * is retried until {@link #CATCH_UP_TIMEOUT} expires.
   */
  private DataInputStream sendWithRetry(String member, DiffRequest diffRequest)
      throws IOException, LogUnavailableException, InterruptedException {
    long until = runtime.nanoTime() + CATCH_UP_TIMEOUT.toNanos();
    while (true) {
      DataInputStream from =
          new DataInputStream(new ByteArrayInputStream(sender.send(member, diffRequest)));
      int status = from.readByte();
      if (status == DiffRequestHandler.OK) {
        return from;
      }
      if (status != DiffRequestHandler.WAIT || runtime.nanoTime() - until >= 0) {
        throw new LogUnavailableException(
            member
                + (status == DiffRequestHandler.WAIT
                    ? " did not catch up with the Raft log in time for the comparison."
                    : " no longer holds the data for this comparison. Run the command again."));
      }
      runtime.sleep(Duration.ofMillis(POLL_MS));
    }
  }
}
