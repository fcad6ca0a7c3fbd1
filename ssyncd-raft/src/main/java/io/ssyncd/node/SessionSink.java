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
 * Where sessions are written to: a Pound, or the kernel's tables.
 *
 * <p>{@link #write} may take long, is called by one thread at a time and ends early, with an {@link
 * InterruptedException}, when that thread is interrupted.
 */
public interface SessionSink {
  /** Which feed this is the sink of. */
  Feed feed();

  /**
   * Brings the process behind the sink to the state of the order: looks at what it holds, writes
   * only what is missing or older there, reads it back.
   *
   * @return a report for each scope of the order, and for each scope found to need one
   * @throws IOException if the process cannot be reached or stops answering: nothing is known of
   *     what it holds then; the message names it
   * @throws FencedException if the order's fence fell on the way
   */
  List<ScopeReport> write(WriteOrder order)
      throws IOException, InterruptedException, FencedException;

  /**
   * Writes records that the leader has merged from another balancer. The source may be started and
   * clients may be active, so the sink must neither lose their changes nor overwrite newer records.
   * By default this is a {@link #write} of the affected scopes.
   *
   * @param order a {@linkplain WriteOrder#ofServing serving} order for the scopes of the records
   * @param records their current state in the order's table
   */
  default void writeMerged(WriteOrder order, List<SessionRecord> records)
      throws IOException, InterruptedException, FencedException {
    List<ScopeReport> unused = write(order);
  }

  /**
   * An entry of the log changed these records; or, if there are none, any may have changed. For a
   * sink that does not look at all records each time. Called by the thread that applies entries:
   * returns at once.
   */
  default void changed(List<Mutation> mutations) {}

  /** How many records the write that is under way has yet to write; empty if that is not known. */
  default OptionalLong left() {
    return OptionalLong.empty();
  }

  /**
   * Whether a process is in reach that was never written: it came in the place of the one that was,
   * and knows nothing. Never blocks.
   */
  default boolean isUnwritten() {
    return false;
  }

  /**
   * The scopes that were written and have nothing any more: kernel tables that were made anew, each
   * told once, and a proxy that was restarted, until it is written. For a sink that is kept
   * current; asked some times a second, by one thread. Takes no more than a hundredth of the time.
   */
  default Set<Scope> emptied() {
    return Set.of();
  }

  /**
   * Whether nothing is left of what an earlier write could not do there: what it wanted to write is
   * gone from the cluster, or what refused it is not in the way any more. Never blocks.
   */
  default boolean isOver(ScopeReport report) {
    return false;
  }

  /** What is wrong with it now. Never blocks. */
  List<Warning> warnings();
}
