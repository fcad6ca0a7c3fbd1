package io.ssyncd.source.pound;

import io.ssyncd.session.HttpKey;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Receives the events of a connection to Pound. Unless they say otherwise, the methods run on the
 * socket reader thread. They must not block, because Pound's HTTP traffic stalls while the socket
 * is not read.
 */
interface PoundLinkListener {
  PoundLinkListener NONE = new PoundLinkListener() {};

  /** Called after connecting to a Pound process, before its first dump arrives. */
  default void onConnected(PeerProcess process) {}

  /**
   * Called when Pound reports a session, after the {@link Mirror} was updated.
   *
   * @param duringSessionDump whether the session may be part of a dump instead of a live event
   */
  default void onSessionReportedByPound(Mirrored session, boolean duringSessionDump) {}

  /**
   * Called when Pound reports a deletion, after the session was removed from the {@link Mirror}.
   */
  default void onSessionDeleted(HttpKey key, @Nullable Mirrored lastKnownSession) {}

  /**
   * Called on the link's executor when a dump is complete.
   *
   * @param sessionsMissingFromDump the sessions that this Pound process held earlier but no longer
   *     has; they were removed from the {@link Mirror}
   */
  default void onDumpComplete(Dump dump, List<Mirrored> sessionsMissingFromDump) {}

  /** Called on the writing thread; see {@link PoundLink#onNewerSessionKept}. */
  default void onNewerSessionKept(HttpKey key) {}
}
