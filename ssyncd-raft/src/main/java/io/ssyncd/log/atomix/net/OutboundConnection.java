package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.ssyncd.log.atomix.net.TransportIdentity.MemberEndpoint;
import io.ssyncd.log.concurrent.DeadlineTimer;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends requests to one member. The connection is opened on demand, and closed if nothing arrives
 * on it for a full request timeout. Thread-safe.
 */
final class OutboundConnection {
  private static final Logger log = LoggerFactory.getLogger(OutboundConnection.class);

  /** The maximum number of outstanding requests to one member. */
  static final int MAX_PENDING = 1024;

  /** One-way messages are dropped beyond this backlog, which leaves room for Raft's requests. */
  static final int MAX_ONE_WAY_BACKLOG_BYTES = 1024 * 1024;

  /** The minimum time between two connection attempts. */
  private static final long RECONNECT_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** The minimum time between two attempts to reconnect with a renewed TLS certificate. */
  private static final long RENEWAL_RETRY_NANOS = TimeUnit.SECONDS.toNanos(5);

  /**
   * After a certificate renewal, a new connection replaces the old one. The old connection stays
   * open for this long to receive outstanding responses.
   */
  private static final long DRAIN_MILLIS = 5000;

  /**
   * Limits the warnings about failed handshakes with this peer. Each distinct reason is logged
   * once, up to this many reasons. A successful connection resets the count.
   */
  private static final int MAX_DISTINCT_WARNINGS = 8;

  /**
   * A request that is waiting for its response.
   *
   * @param sentAtNanos the {@link System#nanoTime} at which the request was submitted
   * @param deadlineNanos the {@link System#nanoTime} at which the request times out
   * @param written whether the frame has been written to the connection. The caller and a newly
   *     opened connection may both try to write it, and this flag prevents a double send.
   * @param response the future for the response. The thread that removes the request from {@link
   *     #pending} completes it.
   */
  private record PendingRequest(
      TransportFrame frame,
      long sentAtNanos,
      long deadlineNanos,
      AtomicBoolean written,
      CompletableFuture<byte[]> response) {}

  final String peerName;
  private final Transport transport;
  private final TransportIdentity identity;
  private final MemberAddressBook addressBook;
  private final NetworkFaultInjector partitionFilter;
  private final TransportCounters counters;
  private final AtomicLong lastRequestId = new AtomicLong();
  private final Map<Long, PendingRequest> pending = new ConcurrentHashMap<>();
  private final DeadlineTimer timeoutTimer;

  private volatile boolean blockedByLoopback;

  /** Set once the peer is found to run an outdated release, until a connection succeeds. */
  private volatile boolean outdated;

  /** The peer's rejection of this host as a non-member, until it accepts or is unreachable. */
  private volatile @Nullable HandshakeResponse rejection;

  private final Object lock = new Object();
  private @Nullable Channel channel;
  private @Nullable MemberEndpoint channelRoute;
  private boolean ready;
  private boolean connecting;
  private CompletableFuture<Boolean> attemptEnded = CompletableFuture.completedFuture(false);
  private boolean closed;
  private long lastAttemptNanos = System.nanoTime() - RECONNECT_DELAY_NANOS;
  private String lastFailure = "no connection has been made yet";
  private final Set<String> loggedFailureReasons = new HashSet<>();
  private @Nullable Channel drainingChannel;
  private long channelTlsGeneration;
  private long attemptTlsGeneration;
  private volatile long lastContactNanos;

  OutboundConnection(Transport transport, String peerName) {
    this.peerName = peerName;
    this.transport = transport;
    this.identity = transport.identity;
    this.addressBook = transport.addressBook;
    this.partitionFilter = transport.partitionFilter;
    this.counters = transport.counters;
    this.timeoutTimer = DeadlineTimer.on(transport.bootstrap.config().group(), this::checkTimeouts);
  }

