package io.ssyncd.pound.standin;

import io.ssyncd.pound.standin.PoundSessionHashTable.SessionEntry;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The sticky sessions of one simulated Pound service. As in Pound, events are sent while the
 * service's lock is held, so a client that stops reading blocks the service.
 */
final class SimulatedSessionTable {
  /** Pound truncates keys from HTTP requests and poundctl to this length ({@code KEY_SIZE}). */
  static final int MAX_REQUEST_KEY_BYTES = 127;

  /** Special backend index that denotes the Emergency backend. */
  private static final int EMERGENCY = -1;

  private final int listener;
  private final int service;
  private final Farm.SimulatedService config;
  private final SimulatorEventSender eventSender;
  private final LongSupplier clock;
  private final SplittableRandom random;
  private final PoundSessionHashTable sessions = new PoundSessionHashTable();
  private final boolean[] disabled;
  private final boolean[] dead;
  private volatile int size;

  SimulatedSessionTable(
      int listener,
      int service,
      Farm.SimulatedService config,
      SimulatorEventSender eventSender,
      LongSupplier clock,
      SplittableRandom random) {
    this.listener = listener;
    this.service = service;
    this.config = config;
    this.eventSender = eventSender;
    this.clock = clock;
    this.random = random;
    this.disabled = new boolean[config.backends().size()];
    this.dead = new boolean[disabled.length];
    for (int b = 0; b < disabled.length; b++) {
      disabled[b] = config.backends().get(b).disabled();
    }
  }

  Farm.SimulatedService config() {
    return config;
  }

  /**
   * Returns the number of sessions without taking the lock, so it works while the service is
   * blocked.
   */
  int size() {
    return size;
  }

  boolean hasBackend(int backend) {
    return backend >= 0 && backend < disabled.length;
  }

  /**
   * Adds or replaces a session and sends an ADD event. An empty key is ignored.
   *
   * @param lastAccess Unix seconds, or 0 for the current time
   * @return false if the key was empty
   */
  synchronized boolean add(byte[] key, int backend, long lastAccess) {
    if (key.length == 0) {
      return false;
    }
    SessionEntry entry =
        new SessionEntry(key, backend, lastAccess == 0 ? clock.getAsLong() : lastAccess);
    sendSessionEvent(SimulatorEventSender.ADD, entry);
    sessions.put(entry);
    size = sessions.size();
    return true;
  }

  /**
   * Simulates a client request, which refreshes or creates the key's session.
   *
   * @return the index of the chosen backend, or -1 if none is available
   */
  synchronized int routeClientRequestToBackend(byte[] requestKey) {
    byte[] key = truncateKey(requestKey);
    boolean sticky = config.type() != SimulatorSessionType.NONE && config.ttlSeconds() >= 0;
    SessionEntry entry = sticky ? updateLastAccess(key) : null;
    if (entry != null) {
      return backendIndex(entry);
    }
    int backend = chooseBackend();
    if (backend >= 0 && sticky) {
      add(key, backend, 0);
    }
    return backend;
  }

  /**
   * Simulates a response from the Emergency backend, which Pound uses when all other backends are
   * down. In a COOKIE or HEADER service, a response can carry a session key. This method refreshes
   * that key's session, or creates it on the Emergency backend.
   */
  synchronized void simulateEmergencyBackendResponse(byte[] responseKey) {
    if (config.emergency() == null) {
      throw new IllegalArgumentException("the service has no Emergency");
    }
    byte[] key = truncateKey(responseKey);
    if (updateLastAccess(key) == null) {
      add(key, EMERGENCY, 0);
    }
  }

  /** Returns false if the key has no session. */
  synchronized boolean refreshSession(byte[] key) {
    return updateLastAccess(truncateKey(key)) != null;
  }

  private @Nullable SessionEntry updateLastAccess(byte[] key) {
    SessionEntry entry = sessions.find(key);
    if (entry == null) {
      return null;
    }
    long now = clock.getAsLong();
    if (entry.lastAccess != now) {
      entry.lastAccess = now;
      sendSessionEvent(SimulatorEventSender.UPDATE, entry);
    }
    return entry;
  }

