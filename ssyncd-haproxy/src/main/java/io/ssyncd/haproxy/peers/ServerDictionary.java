package io.ssyncd.haproxy.peers;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.Scope;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The server names that HAProxy has spelled out on a connection, and later refers to by slot. Not
 * thread-safe.
 *
 * <p>HAProxy assigns the slots in ring order while it builds a message. If its output buffer is
 * full, it discards the message but keeps the slot, so the name is never sent. A reference to one
 * of the next slots in the ring may therefore stand for another name than the one received for it.
 * Such a reference is checked against the entry's {@code server_id}. The next name that is spelled
 * out shows which slots were skipped.
 *
 * <p>With more than 128 servers, an entry can briefly carry its server's previous name or address
 * if the buffer was full at the first use after a change. It is corrected when HAProxy next sends
 * the name.
 */
public final class ServerDictionary {
  static final int SLOTS = 128;

  /** Each table can lose one slot to a full buffer, until not even a table's definition fits. */
  private static final int SUSPECT_SLOTS = 16;

  private static final int MAX_SERVER_IDS = 65_536;

  private record ServerId(Scope table, int id) {
    // These two methods are written out, because the generated ones are slow with the C1 compiler.
    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof ServerId that && id == that.id && table.equals(that.table);
    }

    @Override
    public int hashCode() {
      return table.hashCode() * 31 + id;
    }
  }

  private final @Nullable Bytes[] names = new Bytes[SLOTS];

  /** An ID has several names if backends share the table, or if its server has changed. */
  private final Map<ServerId, Set<Bytes>> namesById = new HashMap<>();

  private final Set<ServerId> guessed = new HashSet<>();
  private boolean guessRefuted;
  private int rememberedNames;
  private int nextSlot;

  /** Empties the slots for a new connection to the same process, whose server IDs remain valid. */
  public void clearSlots() {
    Arrays.fill(names, null);
    nextSlot = 0;
  }

  /** Stores a name that HAProxy has spelled out. Slots count from 0. */
  void define(int slot, Bytes name, Scope table, int serverId) {
    for (; nextSlot != slot; nextSlot = (nextSlot + 1) % SLOTS) {
      names[nextSlot] = null;
    }
    names[slot] = name;
    nextSlot = (slot + 1) % SLOTS;
    remember(name, table, serverId);
  }

  /** Returns the slot's name, or null if it was never sent or may have been replaced. */
  @Nullable Bytes getIfCertain(int slot, Scope table, int serverId) {
    Bytes name = isSuspect(slot) ? null : names[slot];
    if (name != null) {
      remember(name, table, serverId);
    }
    return name;
  }

  /**
   * Identifies the server of an entry whose slot is uncertain, or returns {@link
   * PeerProtocol#UNKNOWN_SERVER}.
   *
   * @param known the previous version of the same entry
   * @param live whether a client has just used the entry, and may have changed its server
   */
  Bytes infer(int slot, Scope table, int serverId, @Nullable StickEntry known, boolean live) {
    Set<Bytes> candidates = namesById.getOrDefault(new ServerId(table, serverId), Set.of());
    Bytes received = names[slot];
    boolean plausible = received != null && candidates.contains(received);
    if (known != null
        && known.serverId() == serverId
        && known.hasServer()
        && !(live && plausible)
        && !isInCertainSlot(known.server())) {
      return known.server();
    }
    if (received != null && plausible) {
      return received;
    }
    List<Bytes> remaining = candidates.stream().filter(name -> !isInCertainSlot(name)).toList();
    if (remaining.size() != 1) {
      return PeerProtocol.UNKNOWN_SERVER;
    }
    guessed.add(new ServerId(table, serverId));
    return remaining.get(0);
  }

  /**
   * Returns true once after an ID from which a name was inferred has appeared with a new name. The
   * inferred name may then have been wrong, so the entries must be read again.
   */
  boolean pollRefutedGuess() {
    boolean refuted = guessRefuted;
    guessRefuted = false;
    return refuted;
  }

  private boolean isSuspect(int slot) {
    return Math.floorMod(slot - nextSlot, SLOTS) < SUSPECT_SLOTS;
  }

  /** HAProxy keeps a name in one slot only. */
  private boolean isInCertainSlot(Bytes name) {
    for (int slot = 0; slot < SLOTS; slot++) {
      if (name.equals(names[slot]) && !isSuspect(slot)) {
        return true;
      }
    }
    return false;
  }

  /** Ignores the ID 0, which ssyncd writes for any server. */
  private void remember(Bytes name, Scope table, int serverId) {
    if (serverId == 0) {
      return;
    }
    ServerId id = new ServerId(table, serverId);
    if (!namesById.computeIfAbsent(id, unused -> new HashSet<>()).add(name)) {
      return;
    }
    guessRefuted |= guessed.remove(id);
    if (++rememberedNames > MAX_SERVER_IDS) {
      namesById.clear();
      guessed.clear();
      rememberedNames = 0;
    }
  }
}
