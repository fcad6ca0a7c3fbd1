package io.ssyncd.haproxy.override;

import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;

/**
 * A member's request to change one override. A member retries until it has the outcome. Its
 * encoding is {@code type u8 | sender | override}.
 */
record Proposal(Type type, String sender, OverrideRecord override) {
  /** Leaves room in a record for the hashes and names of 31 balancers. */
  static final int MAX_BYTES = 12_000;

  /** The ordinals are sent and stored, so only append constants. */
  enum Type {
    /** A command is sent again, or release 1.3.0 has found a change. The later change wins. */
    CHANGE,
    /** Release 1.3.0 has found configured values that no record can hold. */
    DELETE,
    /** The override applies to the sender's configured values. */
    APPLIES,
    /** The sender's files have superseded the override, or have the same values. */
    SUPERSEDED,
    /** A command to the cluster socket has changed the key. */
    COMMAND,
    /** A later definition of the server, or version of the map, has replaced the override. */
    VOID
  }

  static Proposal of(OpaqueRecord record) {
    FieldReader from = new FieldReader("the data", record.value().toArray());
    Proposal start = decode(record.key().scope(), record.usedMs(), from);
    return new Proposal(start.type, start.sender, start.override.withTrailer(from));
  }

  static Proposal decode(Scope scope, long changedMs, FieldReader from) {
    int type = from.readU8();
    if (type < 0 || type >= Type.values().length) {
      throw new IllegalArgumentException("a proposal has the unknown type " + type);
    }
    return new Proposal(
        Type.values()[type], from.readUtf8(), OverrideRecord.decode(scope, changedMs, from));
  }

  @SuppressWarnings("EnumOrdinal") // See Type.
  FieldWriter encode(FieldWriter to) {
    override.encode(to.writeU8(type.ordinal()).writeUtf8(sender));
    return to;
  }

  OpaqueKey key() {
    return override.recordKey();
  }

  OpaqueRecord toRecord() {
    return new OpaqueRecord(
        key(), override.changedMs(), Bytes.of(encode(new FieldWriter()).toByteArray()));
  }
}
