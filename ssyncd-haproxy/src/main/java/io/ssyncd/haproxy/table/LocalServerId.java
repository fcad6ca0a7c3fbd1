package io.ssyncd.haproxy.table;

import io.ssyncd.haproxy.peers.StickEntry;
import org.jspecify.annotations.Nullable;

/** Chooses the {@code server_id} with which an entry is written to the local HAProxy. */
public final class LocalServerId {
  /** Returns the ID that the local configuration gives an entry's server, or 0. */
  @FunctionalInterface
  public interface Lookup<E extends Exception> {
    int idOf(StickEntry entry) throws E;
  }

  private LocalServerId() {}

  /**
   * A reload keeps the old process's IDs, so only the ID of a live entry is certainly right. Any
   * other one stays only if the lookup does not know the server.
   *
   * @param local what HAProxy has for the entry's key
   */
  public static <E extends Exception> StickEntry assign(
      StickEntry entry, @Nullable LocalEntry local, Lookup<E> lookup) throws E {
    if (!entry.hasServer()) {
      return entry.withServerId(0);
    }
    int localId =
        local != null && local.entry().server().equals(entry.server())
            ? local.entry().serverId()
            : 0;
    int id = localId != 0 && local != null && local.isLive() ? localId : lookup.idOf(entry);
    return entry.withServerId(id == 0 ? localId : id);
  }
}
