package io.ssyncd.node;

import io.ssyncd.session.Feed;
import io.ssyncd.session.SessionRecord;
import java.util.List;

/**
 * Where sessions come from: a Pound, or the kernel's tables. A node starts a source only on the
 * leader, after the table was written. At all other times the source is stopped or, if it
 * {@linkplain #supportsStandby supports that}, in standby mode.
 *
 * <p>{@link #start}, {@link #startStandby}, {@link #stop} and {@link #resync} are called by one
 * thread of the node and return soon: they never wait for the process behind the source.
 */
public interface SessionSource {
  /** Which feed this is the source of. */
  Feed feed();

  /**
   * Begins to report: first what differs between the process behind the source and {@link
   * Intake#table()} (the newer one wins; what is missing there is not deleted here), then every
   * change.
   */
  void start(Intake intake);

  /** Reports nothing more, from the return of this call on. Does nothing on a stopped source. */
  void stop();

  /**
   * Whether the source implements {@link #startStandby}. If it does not, it runs on the leader
   * only. The node asks once, after it has opened the endpoint.
   */
  default boolean supportsStandby() {
    return false;
  }

  /**
   * Switches to standby mode, in which the source reports the records that clients create or use on
   * this host. It must not report records that only the sink wrote, and it must not disturb the
   * sink, which keeps writing. The source may be stopped or started when this is called, and must
   * lose no change in the switch. {@link #start} or {@link #stop} ends standby mode.
   *
   * @param sinceMs records that were last used before this time are not to be reported. It is
   *     {@linkplain HostClock#clusterMillis cluster time} for a proxy, and this host's wall-clock
   *     time for other kinds.
   */
  default void startStandby(StandbyIntake intake, long sinceMs) {}

  /**
   * Chooses what to forward when a record from standby mode is newer than the replicated one and
   * has another target. By default the newer record wins. A source that can tell that this host
   * rebalanced the client only because it lacked the session returns the replicated target with the
   * new time instead. Called on a thread of the node; never blocks.
   */
  default SessionRecord reconcile(SessionRecord local, SessionRecord replicated) {
    return local;
  }

  /**
   * The intake dropped changes of this feed and has room again: look at everything once more and
   * report what differs.
   */
  void resync();

  /**
   * Whether the process behind it takes what is written but tells nothing of what happens there,
   * and will not by itself. Nothing can be collected from it, so a node that has one lets another
   * lead that hears more. Never blocks.
   */
  default boolean isDeaf() {
    return false;
  }

  /**
   * How many records the process behind it had when this node began to lead that a policy keeps out
   * of the cluster until their clients come again; 0 while it is stopped. Never blocks.
   */
  default long notAdopted() {
    return 0;
  }

  /**
   * How many changes clients made in the process behind it, as far as it can tell them from what
   * was written there, and from what it was asked for; since the start of this process. 0 where
   * that is not told. Never blocks.
   */
  default long traffic() {
    return 0;
  }

  /** What an operator should know of it now; for {@code status} and metrics. Never blocks. */
  SourceStatus status();

  /**
   * How a source stands.
   *
   * @param connected whether the process or the table behind it is in reach
   * @param events changes it has seen since the start of this process
   * @param malformed frames or rows it could not read since the start of this process
   * @param warnings what is wrong now, each with a code for scripts
   */
  record SourceStatus(boolean connected, long events, long malformed, List<Warning> warnings) {
    public SourceStatus {
      warnings = List.copyOf(warnings);
    }
  }
}
