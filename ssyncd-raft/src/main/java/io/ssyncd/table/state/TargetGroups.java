package io.ssyncd.table.state;

import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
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

  /** Counts an encoded record, and returns its {@link #deadlineMs}. */
  long add(byte[] from, int offset, int length) {
    Group group = find(from, offset, length);
    if (group == null
        && ungrouped == 0
        && groups.size() < MAX_GROUPS
        && RecordCodec.hasKnownTarget(scope.kind())) {
      group =
          new Group(
              RecordCodec.templateOf(PackedRecordList.decode(scope, from, offset, length, null)));
      groups.put(probe.copy(), group);
    }
    if (group == null) {
      ungrouped++;
    } else {
      group.records++;
    }
    return addLifetime(RecordCodec.readTimestampMs(scope.kind(), from, offset, length), group);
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
    return addLifetime(
        RecordCodec.readTimestampMs(scope.kind(), from, offset, length),
        find(from, offset, length));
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

  /** Returns the record's group, and leaves its target in {@link #probe}. */
  private @Nullable Group find(byte[] from, int offset, int length) {
    if (probe.bytes.length < length) {
      probe.bytes = new byte[length];
    }
    probe.length = RecordCodec.copyTarget(scope.kind(), from, offset, length, probe.bytes);
    return groups.get(probe);
  }

  /** A reusable map key, so that a lookup allocates nothing. Stored copies never change. */
  private static final class EncodedTarget {
    private byte[] bytes = new byte[0];
    private int length;

    EncodedTarget copy() {
      EncodedTarget copy = new EncodedTarget();
      copy.bytes = Arrays.copyOf(bytes, length);
      copy.length = length;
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
