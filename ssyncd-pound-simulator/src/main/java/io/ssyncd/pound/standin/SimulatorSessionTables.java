package io.ssyncd.pound.standin;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The session tables of a farm's services, indexed by listener and service. Thread-safe, because
 * the set of services never changes.
 */
final class SimulatorSessionTables {
  private final List<List<SimulatedSessionTable>> listeners = new ArrayList<>();
  private final List<SimulatedSessionTable> globals = new ArrayList<>();

  SimulatorSessionTables(
      Farm farm, SimulatorEventSender eventSender, LongSupplier clock, SplittableRandom random) {
    for (Farm.SimulatedListener listener : farm.listeners()) {
      List<SimulatedSessionTable> services = new ArrayList<>();
      for (Farm.SimulatedService service : listener.services()) {
        services.add(
            new SimulatedSessionTable(
                listeners.size(), services.size(), service, eventSender, clock, random.split()));
      }
      listeners.add(services);
    }
    for (Farm.SimulatedService service : farm.globalServices()) {
      globals.add(new SimulatedSessionTable(0, 0, service, eventSender, clock, random.split()));
    }
  }

  boolean hasListener(int listener) {
    return listener >= 0 && listener < listeners.size();
  }

  /**
   * Returns the service at the given indexes, or null if there is none. Listener -1 selects the
   * global services.
   */
  @Nullable SimulatedSessionTable service(int listener, int service) {
    if (listener != -1 && !hasListener(listener)) {
      return null;
    }
    List<SimulatedSessionTable> services = listener == -1 ? globals : listeners.get(listener);
    return service >= 0 && service < services.size() ? services.get(service) : null;
  }

  /**
   * Returns the services of all listeners in the order in which Pound dumps them. Global services,
   * which are outside any listener, are excluded.
   */
  List<SimulatedSessionTable> servicesOfAllListeners() {
    List<SimulatedSessionTable> all = new ArrayList<>();
    listeners.forEach(all::addAll);
    return all;
  }

  /** Returns the services of all listeners, followed by the global services. */
  List<SimulatedSessionTable> allServices() {
    List<SimulatedSessionTable> all = servicesOfAllListeners();
    all.addAll(globals);
    return all;
  }

  int sessionCount() {
    return allServices().stream().mapToInt(SimulatedSessionTable::size).sum();
  }

  /** Returns the sessions in dump order, without those of global services. */
  List<SimulatedSession> sessions() {
    List<SimulatedSession> all = new ArrayList<>();
    for (SimulatedSessionTable service : servicesOfAllListeners()) {
      all.addAll(service.sessions());
    }
    return all;
  }

  /**
   * Returns an order-independent SHA-256 digest of the sessions' ids, keys, addresses and last
   * access times, truncated to 32 hex digits.
   */
  static String orderIndependentDigest(List<SimulatedSession> sessions) {
    List<SimulatedSession> sorted = new ArrayList<>(sessions);
    sorted.sort(
        Comparator.comparingInt(SimulatedSession::listener)
            .thenComparingInt(SimulatedSession::service)
            .thenComparing(SimulatedSession::key, Arrays::compareUnsigned));
    MessageDigest sha;
    try {
      sha = MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
    for (SimulatedSession s : sorted) {
      byte[] content = s.backendAddress().getBytes(StandardCharsets.ISO_8859_1);
      ByteBuffer b = ByteBuffer.allocate(28 + s.key().length + content.length);
      b.putInt(s.listener()).putInt(s.service()).putInt(s.backend());
      b.putInt(s.key().length).put(s.key()).putInt(content.length).put(content);
      sha.update(b.putLong(s.lastAccess()).flip());
    }
    return HexFormat.of().formatHex(sha.digest(), 0, 16);
  }
}
