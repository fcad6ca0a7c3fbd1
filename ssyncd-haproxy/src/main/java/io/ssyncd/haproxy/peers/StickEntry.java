package io.ssyncd.haproxy.peers;

import com.google.common.primitives.Longs;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import java.util.Arrays;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/** One entry of a stick table. Immutable. {@link StickEntryCodec} defines its replicated form. */
public final class StickEntry {
  /** The last use of an entry that was read from a table without {@code expire}. */
  public static final long UNKNOWN_TIME = 0;

  private final OpaqueKey key;
  private final TableLayout layout;
  private final long usedMs;
  private final Bytes server;
  private final int serverId;

  /**
   * The numbers of all fields, in the layout's order. A rate's period starts at an absolute time,
   * which is 0 if both of its counts are 0. Never modified.
   */
  public final long[] values;

  /** The result of {@link #versionAt} for each of the {@link #values}, or null if all are 0. */
  private final long @Nullable [] versions;

  public StickEntry(OpaqueKey key, TableLayout layout, long usedMs, Bytes server, long[] values) {
    this(key, layout, usedMs, server, 0, values);
  }

  public StickEntry(
      OpaqueKey key, TableLayout layout, long usedMs, Bytes server, int serverId, long[] values) {
    this(key, layout, usedMs, server, serverId, values, null);
  }

  private StickEntry(
      OpaqueKey key,
      TableLayout layout,
      long usedMs,
      Bytes server,
      int serverId,
      long[] values,
      long @Nullable [] versions) {
    this.key = key;
    this.layout = layout;
    this.usedMs = usedMs;
    this.server = server;
    this.serverId = serverId;
    this.values = values;
    this.versions = versions;
  }

  /** Returns an entry without a server that has only zeros. */
  public static StickEntry blank(OpaqueKey key, TableLayout layout, long usedMs) {
    return new StickEntry(key, layout, usedMs, Bytes.EMPTY, new long[layout.valueCount]);
  }

  /** Returns the replicated key: the code of the {@link KeyType}, then HAProxy's key. */
  public OpaqueKey key() {
    return key;
  }

  public TableLayout layout() {
    return layout;
  }

  public long usedMs() {
    return usedMs;
  }

  /** Returns the server's name, or its address with {@code srvkey addr}; empty if there is none. */
  public Bytes server() {
    return server;
  }

  public boolean hasServer() {
    return server.length() > 0 && !hasUnknownServer();
  }

  /** Returns whether HAProxy has withheld the server's name; see {@link ServerDictionary}. */
  public boolean hasUnknownServer() {
    return server.equals(PeerProtocol.UNKNOWN_SERVER);
  }

  /**
   * Returns the server's ID in the local HAProxy, or 0 for none. A backend falls back to the ID if
   * it has no server of that name. The ID is neither replicated nor compared.
   */
  public int serverId() {
    return serverId;
  }

  public StickEntry withServerId(int id) {
    return id == serverId
        ? this
        : new StickEntry(key, layout, usedMs, server, id, values, versions);
  }

  /** Returns this entry with the other one's server, or without a server if that is null. */
  public StickEntry withServerOf(@Nullable StickEntry other) {
    return other == null
        ? new StickEntry(key, layout, usedMs, Bytes.EMPTY, 0, values, versions)
        : new StickEntry(key, layout, usedMs, other.server, other.serverId, values, versions);
  }

  public boolean isExpiredAt(long nowMs) {
    return layout.expireMs() != 0 && usedMs + layout.expireMs() <= nowMs;
  }

  /** Returns whether the entry has no server and only zeros. */
  public boolean isBlank() {
    return server.length() == 0 && isZero(values);
  }

  /**
   * Returns false for a mere sticky session. Any other entry can be a ban, if only for {@code
   * in_table}.
   */
  public boolean mayBeBan() {
    return server.length() == 0 || blank(key, layout, usedMs).lacksValueOf(this);
  }

  /** Returns whether the entry has a server, but neither a tag nor a general-purpose count. */
  public boolean isSession() {
    return server.length() > 0
        && !new StickEntry(key, layout, usedMs, server, values)
            .differsInABan(blank(key, layout, usedMs));
  }

