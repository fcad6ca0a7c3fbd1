package io.ssyncd.source.pound;

import io.ssyncd.node.Reason;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The listeners, services and backends in a farm's pound.cfg. Immutable.
 *
 * <p>Pound 2.8a.15 identifies each of them in its frames by its position in the corresponding list.
 * HTTP and HTTPS listeners are numbered together, services within their listener, and backends
 * within their service. Redirects and disabled items have a position, but {@code Emergency}
 * backends do not.
 *
 * @param file the file that was read
 * @param name the farm's name exactly as Pound uses it in its socket name, including blanks and
 *     quotes; empty if not set
 * @param user the user of Pound's worker process; empty if not set
 * @param listeners the listeners in file order
 * @param globalSessions whether services outside any listener have sticky sessions. Pound reports
 *     such sessions under listener 0 and service 0, and they cannot be dumped or written.
 * @param newestModification the latest mtime of the file, its included files and its IncludeDir
 *     directories
 * @param digest a hexadecimal SHA-256 that members compare. It covers the listeners' ports, and
 *     each service's name, request patterns and session settings (type, ID and TTL). It also covers
 *     the backends of services with sticky sessions.
 */
public record FarmConfig(
    Path file,
    String name,
    String user,
    List<Listener> listeners,
    boolean globalSessions,
    Instant newestModification,
    String digest) {

  public FarmConfig {
    listeners = List.copyOf(listeners);
  }

  /**
   * A ListenHTTP or ListenHTTPS block.
   *
   * @param name the address and port, because listeners have no name in Pound
   * @param services the services in file order
   */
  public record Listener(String name, List<Service> services) {
    public Listener {
      services = List.copyOf(services);
    }
  }

  /**
   * A Service block of a listener.
   *
   * @param name the configured name, or an empty string
   * @param type the session type; NONE without sticky sessions
   * @param ttl the lifetime of an idle session; zero without sticky sessions
   * @param backends the backends in file order
   */
  public record Service(String name, SessionType type, Duration ttl, List<Backend> backends) {
    public Service {
      backends = List.copyOf(backends);
    }

    /**
     * Returns whether the service has sticky sessions, which requires a session type and a positive
     * TTL.
     */
    public boolean keepsSessions() {
      return type != SessionType.NONE && !ttl.isNegative() && !ttl.isZero();
    }
  }

  /** The form of a backend's address in pound.cfg. */
  public enum BackendKind {
    /** An IP address. */
    NUMERIC,
    /** A host name, which Pound resolves when it starts. */
    NAMED,
    /** The path of a UNIX socket. */
    SOCKET,
    /** A Redirect line, which has no address but occupies a backend position. */
    REDIRECT
  }

  /**
   * A BackEnd block or a Redirect line.
   *
   * @param address the configured address; for a redirect {@code (UNKNOWN)}, which is what Pound
   *     reports
   * @param port 0 for a socket or a redirect
   * @param disabled whether the file marks the backend as disabled
   */
  public record Backend(BackendKind kind, String address, int port, boolean disabled) {
    static final Backend REDIRECT = new Backend(BackendKind.REDIRECT, "(UNKNOWN)", 0, false);

    /**
     * The address that Pound reports for every Unix socket backend. Instead of the path, Pound
     * sends the first byte of the {@code sockaddr_un}, which is 1 ({@code AF_UNIX}).
     */
    private static final String SOCKET_FAMILY = "\u0001";

    static Backend of(String address, int port, boolean disabled) {
      BackendKind kind =
          BackendAddress.parse(address).isPresent()
              ? BackendKind.NUMERIC
              : address.indexOf('/') >= 0 ? BackendKind.SOCKET : BackendKind.NAMED;
      return new Backend(kind, address, port, disabled);
    }

    /**
     * Returns whether an address that Pound reported can belong to this backend. A host name
     * matches any IP address, because Pound's DNS result at startup is unknown and a failover must
     * not depend on DNS.
     *
     * @param announced the backend address that Pound reported
     */
    public boolean isAnnouncedAs(Bytes announced) {
      String text = announced.latin1();
      return switch (kind) {
        case NUMERIC -> text.equals(address) || hasAddress(BackendAddress.parse(text));
        case NAMED -> BackendAddress.parse(text).isPresent();
        case SOCKET -> text.startsWith(SOCKET_FAMILY);
        case REDIRECT -> text.equals(address);
      };
    }

    private boolean hasAddress(Optional<InetAddress> other) {
      return other.isPresent() && other.equals(BackendAddress.parse(address));
    }
  }

  /** Like {@link #read(Path, String)}, for any farm. */
  static FarmConfig read(Path file) throws FarmConfigException {
    return new FarmConfigReader(file).read().config();
  }

  /**
   * Reads a pound.cfg and its included files, and checks that it belongs to the given farm.
   *
   * @throws FarmConfigException if the file is unreadable or invalid, or does not name this farm
   */
  public static FarmConfig read(Path file, String farm) throws FarmConfigException {
    return PoundFarm.read(file, farm).config();
  }

  /** Returns the service at the key's listener and service positions, or null if there is none. */
  public @Nullable Service service(HttpKey key) {
    if (key.listener() >= listeners.size()) {
      return null;
    }
    List<Service> services = listeners.get((int) key.listener()).services();
    return key.service() < services.size() ? services.get((int) key.service()) : null;
  }

  /**
   * Returns the session TTL of the key's service, or empty if the service is unknown or has no
   * sticky sessions.
   */
  public Optional<Duration> ttl(HttpKey key) {
    Service service = service(key);
    return service != null && service.keepsSessions()
        ? Optional.of(service.ttl())
        : Optional.empty();
  }

  /**
   * Returns why a session must not be written to a Pound with this configuration, or empty if it
   * may be written. Writing an unsuitable session could crash Pound's worker or send a client to
   * the wrong backend.
   *
   * @param nowMs wall-clock milliseconds since 1970
   */
  public Optional<Reason> refusal(HttpSession session, long nowMs) {
    Optional<Reason> misplaced = findServiceOrBackendMismatch(session);
    if (misplaced.isPresent()) {
      return misplaced;
    }
    Service service = Objects.requireNonNull(service(session.key()));
    if (service.backends().get((int) session.backend()).disabled()) {
      return Optional.of(Reason.DISABLED_BACKEND);
    }
    if (!FrameEncoder.fits(session.key().key())) {
      return Optional.of(Reason.KEY_SIZE);
    }
    // Pound expires a session when lastAccess < now - TTL, compared in whole seconds.
    return Math.floorDiv(session.lastAccessMs(), 1000L)
            < Math.floorDiv(nowMs, 1000L) - service.ttl().toSeconds()
        ? Optional.of(Reason.EXPIRED)
        : Optional.empty();
  }

  /**
   * Returns why the session's listener, service or backend position does not match this
   * configuration, or empty if all match.
   */
  Optional<Reason> findServiceOrBackendMismatch(HttpSession session) {
    HttpKey key = session.key();
    if (key.listener() >= listeners.size()) {
      return Optional.of(Reason.UNKNOWN_LISTENER);
    }
    Service service = service(key);
    if (service == null || !service.keepsSessions()) {
      return Optional.of(Reason.UNKNOWN_SERVICE);
    }
    if (session.backend() >= service.backends().size()) {
      return Optional.of(Reason.UNKNOWN_BACKEND);
    }
    Backend backend = service.backends().get((int) session.backend());
    if (!backend.isAnnouncedAs(session.address())) {
      return Optional.of(Reason.ADDRESS_CHANGED);
    }
    return Optional.empty();
  }
}
