package io.ssyncd.sink.haproxy.override;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A member's request to change one override, and the leader's rules for it. A repeated proposal has
 * no further effect, so a member retries until it has the outcome. Its encoding is {@code type u8 |
 * sender | override}.
 */
record Proposal(Type type, String sender, OverrideRecord override) {
  /** Leaves room in a record for the hashes and names of 31 balancers. */
  static final int MAX_BYTES = 12_000;

  /** The ordinals are sent and stored, so only append constants. */
  enum Type {
    /** An operator has returned the key to its configured values. */
    RESET,
    /** An operator has changed the key. */
    CHANGE,
    /** Like {@link #CHANGE}, but follows the sender's own reset, which may commit at any time. */
    CHANGE_AFTER_RESET,
    /** The override applies to the sender's configured values. */
    APPLIES,
    /** The sender's files have superseded the override. */
    SUPERSEDED
  }

  static Proposal of(OpaqueRecord record) {
    return decode(record.key().scope(), record.usedMs(), new Decoder(record.value().toArray()));
  }

  static Proposal decode(Scope scope, long changedMs, Decoder from) {
    int type = from.getByte();
    if (type < 0 || type >= Type.values().length) {
      throw new IllegalArgumentException("a proposal has the unknown type " + type);
    }
    return new Proposal(
        Type.values()[type], from.getName(), OverrideRecord.decode(scope, changedMs, from));
  }

  @SuppressWarnings("EnumOrdinal") // See Type.
  Encoder encode(Encoder to) {
    override.encode(to.putByte(type.ordinal()).putName(sender));
    return to;
  }

  OpaqueKey key() {
    return OverrideRecord.recordKey(override.scope(), override.key());
  }

  OpaqueRecord toRecord() {
    return new OpaqueRecord(key(), override.changedMs(), Bytes.of(encode(new Encoder()).toArray()));
  }

  /**
   * Returns the mutation to commit, or null. The later of two changes wins, so that a member that
   * was cut off cannot undo what has happened since.
   *
   * @param deletedAtMs when the key's record was last deleted, or 0 if the leader does not know
   */
  @Nullable Mutation decide(
      @Nullable OverrideRecord held, long deletedAtMs, Set<String> balancers) {
    if (type == Type.APPLIES || type == Type.SUPERSEDED) {
      return held != null
              && held.member().equals(override.member())
              && held.occurrences().equals(override.occurrences())
          ? decideReport(held, balancers)
          : null;
    }
    long lastChangeMs = held != null ? held.changedMs() : type == Type.CHANGE ? deletedAtMs : 0;
    if (override.changedMs() < lastChangeMs) {
      return null;
    }
    if (type == Type.RESET) {
      return held == null ? null : new Mutation.Delete(key());
    }
    return new Mutation.Put(override.toRecord());
  }

  /** The record stays while any balancer runs with the old files, or is not heard from. */
  private Mutation decideReport(OverrideRecord held, Set<String> balancers) {
    List<String> superseded =
        new ArrayList<>(OverrideRecord.union(held.supersededOn(), List.of(sender)));
    superseded.retainAll(balancers);
    if (type == Type.APPLIES) {
      superseded.remove(sender);
    } else if (superseded.containsAll(balancers)) {
      return new Mutation.Delete(key());
    }
    return new Mutation.Put(
        held.withBalancers(
                OverrideRecord.union(held.alsoReplaces(), override.alsoReplaces()), superseded)
            .toRecord());
  }
}
