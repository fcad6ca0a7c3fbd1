package io.ssyncd.table;

import io.ssyncd.log.RecordCodec;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Counts the records of one farm, table or map by target; see {@link TableView#countsByTarget}. The
 * records of a group also share a lifetime. This class reads the encoding of {@link RecordCodec} in
 * place, because it runs for every applied change. Not thread-safe.
 */
final class TargetGroups {
  /** The maximum number of groups. Records with further targets stay ungrouped. */
  static final int MAX_GROUPS = 4096;

  /**
   * The key of an nftables element starts with its type, which is needed to interpret the record.
   */
  private static final int NFT_KEY_TYPE_BYTES = Integer.BYTES;

  private static final Bytes BLANK_KEY = Bytes.of(new byte[Integer.BYTES]);

  private final Scope scope;
  private final Map<EncodedTarget, Group> groups = new HashMap<>();
  private final EncodedTarget probe = new EncodedTarget();

  /**
   * The number of records in no group. No group is created while there are any, so a group always
   * counts all records with its target.
   */
  private int ungrouped;

  private static final class Group {
    final SessionRecord template;
    int records;

    /** Zero until an expiry sweep sets it, so that a deadline is never too late. */
    long lifetimeMs;

    Group(SessionRecord template) {
      this.template = template;
    }
  }

  TargetGroups(Scope scope) {
    this.scope = scope;
  }

  /**
   * Returns the record without the client's identity and without timestamps. A custom record is
   * returned unchanged, because only its plug-in knows which parts name the target.
   */
  static SessionRecord templateOf(SessionRecord record) {
    if (record instanceof HttpSession session) {
      HttpKey key = session.key();
      return new HttpSession(
          new HttpKey(key.farm(), key.listener(), key.service(), BLANK_KEY),
          session.backend(),
          session.address(),
          0);
    }
    if (record instanceof OpaqueRecord element && element.key().kind() == Kind.NFT) {
      byte[] key = element.key().key().toArray();
      Arrays.fill(key, Math.min(key.length, NFT_KEY_TYPE_BYTES), key.length, (byte) 0);
      return new OpaqueRecord(
          new OpaqueKey(element.key().scope(), Bytes.of(key)), 0, element.value());
    }
    return record instanceof RecentEntry
        ? new RecentEntry(new RecentKey(record.key().scopeName(), BLANK_KEY), 0, 0L)
        : record;
  }

  /** Counts an encoded record, and returns its {@link #deadlineMs}. */
  long add(byte[] from, int offset, int length) {
    Group group = find(from, offset, length);
    if (group == null
        && ungrouped == 0
        && groups.size() < MAX_GROUPS
        && scope.kind() != Kind.CUSTOM) {
      group = new Group(templateOf(PackedRecordList.decode(scope, from, offset, length, null)));
      groups.put(probe.copy(), group);
    }
    if (group == null) {
      ungrouped++;
    } else {
      group.records++;
    }
    return addLifetime(readTimestampMs(from, offset, length), group);
  }

  void remove(byte[] from, int offset, int length) {
    Group group = find(from, offset, length);
    if (group == null) {
      ungrouped--;
    } else if (--group.records == 0) {
      groups.remove(probe);
    }
  }

  /** Returns the earliest time at which an encoded record can expire. */
  long deadlineMs(byte[] from, int offset, int length) {
    return addLifetime(readTimestampMs(from, offset, length), find(from, offset, length));
  }

  /** Returns whether {@link #counts} covers all records. */
  boolean isComplete() {
    return ungrouped == 0;
  }

  /** Returns the size of each group by its template. Several threads may call this at once. */
  Map<SessionRecord, Integer> counts() {
    Map<SessionRecord, Integer> counts = new HashMap<>();
    groups.values().forEach(group -> counts.put(group.template, group.records));
    return counts;
  }

  /** Sets the groups' lifetimes, and returns whether any of them became shorter. */
  boolean setLifetimes(Map<SessionRecord, Long> lifetimeMsByTemplate) {
    boolean shortened = false;
    for (Group group : groups.values()) {
      long lifetimeMs = Math.max(0, lifetimeMsByTemplate.getOrDefault(group.template, 0L));
      shortened |= lifetimeMs < group.lifetimeMs;
      group.lifetimeMs = lifetimeMs;
    }
    return shortened;
  }

  private static long addLifetime(long timestampMs, @Nullable Group group) {
    long sum = group == null ? timestampMs : timestampMs + group.lifetimeMs;
    return sum < timestampMs ? Long.MAX_VALUE : sum;
  }

  private long readTimestampMs(byte[] from, int offset, int length) {
    boolean endsWithTimestamp = scope.kind() == Kind.HTTP || scope.kind() == Kind.RECENT;
    int start = endsWithTimestamp ? offset + length - Long.BYTES : keyEnd(from, offset);
    long timestampMs = 0;
    for (int at = start; at < start + Long.BYTES; at++) {
      timestampMs = (timestampMs << 8) | (from[at] & 0xFF);
    }
    return timestampMs;
  }

  private int keyEnd(byte[] from, int offset) {
    int lengthAt = offset + RecordCodec.countedAt(scope.kind());
    return lengthAt + 1 + (from[lengthAt] & 0xFF);
  }

  /**
   * Returns the record's group, and leaves the bytes that {@link #templateOf} keeps in {@link
   * #probe}.
   */
  private @Nullable Group find(byte[] from, int offset, int length) {
    int keyEnd = keyEnd(from, offset);
    probe.length = 0;
    if (scope.kind() == Kind.HTTP) {
      probe.append(from, offset, offset + RecordCodec.countedAt(Kind.HTTP));
      probe.append(from, keyEnd, offset + length - Long.BYTES);
    } else if (scope.kind() == Kind.NFT) {
      probe.append(from, offset, Math.min(keyEnd, offset + 1 + NFT_KEY_TYPE_BYTES));
      probe.append(from, keyEnd + Long.BYTES, offset + length);
    }
    return groups.get(probe);
  }

  /** A reusable map key, so that a lookup allocates nothing. Stored copies never change. */
  private static final class EncodedTarget {
    private byte[] bytes = new byte[0];
    private int length;

    void append(byte[] from, int start, int end) {
      int newLength = length + end - start;
      if (newLength > bytes.length) {
        bytes = Arrays.copyOf(bytes, newLength);
      }
      System.arraycopy(from, start, bytes, length, end - start);
      length = newLength;
    }

    EncodedTarget copy() {
      EncodedTarget copy = new EncodedTarget();
      copy.append(bytes, 0, length);
      return copy;
    }

    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof EncodedTarget that
          && Arrays.equals(bytes, 0, length, that.bytes, 0, that.length);
    }

    @Override
    public int hashCode() {
      return (int) TableDigest.hash(0, bytes, length);
    }
  }
}
