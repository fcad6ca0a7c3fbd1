package io.ssyncd.data.stream;

import io.ssyncd.data.DatasetException;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.net.SourceAddress;
import io.ssyncd.log.tls.internal.MemberName;
import io.ssyncd.node.ClusterLink;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A member's {@code data.port}, which datasets and shared directories use together. The first byte
 * of a request selects the service. The port is open only while it has a service. Thread-safe.
 */
public final class DataPort {
  /** The first byte of a dataset request, which is also the format version of datasets. */
  public static final int DATASETS = 1;

  /** The first byte of a request about a shared directory. */
  public static final int DIRECTORIES = 2;

  private static final Logger log = LoggerFactory.getLogger(DataPort.class);

  private final int port;
  private final LogConfig logConfig;
  private final Optional<DataTls> tls;
  private final Map<Integer, Service> services = new ConcurrentHashMap<>();
  private volatile @Nullable DataServer server;

  /** Handles requests. Many threads call it concurrently. */
  public interface Handler {
    /**
     * Handles one request. The message of an {@link IOException} is sent to the client.
     *
     * @param member the member named in the client's certificate
     * @param request the whole request, including the byte that selects the service
     * @param to the response stream, which sends each write at once; {@code flush} sends a
     *     keep-alive
     */
    void handle(String member, byte[] request, OutputStream to) throws IOException;
  }

  private record Service(
      ClusterLink link, Predicate<ClusterLink.Member> clients, Handler handler) {}

  /** Binds nothing and reads no file. */
  public DataPort(int port, LogConfig logConfig) {
    this.port = port;
    this.logConfig = logConfig;
    this.tls =
        logConfig
            .tls()
            .map(
                files ->
                    new DataTls(files, new MemberName(logConfig.cluster(), logConfig.member())));
  }

  /** Returns the port that is bound, or else the configured one. */
  public int number() {
    DataServer now = server;
    return now == null ? port : now.port();
  }

  /**
   * Adds a service. The caller must then call {@link #ensureListening} periodically.
   *
   * @param clients selects the members from whose addresses the service accepts requests, besides
   *     {@code cluster.allow}. The handler must still check the name in the certificate.
   */
  public void serve(
      int service, ClusterLink link, Predicate<ClusterLink.Member> clients, Handler handler) {
    services.put(service, new Service(link, clients, handler));
  }

  /** Removes a service and closes its connections. The port closes with its last service. */
  public synchronized void stopServing(int service) {
    services.remove(service);
    DataServer now = server;
    if (now != null && services.isEmpty()) {
      now.close();
    } else if (now != null) {
      now.closeConnectionsOf(service);
    }
  }

  /** Binds the port if a service needs it, and closes stalled connections. */
  public synchronized void ensureListening() throws IOException {
    DataServer now = server;
    if (now != null && !now.isClosed()) {
      now.closeStalledConnections();
    } else if (!services.isEmpty()) {
      server = new DataServer(new InetSocketAddress(listenAddress(), port), tls(), this::routerFor);
    }
  }

  public boolean isListening() {
    DataServer now = server;
    return now != null && !now.isClosed();
  }

  /** Returns whether no client of the service is connected. */
  public boolean isIdle(int service) {
    DataServer now = server;
    return now == null || now.isIdle(service);
  }

  /**
   * Creates a client, which connects on its first request.
   *
   * @param itsPort supplies the other member's {@code data.port}
   */
  public DataClient connect(ClusterLink link, String member, IntSupplier itsPort)
      throws IOException {
    return new DataClient(
        member,
        () -> link.isOutdated(member),
        () -> {
          String host =
              link.host(member)
                  .orElseThrow(() -> new IOException(member + " is not a member of the cluster"));
          InetAddress target = InetAddress.getByName(host);
          return new DataClient.Route(
              sourceAddressFor(link, target), new InetSocketAddress(target, itsPort.getAsInt()));
        },
        tls());
  }

  static IOException outdated(String member) {
    return new IOException(member + " must be upgraded, because its release is too old");
  }

  /** Returns a handler for the services that accept the address, or empty if none does. */
  private Optional<Handler> routerFor(InetAddress address) {
    Map<Integer, Service> accepting = new HashMap<>(services);
    accepting.values().removeIf(service -> !accepts(service, address));
    if (accepting.isEmpty()) {
      return Optional.empty();
    }
    return Optional.of(
        (member, request, to) -> {
          int code = DataConnection.serviceOf(request);
          Service service = services.get(code);
          if (service == null) {
            throw new IOException(
                "the member does not serve "
                    + switch (code) {
                      case DATASETS -> "datasets";
                      case DIRECTORIES -> "shared directories";
                      default -> "requests of format " + code;
                    });
          }
          if (!accepting.containsKey(code)) {
            throw new IOException(
                "the member does not accept this request from " + address.getHostAddress());
          }
          if (service.link().isOutdated(member)) {
            throw outdated(member);
          }
          service.handler().handle(member, request, to);
        });
  }

  private boolean accepts(Service service, InetAddress address) {
    return logConfig.allow().stream().anyMatch(range -> range.contains(address))
        || service.link().members().stream()
            .filter(service.clients())
            .anyMatch(each -> addressesOf(service.link(), each.name()).contains(address));
  }

  private @Nullable InetSocketAddress sourceAddressFor(ClusterLink link, InetAddress target)
      throws IOException {
    if (logConfig.listen().isEmpty()) {
      return new InetSocketAddress(listenAddress(), 0);
    }
    List<InetAddress> candidates = new ArrayList<>(addressesOf(link, logConfig.member()));
    candidates.add(listenAddress());
    return SourceAddress.choose(candidates, target);
  }

  private InetAddress listenAddress() throws UnknownHostException {
    return InetAddress.getByName(logConfig.listenAddress().host());
  }

  private DataTls tls() throws DatasetException {
    return tls.orElseThrow(
        () ->
            DatasetException.refused(
                "datasets and shared directories require TLS between members. Configure"
                    + " cluster.tls"));
  }

  /** Resolves a member's hosts in the cluster's member list and in the local configuration. */
  private List<InetAddress> addressesOf(ClusterLink link, String member) {
    return Stream.concat(
            link.host(member).stream(),
            Stream.ofNullable(logConfig.members().get(member)).map(LogConfig.MemberAddress::host))
        .distinct()
        .flatMap(host -> resolveOrEmpty(host).stream())
        .toList();
  }

  private static List<InetAddress> resolveOrEmpty(String host) {
    try {
      return List.of(InetAddress.getAllByName(host));
    } catch (UnknownHostException e) {
      log.debug("Cannot resolve the host name {}.", host, e);
      return List.of();
    }
  }
}