  /** Returns a hash of what {@link #hasSameDecisionsAs} compares. */
  public long hashOfDecisions() {
    long hash = server.hashCode();
    for (TableLayout.Field field : layout.fieldArray) {
      for (int i = field.offset(); i < field.end() && !field.type().isRate(); i++) {
        hash = hash * 1_000_003 + (field.type().isTag() ? values[i] : Long.signum(values[i]));
      }
    }
    return hash;
  }

  public StickEntry withUsedMs(long newUsedMs) {
    return new StickEntry(key, layout, newUsedMs, server, serverId, values, versions);
  }

  /**
   * Orders the decisions about one value. A decision changes a tag, or lowers a counter or a rate.
   * Its version is its cluster time in milliseconds, but always above the version that it replaced.
   * The result is 0 if there was no decision, and in an entry that comes from HAProxy.
   */
  public long versionAt(int index) {
    return versions == null ? 0 : versions[index];
  }

  /** Returns the version of the latest decision, or 0 if there has been none. */
  public long latestVersion() {
    return versions == null ? 0 : Longs.max(versions);
  }

  public boolean hasSameVersionsAs(StickEntry other) {
    return Arrays.equals(versions, other.versions);
  }

  /** Returns this entry with other numbers. Neither array may change afterwards. */
  public StickEntry withValues(long[] newValues, long[] newVersions) {
    return new StickEntry(
        key, layout, usedMs, server, serverId, newValues, isZero(newVersions) ? null : newVersions);
  }

  private static boolean isZero(long[] numbers) {
    for (long number : numbers) {
      if (number != 0) {
        return false;
      }
    }
    return true;
  }

  /**
   * Converts this entry for a table with another layout.
   *
   * @param existing the table's current entry, which supplies the fields that this entry lacks
   */
  public StickEntry convertTo(TableLayout target, @Nullable StickEntry existing) {
    if (target.equals(layout)) {
      return this;
    }
    long[] converted = existing == null ? new long[target.valueCount] : existing.values.clone();
    long[] convertedVersions = new long[target.valueCount];
    for (TableLayout.Field to : target.fields) {
      TableLayout.Field from = layout.field(to.type());
      boolean isPosition = to.type() == DataType.SERVER_ID && target.storesServer;
      if (from != null && from.periodMs() == to.periodMs() && !isPosition) {
        int count = Math.min(from.elements(), to.elements()) * to.type().width();
        System.arraycopy(values, from.offset(), converted, to.offset(), count);
        if (versions != null) {
          System.arraycopy(versions, from.offset(), convertedVersions, to.offset(), count);
        }
      }
    }
    return new StickEntry(key, target, usedMs, server, converted)
        .withValues(converted, convertedVersions);
  }

  /**
   * Combines two versions of a summed table's entry, which must have the same layout. The other
   * one's server and tags win where they are set. Each counter and rate keeps the higher value, so
   * that a repeated merge changes nothing.
   */
  public StickEntry mergeWith(StickEntry other, long mergedUseMs) {
    long[] merged = values.clone();
    for (TableLayout.Field field : layout.fields) {
      DataType type = field.type();
      for (int i = field.offset();
          i < field.end() && isReplicated(type, layout);
          i += type.width()) {
        boolean otherWins =
            type.isRate()
                ? other.rateAt(mergedUseMs, field, i) > rateAt(mergedUseMs, field, i)
                : Long.compareUnsigned(other.values[i], type.isTag() ? 0 : values[i]) > 0;
        if (otherWins) {
          System.arraycopy(other.values, i, merged, i, type.width());
        }
      }
    }
    return other.hasServer() && !server.equals(other.server)
        ? new StickEntry(key, layout, mergedUseMs, other.server, merged)
        : new StickEntry(key, layout, mergedUseMs, server, serverId, merged);
  }

  /** How much two versions of an entry differ, in ascending order. */
  public enum Difference {
    NONE,
    /** A rate has the same counts in another period. Transfer delays can also cause this. */
    RATE_PERIOD,
    COUNTERS,
    SERVER_OR_TAG
  }

