package io.ssyncd.haproxy.reconcile;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.peers.Varint;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.table.Staleness;
import io.ssyncd.table.TableView;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * An uncommitted change to an entry. The leader and every balancer that holds the change apply it
 * by the same rules. Applying it again has no effect, so it can be retried, and sent on several
 * paths.
 *
 * <p>{@link ValueMerge} decides about the values. The server replaces the held one only if that is
 * the base's, if there is none, or if the change is assertive and has the later use.
 *
 * <pre>
 * proposal: record without versions | base's age i64 | base's server and numbers | flags u8
 *           | age of voidFromMs, unless it is NEVER_VOID | length u16 | base's versions | versions
 * </pre>
 *
 * <p>Release 1.3.0 sends and reads nothing after the base, and omits a missing base. A proposal
 * without a value asks for a deletion, and one with a single byte for an eviction.
 *
 * @param base the version on which the change builds, or null if there was none
 * @param voidFromMs a deletion of the record from this time on ends the change, unless it is an
 *     expiry
 */
public record StickChange(
    StickEntry entry, @Nullable StickEntry base, boolean assertive, long voidFromMs) {
  /** Marks a balancer's own decision, which a concurrent deletion cannot have meant. */
  public static final long NEVER_VOID = Long.MAX_VALUE;

  private static final int HAS_BASE = 1;
  private static final int ASSERTIVE = 2;
  private static final int VOIDABLE = 4;
  private static final Bytes EVICTION = Bytes.of(new byte[1]);

  /** Returns the result of this change on the held entry, which must have the same layout. */
  public StickEntry applyTo(@Nullable StickEntry held) {
    if (held == null) {
      return entry;
    }
    StickEntry merged = ValueMerge.mergeRemote(entry, base, held);
    boolean moves =
        entry.hasServer()
            && !entry.server().equals(held.server())
            && (!held.hasServer()
                || (base != null && held.server().equals(base.server()))
                || (assertive && entry.usedMs() > held.usedMs()));
    return moves ? merged.withServerOf(entry) : merged;
  }

  /**
   * Returns whether the key's last deletion has ended this change.
   *
   * @param recreated whether the key has a record again, which only a later use may change
   */
  public boolean isVoidedBy(TableView state, boolean recreated) {
    long droppedMs =
        voidFromMs == NEVER_VOID
            ? Staleness.NEVER
            : state.droppedAtMs(entry.key()).orElse(Staleness.NEVER);
    return droppedMs >= (recreated ? Math.max(voidFromMs, entry.usedMs()) : voidFromMs)
        && !(base == null ? entry : base).isExpiredAt(droppedMs);
  }

  /** Converts this change to the layout of an entry, which supplies the fields that it lacks. */
  public StickChange convertFor(StickEntry held) {
    return held.layout().equals(entry.layout())
        ? this
        : new StickChange(
            entry.convertTo(held.layout(), held),
            base == null ? null : base.convertTo(held.layout(), held),
            assertive,
            voidFromMs);
  }

  /** Makes this change a move away from a server. */
  public StickChange leaving(Bytes server) {
    StickEntry from =
        base == null ? StickEntry.blank(entry.key(), entry.layout(), entry.usedMs()) : base;
    StickEntry left = new StickEntry(from.key(), from.layout(), from.usedMs(), server, from.values);
    return new StickChange(entry, from.withServerOf(left), assertive, voidFromMs);
  }

  public OpaqueRecord encode() {
    long usedMs = entry.usedMs();
    StickEntry from = base == null ? StickEntry.blank(entry.key(), entry.layout(), usedMs) : base;
    ByteBuffer to =
        ByteBuffer.allocate(
            StickEntryCodec.maxBytes(entry) + StickEntryCodec.maxBytes(from) + 4 * Long.BYTES);
    StickEntryCodec.writeHeaderAndValues(entry, to);
    StickEntryCodec.writeData(
        from.server(), from.withUsedMs(usedMs), to.putLong(usedMs - from.usedMs()));
    to.put(
        (byte)
            ((base == null ? 0 : HAS_BASE)
                | (assertive ? ASSERTIVE : 0)
                | (voidFromMs == NEVER_VOID ? 0 : VOIDABLE)));
    if (voidFromMs != NEVER_VOID) {
      Varint.write(Math.max(0, usedMs - voidFromMs), to);
    }
    int lengthAt = to.position();
    StickEntryCodec.writeVersions(from, to.putShort((short) 0));
    to.putShort(lengthAt, (short) (to.position() - lengthAt - Short.BYTES));
    StickEntryCodec.writeVersions(entry, to);
    return new OpaqueRecord(entry.key(), usedMs, Bytes.of(to.array(), 0, to.position()));
  }

  /**
   * Returns the proposal to delete or evict a record, unless it has been used after the given time.
   */
  public static OpaqueRecord encodeRemoval(OpaqueKey key, long usedMs, boolean evicted) {
    return new OpaqueRecord(key, usedMs, evicted ? EVICTION : Bytes.EMPTY);
  }

  /**
   * Implements {@link io.ssyncd.node.peer.ProposingEndpoint#decide}, and throws the same exceptions
   * as {@code Varint.read} if the proposal is malformed.
   *
   * @param leaderLayout the leader's table, whose layout the records take on if it can hold them
   */
  public static @Nullable Mutation decide(
      OpaqueRecord proposal,
      @Nullable OpaqueRecord record,
      TableView state,
      @Nullable TableLayout leaderLayout) {
    if (proposal.value().length() <= EVICTION.length()) {
      return record != null && record.usedMs() <= proposal.usedMs()
          ? new Mutation.Delete(proposal.key(), proposal.value().equals(EVICTION))
          : null;
    }
    StickEntry held = StickEntryCodec.decode(record, leaderLayout);
    StickChange change = decode(proposal, leaderLayout, held);
    if ((record != null && held == null) || change.isVoidedBy(state, record != null)) {
      return null;
    }
    StickEntry result = change.entry;
    if (held != null && !held.isExpiredAt(result.usedMs())) {
      TableLayout layout =
          leaderLayout != null && leaderLayout.accepts(held) && leaderLayout.accepts(result)
              ? leaderLayout
              : result.layout().accepts(held) ? result.layout() : held.layout();
      held = held.convertTo(layout, null);
      result = change.convertFor(held).applyTo(held);
    }
    OpaqueRecord next = StickEntryCodec.encode(result);
    return next.equals(record) ? null : new Mutation.Put(next);
  }

  /** Throws the same exceptions as {@code Varint.read} if the proposal is malformed. */
  public static StickChange decode(OpaqueRecord proposal, @Nullable TableLayout likelyLayout) {
    return decode(proposal, likelyLayout, null);
  }

  private static StickChange decode(
      OpaqueRecord proposal, @Nullable TableLayout likelyLayout, @Nullable StickEntry held) {
    ByteBuffer from = ByteBuffer.wrap(proposal.value().toArray());
    TableLayout layout = StickEntryCodec.readLayout(from, likelyLayout);
    long usedMs = proposal.usedMs();
    StickEntry entry = StickEntryCodec.readData(proposal.key(), layout, usedMs, from);
    long baseUsedMs = usedMs - from.getLong();
    StickEntry base =
        from.hasRemaining()
            ? StickEntryCodec.readData(proposal.key(), layout, usedMs, from).withUsedMs(baseUsedMs)
            : null;
    if (base == null || !from.hasRemaining()) {
      // The sender runs 1.3.0, which has no versions. Its change must not look older than the
      // record, or its counts would never rise again after a reset.
      Observation.Changed change =
          new Observation.Changed(
              entry, base == null ? Base.ABSENT : Base.kept(base, true), usedMs, true);
      StickEntry known =
          held == null || held.isExpiredAt(usedMs) || !layout.accepts(held)
              ? null
              : held.convertTo(layout, entry);
      return new StickChange(
          ValueMerge.mergeLocal(change, known).withServerOf(entry),
          known == null ? base : known.withServerOf(base),
          false,
          NEVER_VOID);
    }
    int flags = from.get();
    long voidFromMs = (flags & VOIDABLE) == 0 ? NEVER_VOID : usedMs - Varint.read(from);
    base =
        StickEntryCodec.readVersions(
            base, ByteBuffer.wrap(Bytes.read(from, from.getChar()).toArray()));
    return new StickChange(
        StickEntryCodec.readVersions(entry, from),
        (flags & HAS_BASE) == 0 ? null : base,
        (flags & ASSERTIVE) != 0,
        voidFromMs);
  }
}