  CompletableFuture<byte[]> sendRequest(String subject, byte[] payload, Duration timeout) {
    TransportFrame frame =
        TransportFrame.request(lastRequestId.incrementAndGet(), transport.toWire(subject), payload);
    if (frame.size() > TransportFrame.MAX_BYTES) {
      return CompletableFuture.failedFuture(
          new IllegalArgumentException(
              "the message has "
                  + frame.size()
                  + " bytes, but the limit is "
                  + TransportFrame.MAX_BYTES));
    }
    if (pending.size() >= MAX_PENDING) {
      counters.droppedMessages.increment();
      return CompletableFuture.failedFuture(
          new RejectedExecutionException(
              "the request queue for "
                  + peerName
                  + " is full ("
                  + MAX_PENDING
                  + " requests are pending)"));
    }
    long now = System.nanoTime();
    PendingRequest request =
        new PendingRequest(
            frame, now, now + timeout.toNanos(), new AtomicBoolean(), new CompletableFuture<>());
    pending.put(frame.id(), request);
    timeoutTimer.runBy(request.deadlineNanos());
    Channel open;
    synchronized (lock) {
      open = ready ? channel : null;
      if (open == null && !tryStartConnect(now, addressBook.routesTo(peerName))) {
        fail(request, new ConnectException("no connection to " + peerName + ": " + lastFailure));
      }
    }
    if (open != null) {
      sendRequestIfNotYetSent(open, request);
    }
    return request.response();
  }

  /** Opens no connection, because the probes do that. */
  void sendOneWay(String subject, byte[] payload) {
    FrameChannel open;
    synchronized (lock) {
      open = ready ? (FrameChannel) channel : null;
    }
    if (open == null || !partitionFilter.allowsMessage(identity.self(), peerName)) {
      return;
    }
    if (open.queuedBytes() > MAX_ONE_WAY_BACKLOG_BYTES) {
      counters.droppedMessages.increment();
    } else {
      open.send(TransportFrame.request(TransportFrame.ONE_WAY, transport.toWire(subject), payload));
    }
  }

  /** Fails a request if it is still pending. */
  private void fail(PendingRequest request, Throwable cause) {
    if (pending.remove(request.frame().id()) != null) {
      request.response().completeExceptionally(cause);
    }
  }

  /**
   * Starts a connection attempt unless one is in progress. Returns false if this object is closed
   * or the last attempt was too recent.
   */
  private boolean tryStartConnect(long now, List<MemberEndpoint> routes) {
    if (connecting) {
      return true;
    }
    if (closed || now - lastAttemptNanos < RECONNECT_DELAY_NANOS) {
      return false;
    }
    connecting = true;
    lastAttemptNanos = now;
    attemptTlsGeneration = certificateReloadCount();
    try {
      attemptEnded = new ConnectAttempt(transport, peerName, routes, new AttemptListener()).start();
      return true;
    } catch (RejectedExecutionException e) {
      connecting = false;
      return false;
    }
  }

  /** Tries to connect, and completes once the peer is unreachable or its release is known. */
  CompletableFuture<Void> connect() {
    synchronized (lock) {
      if (!ready) {
        tryStartConnect(System.nanoTime(), addressBook.routesTo(peerName));
      }
      Executor later =
          CompletableFuture.delayedExecutor(RECONNECT_DELAY_NANOS, TimeUnit.NANOSECONDS);
      CompletableFuture<Boolean> attempt = attemptEnded;
      return attempt.thenCompose(
          undecided ->
              undecided && !isClosed()
                  ? attempt.thenComposeAsync(again -> connect(), later)
                  : CompletableFuture.completedFuture(null));
    }
  }

  private boolean isClosed() {
    synchronized (lock) {
      return closed;
    }
  }

  boolean isOutdated() {
    return outdated;
  }

  /** Describes the peer's rejection for the operator, or returns null if there is none. */
  @Nullable String describeRejection() {
    HandshakeResponse response = rejection;
    return response == null ? null : peerName + " refused the connection: " + response.text();
  }

  /** Returns whether the peer reported that this member's cluster no longer exists. */
  boolean isClusterDissolved() {
    HandshakeResponse response = rejection;
    return response != null && response.isClusterDissolved();
  }

  private long certificateReloadCount() {
    return transport.tls == null ? 0 : transport.tls.certificateReloadCount();
  }

  /** Returns the first route that leads to the address of the open connection, if any. */
  Optional<MemberEndpoint> routeInUse() {
    synchronized (lock) {
      return addressBook.routesTo(peerName).stream().filter(this::isConnectedOver).findFirst();
    }
  }

  /** The caller must hold the lock. */
  private boolean isConnectedOver(MemberEndpoint route) {
    return ready
        && channel != null
        && channel.remoteAddress() instanceof InetSocketAddress remote
        && remote.getPort() == route.port()
        && addressBook.knownAddresses(route).contains(remote.getAddress());
  }

  /**
   * Tries to replace a connection that uses the fallback route, or an address that the peer's name
   * no longer has. The old connection stays in use until a new one works.
   */
  void reconnectIfBetterRouteExists() {
    synchronized (lock) {
      List<MemberEndpoint> better =
          addressBook.routesTo(peerName).stream()
              .takeWhile(route -> !isConnectedOver(route))
              .toList();
      if (ready && !better.isEmpty()) {
        tryStartConnect(System.nanoTime(), better);
      }
    }
  }