  private int chooseBackend() {
    int total = 0;
    for (int b = 0; b < disabled.length; b++) {
      total += effectiveBackendWeight(b);
    }
    int left = total == 0 ? 0 : random.nextInt(total);
    for (int b = 0; b < disabled.length; b++) {
      left -= effectiveBackendWeight(b);
      if (left < 0) {
        return b;
      }
    }
    return -1;
  }

  private int effectiveBackendWeight(int backend) {
    boolean usable = !disabled[backend] && !dead[backend];
    return usable ? config.backends().get(backend).priority() : 0;
  }

  synchronized boolean delete(byte[] key) {
    SessionEntry entry = sessions.remove(key);
    if (entry == null) {
      return false;
    }
    onSessionDeleted(entry);
    return true;
  }

  /** Deletes a backend's sessions and returns their number. */
  synchronized int deleteSessionsOfBackend(int backend) {
    return deleteMatchingSessions(entry -> entry.backend == backend);
  }

  /** Marks a backend dead, deletes its sessions and returns their number. */
  synchronized int markBackendDeadAndDeleteSessions(int backend) {
    dead[backend] = true;
    return deleteSessionsOfBackend(backend);
  }

  synchronized void reviveBackend(int backend) {
    dead[backend] = false;
  }

  /**
   * Disables or enables a backend for new sessions. Existing sessions stay and no event is sent.
   */
  synchronized void setBackendDisabled(int backend, boolean isDisabled) {
    disabled[backend] = isDisabled;
  }

  /** Deletes the sessions that have been idle for longer than the TTL, and returns their number. */
  synchronized int deleteExpiredSessions() {
    if (config.type() == SimulatorSessionType.NONE) {
      return 0;
    }
    long limit = clock.getAsLong() - config.ttlSeconds();
    return deleteMatchingSessions(entry -> entry.lastAccess < limit);
  }

  private int deleteMatchingSessions(Predicate<SessionEntry> filter) {
    int before = sessions.size();
    sessions.forEachAllowingRemovals(
        entry -> {
          if (filter.test(entry) && sessions.remove(entry.key) != null) {
            onSessionDeleted(entry);
          }
        });
    return before - sessions.size();
  }

  private void onSessionDeleted(SessionEntry entry) {
    size = sessions.size();
    sendSessionEvent(SimulatorEventSender.DELETE, entry);
  }

  /** Returns the sessions in the iteration order of Pound's hash table, which dumps also use. */
  synchronized List<SimulatedSession> sessions() {
    List<SimulatedSession> all = new ArrayList<>(sessions.size());
    sessions.forEach(
        e ->
            all.add(
                new SimulatedSession(
                    listener, service, backendIndex(e), e.key, backendAddress(e), e.lastAccess)));
    return all;
  }

  private void sendSessionEvent(int action, SessionEntry entry) {
    eventSender.sendEvent(
        action,
        listener,
        service,
        backendIndex(entry),
        entry.key,
        backendAddress(entry),
        entry.lastAccess);
  }

  private static int backendIndex(SessionEntry entry) {
    return Math.max(0, entry.backend);
  }

  private String backendAddress(SessionEntry entry) {
    Farm.SimulatedBackend emergency = config.emergency();
    return entry.backend == EMERGENCY && emergency != null
        ? emergency.address()
        : config.backends().get(entry.backend).address();
  }

  /** Truncates a key at the first NUL and to 127 bytes, as Pound does for HTTP requests. */
  static byte[] truncateKey(byte[] key) {
    byte[] text = truncateAtFirstNul(key);
    return text.length <= MAX_REQUEST_KEY_BYTES ? text : Arrays.copyOf(text, MAX_REQUEST_KEY_BYTES);
  }

  static byte[] truncateAtFirstNul(byte[] bytes) {
    for (int i = 0; i < bytes.length; i++) {
      if (bytes[i] == 0) {
        return Arrays.copyOf(bytes, i);
      }
    }
    return bytes;
  }
}
