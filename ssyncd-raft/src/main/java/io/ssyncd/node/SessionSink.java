package io.ssyncd.node;

import io.ssyncd.session.Feed;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;

/**
 * Writes replicated records to a local destination: a proxy or the kernel's tables.
 *
 * <p>{@link #write} may block for a long time and is called by one thread at a time. It must throw
 * {@link InterruptedException} when that thread is interrupted.
 */
public interface SessionSink {
  /** Returns the farm, or group of tables or maps, that this sink writes. */
  Feed feed();

  /**
   * Brings the proxy or the kernel up to date: reads the current records, writes the missing or
   * outdated ones, and reads them back.
   *
   * @param order the records to write, the write options, and a check of whether the write may
   *     continue
   * @return a report for each requested farm, table or map, and for any other that needed changes
   * @throws IOException if the destination is unreachable or stops responding. Its contents are
   *     then unknown. The exception's message names the destination.
   * @throws FencedException if the write was aborted because it was no longer permitted, for
   *     example after a loss of leadership
   */
  List<ScopeReport> write(WriteOrder order)
      throws IOException, InterruptedException, FencedException;

  /**
   * Writes sessions that another load balancer created and forwarded to the leader. The leader has
   * already added them to the replicated state. By default, this method calls {@link #write} for
   * the affected farms, tables or maps.
   *
   * <p>The local proxy may be serving clients during the write. The implementation must therefore
   * not lose new local changes or overwrite newer local records.
   *
   * @param order the write parameters for the affected farms, tables or maps, as created by {@link
   *     WriteOrder#ofStandbySyncToLiveProxy}
   * @param records the forwarded sessions, with their current values in the replicated state
   */
  default void writeForwardedRecords(WriteOrder order, List<SessionRecord> records)
      throws IOException, InterruptedException, FencedException {
    List<ScopeReport> unused = write(order);
  }

  /**
   * Notifies the sink of records that a log entry changed, so that it can write incrementally. An
   * empty list means that any record may have changed. Called on the thread that applies log
   * entries; must not block.
   *
   * @hidden
   */
  default void changed(List<Mutation> mutations) {}

  /**
   * Sets the handler through which the sink requests a write of all records, for example because
   * its proxy has restarted. Unlike {@link Intake#replaced}, a request works on followers too, has
   * no backoff, and does not pause the source. The sink must therefore tolerate client traffic.
   *
   * <p>A request that arrives during a write is served after that write. A follower skips its
   * pauses only while {@link #isUnwritten} is true. The node may ignore a request while it may not
   * write, so the sink should repeat it about once a second. The handler never blocks, and replaces
   * any previous handler.
   */
  default void setWriteRequestHandler(Runnable handler) {}

  /**
   * Returns the number of records that the running write has yet to send, or empty if unknown.
   *
   * @hidden
   */
  default OptionalLong left() {
    return OptionalLong.empty();
  }

  /**
   * Returns whether the proxy was restarted and the new, reachable process has not received any
   * records yet. Never blocks.
   *
   * @hidden
   */
  default boolean isUnwritten() {
    return false;
  }

  /**
   * Returns the farms, tables or maps that were emptied after this sink wrote records to them.
   *
   * <ul>
   *   <li>A re-created kernel table is reported once.
   *   <li>A farm whose proxy has restarted is reported until its sessions are written again.
   * </ul>
   *
   * <p>A member calls this method several times a second while it is a follower, or lacks the VIP
   * or a quorum. The calls must use at most 1% of the calling thread's time.
   *
   * @hidden
   */
  default Set<Scope> emptied() {
    return Set.of();
  }

  /**
   * Returns whether the write failures listed in the given report no longer matter. That is the
   * case once the affected records have been deleted or the cause has been fixed. Never blocks.
   *
   * @hidden
   */
  default boolean isOver(ScopeReport report) {
    return false;
  }

  /** Returns the sink's current warnings. Never blocks. */
  List<Warning> warnings();
}
