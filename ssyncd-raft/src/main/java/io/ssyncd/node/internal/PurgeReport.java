package io.ssyncd.node.internal;

import io.ssyncd.session.Scope;
import java.util.List;
import java.util.SortedMap;

/**
 * The result of a purge, which deletes records from the replicated state and from every member's
 * Raft files.
 *
 * @param purged the number of deleted records per farm, table or map; in a dry run, the number of
 *     matching records
 * @param zeroed the stick tables in which an entry can remain
 * @param index the index of the purge's last log entry; 0 in a dry run
 * @param done the members, including this one, whose files no longer contain the purged records
 * @param open the reachable members that had not finished when the report was created
 * @param away the unreachable members, whose files contain the records until they reconnect
 * @param unsearched why a reachable balancer could not be searched, by its name. Its unreplicated
 *     entries may remain until the purge is repeated.
 */
public record PurgeReport(
    SortedMap<Scope, Integer> purged,
    List<Zeroed> zeroed,
    long index,
    List<String> done,
    List<String> open,
    List<String> away,
    SortedMap<String, String> unsearched) {
  public PurgeReport {
    zeroed = List.copyOf(zeroed);
    done = List.copyOf(done);
    open = List.copyOf(open);
    away = List.copyOf(away);
  }

  /**
   * A stick table in which HAProxy cannot delete an entry, so that ssyncd only sets its data to
   * zero. At least one of the two causes applies.
   *
   * @param undeletableKey whether HAProxy has no command for one of the keys
   * @param withoutAdminSocket the balancers that last reported their admin socket as unusable
   */
  public record Zeroed(Scope table, boolean undeletableKey, List<String> withoutAdminSocket) {}

  /**
   * Returns whether every search succeeded, and every member has removed the purged records from
   * its files.
   */
  public boolean complete() {
    return open.isEmpty() && away.isEmpty() && unsearched.isEmpty();
  }
}
