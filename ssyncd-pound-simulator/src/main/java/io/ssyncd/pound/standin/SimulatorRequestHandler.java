package io.ssyncd.pound.standin;

import java.util.concurrent.atomic.LongAdder;

/**
 * Handles request frames as Pound's {@code process_action} does. Called only on the receiving
 * thread, so nothing is received while a dump is being sent.
 */
final class SimulatorRequestHandler {
  private final SimulatorSessionTables tables;
  private final SimulatorSessionEventStream stream;
  private final LongAdder dumps = new LongAdder();
  private final LongAdder writes = new LongAdder();
  private final LongAdder dropped = new LongAdder();
  private final LongAdder ignored = new LongAdder();

  SimulatorRequestHandler(SimulatorSessionTables tables, SimulatorSessionEventStream stream) {
    this.tables = tables;
    this.stream = stream;
  }

  void handle(PoundRequestFrame request) throws PoundCrashException {
    switch (request.action()) {
      case PoundRequestFrame.SYNC_REQUEST -> sendDump();
      case PoundRequestFrame.SESS_WRITE -> storeSessionFromWriteFrame(request);
      default -> ignored.increment();
    }
  }

  /**
   * Sends every session to the client as an ADD event. As in Pound, the tables are not locked while
   * sending. Other events can therefore arrive in between, and a session's ADD may follow its
   * DELETE.
   */
  private void sendDump() {
    dumps.increment();
    stream.setSubscribed(true);
    for (SimulatedSessionTable service : tables.servicesOfAllListeners()) {
      for (SimulatedSession s : service.sessions()) {
        stream.sendEvent(
            SimulatorEventSender.ADD,
            s.listener(),
            s.service(),
            s.backend(),
            s.key(),
            s.backendAddress(),
            s.lastAccess());
      }
    }
  }

  private void storeSessionFromWriteFrame(PoundRequestFrame request) throws PoundCrashException {
    boolean before = stream.isClientSubscribedToEvents();
    stream.setSubscribed(false);
    byte[] key = request.key();
    if (key == null) {
      throw new PoundCrashException("received a WRITE frame with an empty key");
    }
    if (!request.hasContent()) {
      throw new PoundCrashException("received a WRITE frame with empty content");
    }
    storeSession(request, key);
    stream.setSubscribed(before);
  }

  private void storeSession(PoundRequestFrame request, byte[] key) throws PoundCrashException {
    int listener = clampNegativeIdToZero(request.listener());
    if (!tables.hasListener(listener)) {
      dropped.increment();
      return;
    }
    SimulatedSessionTable service =
        tables.service(listener, clampNegativeIdToZero(request.service()));
    if (service == null) {
      throw new PoundCrashException(
          "received a WRITE frame for service "
              + request.service()
              + ", which does not exist in listener "
              + listener);
    }
    int backend = clampNegativeIdToZero(request.backend());
    if (!service.hasBackend(backend)) {
      dropped.increment();
    } else if (service.add(key, backend, request.lastAccess())) {
      writes.increment();
    } else {
      dropped.increment();
    }
  }

  /** Converts an id to a list index as Pound does, where a negative id selects index 0. */
  private static int clampNegativeIdToZero(int id) {
    return Math.max(0, id);
  }

  /**
   * Returns the number of SYNC_REQUEST frames handled, each of which requests a dump of all
   * sessions.
   */
  long dumpRequestCount() {
    return dumps.sum();
  }

  /** Returns the number of sessions stored by WRITE frames. */
  long storedSessionCount() {
    return writes.sum();
  }

  /**
   * Returns the number of WRITE frames dropped because the listener or backend is unknown or the
   * key starts with NUL.
   */
  long droppedWriteFrameCount() {
    return dropped.sum();
  }

  /** Returns the number of frames that were neither SYNC_REQUEST nor WRITE. */
  long unsupportedFrameCount() {
    return ignored.sum();
  }
}
