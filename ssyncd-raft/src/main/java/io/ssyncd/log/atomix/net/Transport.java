package io.ssyncd.log.atomix.net;

import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.nio.NioEventLoopGroup;
import io.ssyncd.log.AddressRange;
import io.ssyncd.log.LogWarning;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.log.tls.internal.CredentialsException;
import io.ssyncd.log.tls.internal.MemberName;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends requests to other members and serves their requests. It listens on one address only.
 * Thread-safe; responses complete on network threads.
 */
public final class Transport {
  private static final Logger log = LoggerFactory.getLogger(Transport.class);

  /** The number of unsent bytes at which a connection stops accepting further messages. */
  private static final int SEND_BUFFER_LIMIT_BYTES = 4 * 1024 * 1024;

  /** One thread serves all connections, so the followers' responses can share a wake-up. */
  private static final int THREADS = 1;

  private static final long CERTIFICATE_CHECK_MILLIS = 2000;

  /** How often host names are resolved again, and connections are compared with their routes. */
  private static final long ADDRESS_CHECK_MILLIS = 1000;

  // The connections and their handshakes share the following fields.
  final TransportIdentity identity;
  final NetworkFaultInjector partitionFilter;
  final TransportCounters counters;
  final RejectedPeerLog rejectedPeerLog;
  final InboundConnectionLimiter connectionLimiter;
  final MemberAddressBook addressBook;
  final Bootstrap bootstrap;
  final ListeningSocket server;
  final @Nullable Tls tls;
  final @Nullable SharedKey key;
  volatile @Nullable JoinService joinService;

  /** Numbers the inbound connections. */
  final AtomicLong lastInboundNumber = new AtomicLong();

  /** By member, the newest inbound connection that has carried a one-way request. */
  final Map<String, Long> oneWayInboundNumbers = new ConcurrentHashMap<>();

  private final Map<String, TransportRequestHandler> handlers = new ConcurrentHashMap<>();
  private final Map<String, OutboundConnection> outgoing = new ConcurrentHashMap<>();
  private final Callers callers = new Callers();
  private final AtomicBoolean certificateCheckPending = new AtomicBoolean();
  private final EventLoopGroup loops;
  private final ExecutorService resolver;
  private volatile SubjectRouter router = new SubjectRouter() {};

  /**
   * Creates a plain-text transport without authentication.
   *
   * @param identity the local member and the initial member addresses
   * @param allow address ranges that may connect in addition to the members' addresses
   * @param partitionFilter simulates network faults in tests; {@link
   *     NetworkFaultInjector#ALLOW_ALL} in production
   */
  public Transport(
      TransportIdentity identity, List<AddressRange> allow, NetworkFaultInjector partitionFilter) {
    this(identity, allow, partitionFilter, new TransportCounters(), null, null);
  }

  /**
   * Creates a plain-text transport that authenticates members with a shared key.
   *
   * @param identity the local member and the initial member addresses
   * @param allow address ranges that may connect in addition to the members' addresses
   * @param key the shared key
   * @param partitionFilter simulates network faults in tests; {@link
   *     NetworkFaultInjector#ALLOW_ALL} in production
   */
  public static Transport withSharedKey(
      TransportIdentity identity,
      List<AddressRange> allow,
      SharedKey key,
      NetworkFaultInjector partitionFilter) {
    return new Transport(identity, allow, partitionFilter, new TransportCounters(), null, key);
  }