  /** Closes a connection over a former route, so that the next request uses a current one. */
  void closeIfRouteWasRemoved() {
    Channel stale;
    synchronized (lock) {
      boolean removed =
          channelRoute != null && !addressBook.routesTo(peerName).contains(channelRoute);
      stale = removed ? channel : null;
    }
    if (stale != null) {
      NettyChannels.close(stale);
    }
  }

  /**
   * Fails all pending requests after a connection attempt has failed or the connection has closed.
   */
  private void failPendingRequests(String reason) {
    synchronized (lock) {
      connecting = false;
      if (ready && !closed && channel != null && channel.isActive()) {
        // Do not fail the pending requests. Only the attempt to open a replacement connection
        // failed, and the existing connection still works.
        return;
      }
      ready = false;
      channel = null;
      lastFailure = reason;
    }
    for (PendingRequest request : pending.values()) {
      fail(request, new ConnectException("no connection to " + peerName + ": " + reason));
    }
  }

  private void switchToNewChannel(Channel newChannel, MemberEndpoint route) {
    boolean drop;
    Channel previousChannel = null;
    synchronized (lock) {
      drop = closed;
      connecting = false;
      if (!drop) {
        previousChannel = ready ? channel : null;
        drainingChannel = previousChannel;
        channelTlsGeneration = attemptTlsGeneration;
        channel = newChannel;
        channelRoute = route;
        ready = true;
        loggedFailureReasons.clear();
        lastContactNanos = System.nanoTime();
      }
    }
    if (drop) {
      NettyChannels.close(newChannel);
      return;
    }
    if (previousChannel != null) {
      closeAfterGracePeriod(previousChannel);
    }
    counters.connects.increment();
    rejection = null;
    log.debug("{} is connected to {}.", identity.self(), peerName);
    pending.values().forEach(request -> sendRequestIfNotYetSent(newChannel, request));
  }

  /**
   * Closes the old connection some time after a new one has replaced it, so that outstanding
   * responses can still arrive.
   */
  private static void closeAfterGracePeriod(Channel previousChannel) {
    var unused =
        previousChannel
            .eventLoop()
            .schedule(
                () -> NettyChannels.close(previousChannel), DRAIN_MILLIS, TimeUnit.MILLISECONDS);
  }

  private void sendRequestIfNotYetSent(Channel openChannel, PendingRequest request) {
    if (!request.written().compareAndSet(false, true)
        || !partitionFilter.allowsMessage(identity.self(), peerName)) {
      return;
    }
    if (!openChannel.isWritable()) {
      counters.droppedMessages.increment();
      fail(
          request,
          new RejectedExecutionException(
              "the send buffer of the connection to " + peerName + " is full"));
      return;
    }
    ((FrameChannel) openChannel).send(request.frame());
  }

  /**
   * Returns whether the last connection attempt failed while the source address was a loopback
   * address and the peer was on another host. A loopback address cannot reach other hosts.
   */
  boolean isBlockedByLoopbackBindAddress() {
    return blockedByLoopback;
  }

  /** Returns why the member is not connected, or null if it is connected. */
  @Nullable String reasonNotConnected() {
    synchronized (lock) {
      return ready ? null : lastFailure;
    }
  }

  void reconnectIfCertificateWasRenewed() {
    long now = System.nanoTime();
    synchronized (lock) {
      if (ready
          && channelTlsGeneration != certificateReloadCount()
          && now - lastAttemptNanos > RENEWAL_RETRY_NANOS) {
        tryStartConnect(now, addressBook.routesTo(peerName));
      }
    }
  }

  /**
   * Fails overdue requests. If no frame has arrived since one of them was sent, the connection is
   * probably dead, and is closed.
   */
  private void checkTimeouts() {
    long now = System.nanoTime();
    boolean unresponsive = false;
    for (PendingRequest request : pending.values()) {
      if (now - request.deadlineNanos() >= 0) {
        counters.timeouts.increment();
        unresponsive |= lastContactNanos - request.sentAtNanos() < 0;
        long millis = TimeUnit.NANOSECONDS.toMillis(now - request.sentAtNanos());
        fail(
            request,
            new TimeoutException(
                peerName
                    + " did not respond to the "
                    + request.frame().subject()
                    + " request within "
                    + millis
                    + " ms"));
      }
    }
    pending.values().forEach(request -> timeoutTimer.runBy(request.deadlineNanos()));
    Channel dead;
    synchronized (lock) {
      dead = unresponsive && ready ? channel : null;
    }
    if (dead != null) {
      log.info(
          "Closing the connection to {} because that member has stopped responding.", peerName);
      NettyChannels.close(dead);
    }
  }

