package io.ssyncd.pound.standin;

import java.util.concurrent.atomic.LongAdder;

/**
 * Handles request frames as Pound's {@code process_action} does. Called only on the receiving
 * thread, so nothing is received while a dump is being sent.
 */
final class RequestHandler {
  private final Tables tables;
  private final SyncStream stream;
  private final LongAdder dumps = new LongAdder();
  private final LongAdder writes = new LongAdder();
  private final LongAdder dropped = new LongAdder();
  private final LongAdder ignored = new LongAdder();

  RequestHandler(Tables tables, SyncStream stream) {
    this.tables = tables;
    this.stream = stream;
  }

  void handle(Request request) throws PoundDeath {
    switch (request.action()) {
      case Request.SYNC_REQUEST -> dump();
      case Request.SESS_WRITE -> write(request);
      default -> ignored.increment();
    }
  }

  /**
   * Sends every session to the client. Pound iterates over its tables without a lock, so live
   * events interleave with the dump and a deleted session may reappear as an ADD. Iterating over a
   * copy has the same effect.
   */
  private void dump() {
    dumps.increment();
    stream.listening(true);
    for (ServiceTable service : tables.numbered()) {
      for (Session s : service.sessions()) {
        stream.announce(
            Announcer.ADD,
            s.listener(),
            s.service(),
            s.backend(),
            s.key(),
            s.content(),
            s.lastAccess());
      }
    }
  }

  private void write(Request request) throws PoundDeath {
    boolean before = stream.listening();
    stream.listening(false);
    byte[] key = request.key();
    if (key == null) {
      throw new PoundDeath("received a WRITE frame with an empty key");
    }
    if (!request.hasContent()) {
      throw new PoundDeath("received a WRITE frame with empty content");
    }
    put(request, key);
    stream.listening(before);
  }

  private void put(Request request, byte[] key) throws PoundDeath {
    int listener = position(request.listener());
    if (!tables.hasListener(listener)) {
      dropped.increment();
      return;
    }
    ServiceTable service = tables.service(listener, position(request.service()));
    if (service == null) {
      throw new PoundDeath(
          "received a WRITE frame for service "
              + request.service()
              + ", which does not exist in listener "
              + listener);
    }
    int backend = position(request.backend());
    if (!service.hasBackend(backend)) {
      dropped.increment();
    } else if (service.add(key, backend, request.lastAccess())) {
      writes.increment();
    } else {
      dropped.increment();
    }
  }

  /** Converts an id to a list index as Pound does, where a negative id selects index 0. */
  private static int position(int id) {
    return Math.max(0, id);
  }

  /** Returns the number of SYNC_REQUEST frames handled. */
  long dumps() {
    return dumps.sum();
  }

  /** Returns the number of sessions stored by WRITE frames. */
  long writes() {
    return writes.sum();
  }

  /**
   * Returns the number of WRITE frames dropped because the listener or backend is unknown or the
   * key starts with NUL.
   */
  long dropped() {
    return dropped.sum();
  }

  /** Returns the number of frames that were neither SYNC_REQUEST nor WRITE. */
  long ignored() {
    return ignored.sum();
  }
}