  @SuppressWarnings(
      // NioEventLoopGroup is deprecated in Netty 4.2, but its replacement is missing in Netty 4.1,
      // which many embedding programs use.
      "deprecation")
  private Transport(
      TransportIdentity identity,
      List<AddressRange> allow,
      NetworkFaultInjector partitionFilter,
      TransportCounters counters,
      @Nullable Tls tls,
      @Nullable SharedKey key) {
    this.identity = identity;
    this.partitionFilter = partitionFilter;
    this.counters = counters;
    this.tls = tls;
    this.key = key;
    this.rejectedPeerLog = new RejectedPeerLog(identity.self());
    this.connectionLimiter = new InboundConnectionLimiter(counters, rejectedPeerLog);
    this.loops =
        new NioEventLoopGroup(
            THREADS, Threads.numberedDaemonFactory("ssyncd-net-" + identity.self()));
    this.resolver =
        Executors.newCachedThreadPool(
            Threads.numberedDaemonFactory("ssyncd-dns-" + identity.self()));
    this.addressBook = new MemberAddressBook(identity, allow, resolver);
    this.server = new ListeningSocket(identity, addressBook, newServerBootstrap());
    this.bootstrap =
        new Bootstrap()
            .group(loops)
            .channelFactory((ChannelFactory<FrameChannel>) FrameChannel::new)
            .option(ChannelOption.TCP_NODELAY, true)
            .option(ChannelOption.SO_KEEPALIVE, true)
            .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, 1000)
            .option(
                ChannelOption.WRITE_BUFFER_WATER_MARK,
                new WriteBufferWaterMark(SEND_BUFFER_LIMIT_BYTES / 2, SEND_BUFFER_LIMIT_BYTES));
    setMembers(identity.members());
  }

  /**
   * Replaces the member list. Requests from and to non-members are rejected afterwards. The list
   * need not contain the local member.
   */
  public void setMembers(Map<String, TransportIdentity.MemberEndpoint> newMembers) {
    setMembers(newMembers, Map.of());
  }

  /** Like {@link #setMembers(Map)}, but also allows requests to, and not from, the contacts. */
  public synchronized void setMembers(
      Map<String, TransportIdentity.MemberEndpoint> newMembers,
      Map<String, TransportIdentity.MemberEndpoint> contacts) {
    Map<String, TransportIdentity.MemberEndpoint> destinations = new HashMap<>(contacts);
    destinations.putAll(newMembers);
    addressBook.replaceAllMembers(newMembers, destinations);
    for (String member : destinations.keySet()) {
      OutboundConnection known = outgoing.get(member);
      if (member.equals(identity.self())) {
        continue;
      }
      if (known == null) {
        outgoing.put(member, new OutboundConnection(this, member));
      } else {
        known.closeIfRouteWasRemoved();
      }
    }
    for (String member : List.copyOf(outgoing.keySet())) {
      if (!destinations.containsKey(member)) {
        OutboundConnection removed = outgoing.remove(member);
        if (removed != null) {
          removed.close();
        }
      }
    }
  }

  /**
   * Returns whether a peer's latest handshake response reported that this member's cluster no
   * longer exists.
   */
  public boolean isClusterDissolved() {
    return memberConnections().anyMatch(OutboundConnection::isClusterDissolved);
  }

  /**
   * Returns one peer's explanation of why it does not accept this host as a cluster member. Returns
   * null if no peer's latest handshake response was such a rejection.
   */
  public @Nullable String membershipRejectionReason() {
    return memberConnections()
        .map(OutboundConnection::describeRejection)
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(null);
  }

  /** Like {@link #membershipRejectionReason()}, but for one peer. */
  public @Nullable String membershipRejectionReason(String peer) {
    OutboundConnection connection = outgoing.get(peer);
    return connection == null ? null : connection.describeRejection();
  }

  /** Returns the connections in the order of their names, without those to mere contacts. */
  private Stream<OutboundConnection> memberConnections() {
    return outgoing.values().stream()
        .filter(each -> addressBook.contains(each.peerName))
        .sorted(Comparator.comparing(each -> each.peerName));
  }

  /**
   * Returns why there is no connection to the member. Returns null if the member is connected, or
   * if no connection failure is known.
   */
  public @Nullable String reasonNotConnected(String member) {
    OutboundConnection connection = outgoing.get(member);
    return connection == null ? null : connection.reasonNotConnected();
  }

  /**
   * Tries to connect to every other member, and completes once each is unreachable or its release
   * is known. This does not need {@link #start}.
   */
  public CompletableFuture<Void> connectToAll() {
    // The source address is that of the listening socket.
    return addressBook
        .awaitAddresses(identity.listenEndpoint())
        .thenCompose(
            own ->
                CompletableFuture.allOf(
                    outgoing.values().stream()
                        .map(OutboundConnection::connect)
                        .toArray(CompletableFuture<?>[]::new)));
  }

  /**
   * Returns whether the member ran a release before 1.3.0 when this member last reached it. No
   * request is sent to such a member, and its requests are refused.
   */
  public boolean isOutdated(String member) {
    OutboundConnection connection = outgoing.get(member);
    return connection != null && connection.isOutdated();
  }

  /** Returns the sorted names of the {@linkplain #isOutdated outdated} members. */
  public List<String> outdatedMembers() {
    return memberConnections()
        .filter(OutboundConnection::isOutdated)
        .map(each -> each.peerName)
        .toList();
  }

  /** Returns the {@code HOST:PORT} at which the member is connected, or empty if it is not. */
  public Optional<String> routeInUse(String member) {
    return Optional.ofNullable(outgoing.get(member))
        .flatMap(OutboundConnection::routeInUse)
        .map(TransportIdentity.MemberEndpoint::text);
  }

  /**
   * Creates a transport that uses mutual TLS.
   *
   * @param identity the local member and the initial member addresses
   * @param allow address ranges that may connect in addition to the members' addresses
   * @param files this member's certificate and key, and the trusted CAs
   * @param partitionFilter simulates network faults in tests; {@link
   *     NetworkFaultInjector#ALLOW_ALL} in production
   * @throws CredentialsException if a file is unusable
   */
  public static Transport withTls(
      TransportIdentity identity,
      List<AddressRange> allow,
      TlsFiles files,
      NetworkFaultInjector partitionFilter)
      throws CredentialsException {
    TransportCounters counters = new TransportCounters();
    MemberName self = new MemberName(identity.cluster(), identity.self());
    Tls tls = new Tls(files, self, counters, identity.audience());
    return new Transport(identity, allow, partitionFilter, counters, tls, null);
  }

  /**
   * Starts listening. If the host name to listen on does not resolve, listening starts once it
   * does.
   *
   * @throws IOException if the address cannot be bound; the transport is then stopped
   */
  public void start() throws IOException {
    try {
      server.open();
    } catch (IOException | RuntimeException e) {
      stop(Duration.ofSeconds(1));
      throw e;
    }
    var unused =
        loops.scheduleWithFixedDelay(
            this::followAddressChanges,
            ADDRESS_CHECK_MILLIS,
            ADDRESS_CHECK_MILLIS,
            TimeUnit.MILLISECONDS);
    if (tls != null) {
      scheduleCertificateChecks(tls);
    }
  }

  private void followAddressChanges() {
    server.followHostName();
    outgoing.values().forEach(OutboundConnection::reconnectIfBetterRouteExists);
    addressBook.refreshAddresses();
  }

  private ServerBootstrap newServerBootstrap() {
    return new ServerBootstrap()
        .group(loops)
        .channelFactory((ChannelFactory<FrameChannel.Listener>) FrameChannel.Listener::new)
        .option(ChannelOption.SO_REUSEADDR, true)
        .option(ChannelOption.SO_BACKLOG, 128)
        .childOption(ChannelOption.TCP_NODELAY, true)
        .childOption(ChannelOption.SO_KEEPALIVE, true)
        .childOption(
            ChannelOption.WRITE_BUFFER_WATER_MARK,
            new WriteBufferWaterMark(SEND_BUFFER_LIMIT_BYTES / 2, SEND_BUFFER_LIMIT_BYTES))
        .childHandler(
            new ChannelInitializer<Channel>() {
              @Override
              protected void initChannel(Channel channel) {
                acceptIncomingConnection(channel);
              }
            });
  }

  private void acceptIncomingConnection(Channel channel) {
    // While join requests are enabled, any host may connect, so the address check is deferred until
    // the handshake.
    HandshakeResponse addressRejection =
        joinService == null ? addressBook.rejectionIfAddressNotAllowed(channel) : null;
    boolean authenticates = tls != null || key != null;
    Callers.Call call = callers.begin(addressRejection == null || authenticates, System.nanoTime());
    if (addressRejection != null) {
      counters.notAllowed.increment();
    }
    if (addressRejection != null && call == null) {
      counters.rejectedHandshakes.increment();
      rejectedPeerLog.warnOfRejection(channel, addressRejection);
      var unused =
          channel
              .writeAndFlush(
                  tls == null
                      ? addressRejection.encode(channel.alloc())
                      : TlsFailure.accessDeniedAlert())
              .addListener(ChannelFutureListener.CLOSE);
      return;
    }
    connectionLimiter.onAccepted(channel);
    var unused =
        channel
            .closeFuture()
            .addListener(
                closed -> {
                  connectionLimiter.onClosed(channel);
                  if (call != null) {
                    callers.end(call, System.nanoTime());
                  }
                });
    new InboundConnection(this, call, addressRejection).addHandlersToPipeline(channel);
  }

  /**
   * Reloads changed certificates, and closes connections whose peer certificate is no longer valid.
   * Runs on a resolver thread, which may block on file I/O.
   */
  private void reloadCertificatesAndRevalidatePeers(Tls tlsContext) {
    try {
      tlsContext.reloadIfChanged();
      for (Channel each : connectionLimiter.openChannels()) {
        String certificateProblem = tlsContext.findCertificateProblem(each);
        if (certificateProblem != null) {
          counters.outdatedCertificates.increment();
          rejectedPeerLog.warnOfFailedConnection(
              each, "the peer's certificate is no longer accepted: " + certificateProblem);
          NettyChannels.close(each);
        }
      }
      outgoing.values().forEach(each -> each.revalidatePeerCertificate(tlsContext));
      outgoing.values().forEach(OutboundConnection::reconnectIfCertificateWasRenewed);
    } catch (RuntimeException e) {
      // Log the failure, and let the next scheduled check try again.
      log.error("The periodic check of the TLS certificates failed.", e);
    } finally {
      certificateCheckPending.set(false);
    }
  }

  private void scheduleCertificateChecks(Tls tlsContext) {
    var unused =
        loops.scheduleWithFixedDelay(
            () -> {
              if (!certificateCheckPending.compareAndSet(false, true)) {
                // The previous certificate check has not finished, probably because the disk
                // is slow. Do not queue another check.
                return;
              }
              try {
                resolver.execute(() -> reloadCertificatesAndRevalidatePeers(tlsContext));
              } catch (RejectedExecutionException e) {
                log.debug("Certificate checks have ended because the transport is stopping.");
              }
            },
            CERTIFICATE_CHECK_MILLIS,
            CERTIFICATE_CHECK_MILLIS,
            TimeUnit.MILLISECONDS);
  }

  /** Sets the translation of all subjects. */
  public void setRouter(SubjectRouter subjectRouter) {
    router = subjectRouter;
  }

  String toWire(String subject) {
    return router.toWire(subject);
  }

  @Nullable TransportRequestHandler findHandler(String wireSubject) {
    return router.findHandler(wireSubject, handlers);
  }

  public void registerHandler(String subject, TransportRequestHandler handler) {
    handlers.put(subject, handler);
  }

  /** Starts accepting join requests from non-members, which are rejected until this is called. */
  public void enableJoinRequests(JoinService joinRequestHandler) {
    joinService = joinRequestHandler;
  }

  public void unregisterHandler(String subject) {
    handlers.remove(subject);
  }

  /**
   * Sends a request to a member.
   *
   * @param timeout the time after which the future fails with {@link
   *     java.util.concurrent.TimeoutException}
   * @return the response; fails with {@link java.net.ConnectException} if no connection can be
   *     established
   */
  public CompletableFuture<byte[]> sendRequest(
      String member, String subject, byte[] payload, Duration timeout) {
    OutboundConnection to = outgoing.get(member);
    if (to == null) {
      return CompletableFuture.failedFuture(
          new IllegalArgumentException(
              member + " is not one of the other members of this cluster"));
    }
    return to.sendRequest(subject, payload, timeout);
  }

  /**
   * Sends a request that gets no response. It is dropped if the member is not connected or does not
   * keep up. Such requests arrive in order, and must fit into a frame.
   */
  public void sendOneWay(String member, String subject, byte[] payload) {
    OutboundConnection to = outgoing.get(member);
    if (to != null) {
      to.sendOneWay(subject, payload);
    }
  }

  /** Returns the addresses of the hosts that are not members, but keep connecting like one. */
  public List<String> retryingNonMembers() {
    return rejectedPeerLog.nonMembers.addresses(System.nanoTime());
  }

  public Callers callers() {
    return callers;
  }

  public TransportCounters counters() {
    return counters;
  }

  public List<LogWarning> tlsAndNetworkWarnings() {
    List<LogWarning> all =
        new ArrayList<>(tls == null ? List.of() : tls.certificateAndKeyWarnings());
    List<String> outdated = outdatedMembers();
    if (!outdated.isEmpty()) {
      all.add(
          new LogWarning(
              "release-too-old",
              "The release on %s is older than 1.3.0, so this member exchanges nothing with it."
                  .formatted(String.join(" and ", outdated))));
    }
    String listenProblem = server.problem();
    if (listenProblem != null) {
      all.add(new LogWarning("not-listening", listenProblem));
    }
    if (memberConnections().anyMatch(OutboundConnection::isBlockedByLoopbackBindAddress)) {
      all.add(
          new LogWarning(
              "bound-to-loopback",
              "This member listens on the loopback address %s, so it cannot exchange messages with members on other hosts."
                  .formatted(boundAddress())));
    }
    return all;
  }

  /** Returns the bound address and port, or null if this member does not listen yet. */
  public @Nullable String boundAddress() {
    return server.boundAddress();
  }

  /**
   * Closes the listening port and all connections, and waits up to the timeout for the network
   * threads to stop.
   */
  public void stop(Duration timeout) {
    handlers.clear();
    server.close(timeout);
    outgoing.values().forEach(OutboundConnection::close);
    connectionLimiter.openChannels().forEach(NettyChannels::close);
    resolver.shutdownNow();
    loops
        .shutdownGracefully(0, timeout.toMillis(), TimeUnit.MILLISECONDS)
        .awaitUninterruptibly(timeout.toMillis());
    if (tls != null) {
      tls.close();
    }
  }
}