  /** Compares the stored data with that of an entry of the same layout. */
  public Difference differenceFrom(StickEntry other) {
    if (!server.equals(other.server)) {
      return Difference.SERVER_OR_TAG;
    }
    Difference found = Difference.NONE;
    if (Arrays.equals(values, other.values)) {
      return found;
    }
    for (TableLayout.Field field : layout.fields) {
      for (int i = field.offset(); i < field.end(); i++) {
        if (field.type().isRate() && (i - field.offset()) % field.type().width() == 0) {
          boolean moved = Math.abs(values[i] - other.values[i]) > field.periodMs() / 2;
          found = moved && found == Difference.NONE ? Difference.RATE_PERIOD : found;
        } else if (values[i] != other.values[i]) {
          if (field.type().isTag()) {
            return Difference.SERVER_OR_TAG;
          }
          found = Difference.COUNTERS;
        }
      }
    }
    return found;
  }

  public boolean hasSameDataAs(StickEntry other) {
    return differenceFrom(other).compareTo(Difference.COUNTERS) < 0;
  }

  /** Compares the server, the tags, and which counters are 0, because a counter can be a ban. */
  public boolean hasSameDecisionsAs(StickEntry other) {
    return differenceFrom(other) != Difference.SERVER_OR_TAG
        && !lacksValueOf(other)
        && !other.lacksValueOf(this);
  }

  /**
   * Returns whether a tag or a version differs, or a general-purpose counter is 0 in only one
   * entry.
   */
  public boolean differsInABan(StickEntry other) {
    for (TableLayout.Field field : layout.fieldArray) {
      DataType type = field.type();
      for (int i = field.offset(); i < field.end(); i++) {
        if (type.isTag()
            ? values[i] != other.values[i]
            : type.isGeneralPurposeCounter() && (values[i] == 0) != (other.values[i] == 0)) {
          return true;
        }
      }
    }
    return !hasSameVersionsAs(other);
  }

  /** Returns whether a tag or a counter is 0 in this entry, but not in the other one. */
  public boolean lacksValueOf(StickEntry other) {
    for (TableLayout.Field field : layout.fields) {
      for (int i = field.offset(); i < field.end() && !field.type().isRate(); i++) {
        if (values[i] == 0 && other.values[i] != 0) {
          return true;
        }
      }
    }
    return false;
  }

  /** Describes the stored data, such as {@code server=web1 gpc0=3}. */
  public String describeData() {
    return describeDataAt(usedMs);
  }

  /** Like {@link #describeData}, with the rates of a later time. */
  public String describeDataAt(long timeMs) {
    StringJoiner text = new StringJoiner(" ").setEmptyValue("no data");
    if (server.length() > 0) {
      text.add("server=" + server.latin1());
    }
    for (TableLayout.Field field : layout.fields) {
      DataType type = field.type();
      if (type != DataType.SERVER_KEY && isReplicated(type, layout)) {
        StringJoiner numbers = new StringJoiner(",");
        for (int i = field.offset(); i < field.end(); i += type.width()) {
          numbers.add(Long.toUnsignedString(type.isRate() ? rateAt(timeMs, field, i) : values[i]));
        }
        text.add(type.word() + (type.isRate() ? "(" + field.periodMs() + ")=" : "=") + numbers);
      }
    }
    return text.toString();
  }

  /** Weights each period's count by the part of that period that is inside the sliding window. */
  public long rateAt(long timeMs, TableLayout.Field field, int index) {
    double periods = Math.max(0, timeMs - values[index]) / (double) Math.max(1, field.periodMs());
    return Math.round(
        periods < 1
            ? values[index + 1] + values[index + 2] * (1 - periods)
            : values[index + 1] * Math.max(0, 2 - periods));
  }

  /**
   * Returns false for data that is valid on one host only: the number of open connections, and a
   * server's {@linkplain #serverId ID}.
   */
  static boolean isReplicated(DataType type, TableLayout layout) {
    return type != DataType.CONN_CUR && (type != DataType.SERVER_ID || !layout.storesServer);
  }
}