  /** Closes the connection if the peer's certificate would no longer be accepted. */
  void revalidatePeerCertificate(Tls tlsContext) {
    Channel open;
    synchronized (lock) {
      open = ready ? channel : null;
    }
    String certificateProblem = open == null ? null : tlsContext.findCertificateProblem(open);
    if (open != null && certificateProblem != null) {
      counters.outdatedCertificates.increment();
      log.warn(
          "Closing the connection from {} to {}: {}.",
          identity.self(),
          peerName,
          certificateProblem);
      NettyChannels.close(open);
    }
  }

  void close() {
    Channel open;
    synchronized (lock) {
      closed = true;
      open = channel;
    }
    if (open != null) {
      NettyChannels.close(open);
    }
    failPendingRequests("closed");
  }

  private void onChannelClosed(Channel closedChannel, String reason) {
    synchronized (lock) {
      if (closedChannel.equals(drainingChannel)) {
        drainingChannel = null;
        return;
      }
      if (closedChannel.equals(channel)) {
        channel = null;
        ready = false;
      }
    }
    failPendingRequests(reason);
  }

  private void onFrame(TransportFrame frame) {
    if (!partitionFilter.allowsMessage(peerName, identity.self())) {
      return;
    }
    lastContactNanos = System.nanoTime();
    PendingRequest request = pending.remove(frame.id());
    if (request == null) {
      return;
    }
    switch (frame.frameType()) {
      case TransportFrame.RESPONSE -> request.response().complete(frame.payload());
      case TransportFrame.NO_HANDLER ->
          request
              .response()
              .completeExceptionally(
                  new IllegalStateException(
                      peerName
                          + " does not accept "
                          + request.frame().subject()
                          + " requests at present"));
      default ->
          request
              .response()
              .completeExceptionally(
                  new IllegalStateException(
                      "the request failed on "
                          + peerName
                          + ": "
                          + new String(frame.payload(), StandardCharsets.UTF_8)));
    }
  }

  /** Applies the outcome of a connection attempt to the connection and its pending requests. */
  private final class AttemptListener implements ConnectAttempt.Listener {
    @Override
    public void onConnected(Channel newChannel, MemberEndpoint route) {
      newChannel.pipeline().addLast("answers", new ResponseHandler());
      outdated = false;
      switchToNewChannel(newChannel, route);
    }

    @Override
    public void onOutdated() {
      outdated = true;
      rejection = null;
      failPendingRequests("it runs a release before 1.3.0");
    }

    @Override
    public void onNoRouteLeft(
        String reason, boolean reachedAnyHost, @Nullable HandshakeResponse nonMemberRejection) {
      if (nonMemberRejection != null && reasonNotConnected() != null) {
        rejection = nonMemberRejection;
      } else if (!reachedAnyHost) {
        // The peer is unreachable, so an earlier rejection may be out of date.
        rejection = null;
      }
      failPendingRequests(reason);
    }

    @Override
    public void onTcpConnectEnded(boolean failedFromLoopback) {
      blockedByLoopback = failedFromLoopback;
    }

    @Override
    public void onHandshakeFailed(MemberEndpoint route, String reason) {
      boolean first;
      synchronized (lock) {
        first =
            loggedFailureReasons.size() < MAX_DISTINCT_WARNINGS && loggedFailureReasons.add(reason);
      }
      if (first) {
        log.warn(
            "{} cannot connect to {} at {}: {}.", identity.self(), peerName, route.text(), reason);
      }
    }
  }

  /** Decodes response frames and completes the matching pending requests. */
  private final class ResponseHandler extends SimpleChannelInboundHandler<ByteBuf> {
    @Override
    protected void channelRead0(ChannelHandlerContext context, ByteBuf in) {
      TransportFrame frame = TransportFrame.decode(in.nioBuffer());
      long delay = partitionFilter.simulatedMessageDelayMillis(peerName, identity.self());
      if (delay == 0) {
        onFrame(frame);
      } else {
        var unused =
            context.executor().schedule(() -> onFrame(frame), delay, TimeUnit.MILLISECONDS);
      }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
      onChannelClosed(context.channel(), "the connection was closed");
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
      counters.badFrames.increment();
      log.debug("An error closed the connection to {}.", peerName, cause);
      NettyChannels.close(context);
    }
  }
}
