package io.ssyncd.pound.standin;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The configuration of one Pound instance. As in Pound 2.8a.15 ({@code set_objects_key_id}), the
 * list index of a listener, service or backend is its id in the session protocol.
 *
 * @param name the farm's name, which is part of the socket's file name
 * @param listeners the HTTP and HTTPS listeners, in file order
 * @param globalServices services outside any listener; Pound does not number them, so their events
 *     carry listener 0 and service 0, and dumps omit them
 */
public record Farm(
    String name, List<SimulatedListener> listeners, List<SimulatedService> globalServices) {
  /**
   * The shortest farm name, in bytes, that overflows the send buffer of Pound 2.8a.15. Pound
   * reserves 55 bytes, of which a frame's fixed fields take 29, leaving 26 for the name.
   */
  public static final int FATAL_NAME_BYTES = 27;

  public Farm {
    listeners = List.copyOf(listeners);
    globalServices = List.copyOf(globalServices);
  }

  public Farm(String name, List<SimulatedListener> listeners) {
    this(name, listeners, List.of());
  }

  /**
   * A Pound listener and its services.
   *
   * @param address an IP literal or host name
   * @param port the TCP port, or 0 if it does not matter
   * @param services the services, in file order
   */
  public record SimulatedListener(String address, int port, List<SimulatedService> services) {
    public SimulatedListener {
      services = List.copyOf(services);
    }
  }

  /**
   * A Pound service and its backends.
   *
   * @param name the symbolic name; may be empty
   * @param type where the session key comes from
   * @param id the name of the cookie, parameter or header; empty for other session types
   * @param ttlSeconds how long an idle session lives; if negative, the key's hash selects the
   *     backend and no sessions are created
   * @param backends the backends in file order, including redirects
   * @param emergency the backend used when all others are down, or null; it has no id, so its
   *     sessions are reported as backend 0 with its own address
   * @param path the URL path prefix; if empty, {@link #listenerScopedUrlPrefix} derives it from the
   *     service's position
   */
  public record SimulatedService(
      String name,
      SimulatorSessionType type,
      String id,
      int ttlSeconds,
      List<SimulatedBackend> backends,
      @Nullable SimulatedBackend emergency,
      String path) {
    public SimulatedService {
      backends = List.copyOf(backends);
    }

    /** Creates a service whose URL path prefix is derived from its position. */
    public SimulatedService(
        String name,
        SimulatorSessionType type,
        String id,
        int ttlSeconds,
        List<SimulatedBackend> backends,
        @Nullable SimulatedBackend emergency) {
      this(name, type, id, ttlSeconds, backends, emergency, "");
    }

    public SimulatedService(
        String name,
        SimulatorSessionType type,
        String id,
        int ttlSeconds,
        List<SimulatedBackend> backends) {
      this(name, type, id, ttlSeconds, backends, null);
    }

    /**
     * Returns the URL path prefix of a service that belongs to a listener. The prefix is {@code
     * path}, or is derived from {@code position} if {@code path} is empty.
     *
     * @param position the service's index within its listener
     */
    public String listenerScopedUrlPrefix(int position) {
      return path.isEmpty() ? "/s" + position + "/" : path;
    }

    /**
     * Returns the URL path prefix of a global service, which belongs to no listener. The prefix is
     * {@code path}, or is derived from {@code position} if {@code path} is empty.
     *
     * @param position the service's index among the global services
     */
    public String urlPrefixOfGlobalService(int position) {
      return path.isEmpty() ? "/g" + position + "/" : path;
    }
  }

  /**
   * A backend or redirect of a Pound service.
   *
   * @param address the address that Pound sends in session frames, in {@code inet_ntop} format
   *     without a port
   * @param port the TCP port, or 0 for a redirect
   * @param priority the weight, 1 to 9, used to choose a backend for a new session
   * @param disabled whether the backend gets no new sessions ({@code Disabled 1})
   */
  public record SimulatedBackend(String address, int port, int priority, boolean disabled) {
    /** The placeholder that Pound uses as the address of a {@code Redirect}. */
    public static final String REDIRECT = "(UNKNOWN)";

    /** Priority of a backend that has no {@code Priority} directive. */
    public static final int DEFAULT_PRIORITY = 5;

    public static SimulatedBackend of(String address, int port) {
      return new SimulatedBackend(address, port, DEFAULT_PRIORITY, false);
    }

    public boolean isRedirect() {
      return address.equals(REDIRECT);
    }
  }

  /**
   * Builds a farm from a one-line specification. Listeners are separated by {@code /} and their
   * services by {@code ,}; each service is {@code BACKENDSxTTL}. For example, {@code
   * 2x300,3x60/1x5} has two listeners, the first with two services. All services take the session
   * key from the header {@code X-Session}. Each backend gets the unique address 10.L.S.B:80, from
   * its 1-based listener, service and backend numbers.
   *
   * @throws PoundCfgException if the specification is malformed
   */
  public static Farm ofSpec(String name, String spec) throws PoundCfgException {
    List<SimulatedListener> listeners = new ArrayList<>();
    for (String listener : spec.split("/", -1)) {
      List<SimulatedService> services = new ArrayList<>();
      for (String service : listener.split(",", -1)) {
        services.add(parseServiceSpec(service, listeners.size() + 1, services.size() + 1));
      }
      listeners.add(new SimulatedListener("127.0.0.1", 0, services));
    }
    return new Farm(name, listeners);
  }

  private static SimulatedService parseServiceSpec(String spec, int listener, int service)
      throws PoundCfgException {
    int[] numbers;
    try {
      numbers = Arrays.stream(spec.split("x", -1)).mapToInt(Integer::parseInt).toArray();
    } catch (NumberFormatException e) {
      throw new PoundCfgException("--spec must have the form BACKENDSxTTL, not '" + spec + "'", e);
    }
    if (numbers.length != 2 || numbers[0] < 0 || numbers[0] > 250 || service > 250) {
      throw new PoundCfgException(
          "--spec must have the form BACKENDSxTTL with at most 250 backends, not '" + spec + "'");
    }
    List<SimulatedBackend> backends = new ArrayList<>();
    for (int b = 1; b <= numbers[0]; b++) {
      backends.add(SimulatedBackend.of("10." + listener + "." + service + "." + b, 80));
    }
    return new SimulatedService(
        "s" + (service - 1), SimulatorSessionType.HEADER, "X-Session", numbers[1], backends);
  }
}
