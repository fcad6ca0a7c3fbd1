package io.ssyncd.log.atomix.net;

import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import io.ssyncd.log.concurrent.DeadlineTimer;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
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

  private final TransportIdentity identity;
  private final MemberAddressBook addressBook;
  private final NonMemberRejectionTracker rejections;
  private final String peerName;
  private final Bootstrap bootstrap;
  private final Executor resolver;
  private final NetworkFaultInjector partitionFilter;
  private final TransportCounters counters;
  private final @Nullable Tls tls;
  private final PendingRequests pending;
  private final DeadlineTimer timeoutTimer;

  private volatile boolean blockedByLoopback;

  private final Object lock = new Object();
  private @Nullable Channel channel;
  private boolean ready;
  private boolean connecting;
  private boolean closed;
  private long lastAttemptNanos = System.nanoTime() - RECONNECT_DELAY_NANOS;
  private String lastFailure = "no connection has been made yet";
  private final Set<String> loggedFailureReasons = new HashSet<>();
  private @Nullable Channel drainingChannel;
  private long channelTlsGeneration;
  private long attemptTlsGeneration;
  private volatile long lastContactNanos;

  OutboundConnection(
      TransportIdentity identity,
      MemberAddressBook addressBook,
      NonMemberRejectionTracker rejections,
      String peerName,
      Bootstrap bootstrap,
      Executor resolver,
      NetworkFaultInjector partitionFilter,
      TransportCounters counters,
      PeerAuthentication authentication) {
    this.identity = identity;
    this.addressBook = addressBook;
    this.rejections = rejections;
    this.peerName = peerName;
    this.bootstrap = bootstrap.clone();
    this.resolver = resolver;
    this.partitionFilter = partitionFilter;
    this.counters = counters;
    this.tls = authentication.tls();
    this.pending = new PendingRequests(peerName, counters);
    this.timeoutTimer = DeadlineTimer.on(bootstrap.config().group(), this::checkTimeouts);
    this.bootstrap.handler(
        new ChannelInitializer<Channel>() {
          @Override
          protected void initChannel(Channel newChannel) {
            HandshakeRequest hello =
                new HandshakeRequest(identity.cluster(), identity.self(), peerName);
            new ClientHandshake(hello, authentication, counters, new HandshakeListener())
                .addHandlersToPipeline(newChannel);
          }
        });
  }

  CompletableFuture<byte[]> sendRequest(String subject, byte[] payload, Duration timeout) {
    TransportFrame frame = TransportFrame.request(pending.nextId(), subject, payload);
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
    PendingRequest request = pending.add(frame, timeout);
    timeoutTimer.runBy(request.deadlineNanos());
    Channel open;
    synchronized (lock) {
      open = ready ? channel : null;
      if (open == null && !tryStartConnect(request.sentAtNanos())) {
        pending.fail(
            request, new ConnectException("no connection to " + peerName + ": " + lastFailure));
      }
    }
    if (open != null) {
      sendRequestIfNotYetSent(open, request);
    }
    return request.response();
  }

  /**
   * Starts a connection attempt unless one is in progress. Returns false if this object is closed
   * or the last attempt was too recent.
   */
  private boolean tryStartConnect(long now) {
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
      resolver.execute(this::resolveAndConnect);
      return true;
    } catch (RejectedExecutionException e) {
      connecting = false;
      return false;
    }
  }

  /**
   * Resolves the peer's host name and starts to connect. Runs on the resolver thread, because a DNS
   * lookup may block for seconds.
   */
  private void resolveAndConnect() {
    TransportIdentity.MemberEndpoint endpoint = addressBook.addressOf(peerName);
    if (endpoint == null) {
      failPendingRequests(peerName + " is no longer a member");
      return;
    }
    try {
      InetSocketAddress address =
          new InetSocketAddress(InetAddress.getByName(endpoint.host()), endpoint.port());
      InetSocketAddress from = localBindAddress();
      boolean loopbackToRemote =
          from != null
              && from.getAddress().isLoopbackAddress()
              && !address.getAddress().isLoopbackAddress()
              && !address.getAddress().isAnyLocalAddress();
      var unused =
          bootstrap
              .connect(address, from)
              .addListener(
                  done -> {
                    blockedByLoopback = loopbackToRemote && !done.isSuccess();
                    if (!done.isSuccess()) {
                      // Forget any earlier handshake rejection from this peer. The peer is now
                      // unreachable, so the rejection may be out of date.
                      rejections.clearRejectionByPeer(peerName);
                      failPendingRequests(
                          loopbackToRemote
                              ? "this member uses a loopback address, from which it cannot reach "
                                  + address.getAddress().getHostAddress()
                              : String.valueOf(done.cause().getMessage()));
                    }
                  });
    } catch (UnknownHostException e) {
      failPendingRequests("the host name " + endpoint.host() + " does not resolve");
    } catch (RuntimeException e) {
      failPendingRequests(e.toString());
    }
  }

  private long certificateReloadCount() {
    return tls == null ? 0 : tls.certificateReloadCount();
  }

  /**
   * Returns this member's configured address as the source address, because peers allow connections
   * by address. Returns null for a wildcard address.
   */
  private @Nullable InetSocketAddress localBindAddress() throws UnknownHostException {
    TransportIdentity.MemberEndpoint ownEndpoint =
        Objects.requireNonNull(identity.members().get(identity.self()));
    InetAddress address = InetAddress.getByName(ownEndpoint.host());
    return address.isAnyLocalAddress() ? null : new InetSocketAddress(address, 0);
  }

  /** Closes the connection, so that the next request connects to the member's new address. */
  void onPeerAddressChanged() {
    Channel open;
    synchronized (lock) {
      open = channel;
    }
    if (open != null) {
      NettyChannels.close(open);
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
    pending.failAll(
        request -> new ConnectException("no connection to " + peerName + ": " + reason));
  }

  private void switchToNewChannel(Channel newChannel) {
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
    rejections.clearRejectionByPeer(peerName);
    log.debug("{} is connected to {}.", identity.self(), peerName);
    pending.all().forEach(request -> sendRequestIfNotYetSent(newChannel, request));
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
      pending.fail(
          request,
          new RejectedExecutionException(
              "the send buffer of the connection to " + peerName + " is full"));
      return;
    }
    var unused = openChannel.writeAndFlush(request.frame().encode(openChannel.alloc()));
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

  /** Opens a replacement connection if the current one was made with an older certificate. */
  void reconnectIfCertificateWasRenewed() {
    long now = System.nanoTime();
    synchronized (lock) {
      if (ready
          && channelTlsGeneration != certificateReloadCount()
          && now - lastAttemptNanos > RENEWAL_RETRY_NANOS) {
        tryStartConnect(now);
      }
    }
  }

  /** Fails overdue requests, and closes the connection if it is unresponsive. */
  private void checkTimeouts() {
    boolean unresponsive = pending.expireOverdueRequests(System.nanoTime(), lastContactNanos);
    pending.all().forEach(request -> timeoutTimer.runBy(request.deadlineNanos()));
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

  /** Handles the handshake result of one connection attempt. */
  private final class HandshakeListener implements ClientHandshake.HandshakeCallback {
    @Override
    public void onAccepted(Channel newChannel) {
      newChannel
          .pipeline()
          .addLast(
              "frames",
              new LengthFieldBasedFrameDecoder(
                  TransportFrame.MAX_BYTES + TransportFrame.LENGTH_BYTES,
                  0,
                  TransportFrame.LENGTH_BYTES,
                  0,
                  4))
          .addLast("answers", new ResponseHandler());
      OutboundConnection.this.switchToNewChannel(newChannel);
    }

    @Override
    public void onFailed(String reason) {
      boolean first;
      synchronized (lock) {
        first =
            loggedFailureReasons.size() < MAX_DISTINCT_WARNINGS && loggedFailureReasons.add(reason);
      }
      if (first) {
        TransportIdentity.MemberEndpoint endpoint = addressBook.addressOf(peerName);
        log.warn(
            "{} cannot connect to {} at {}: {}.",
            identity.self(),
            peerName,
            endpoint == null ? "an unknown address" : endpoint.host() + ":" + endpoint.port(),
            reason);
      }
    }

    @Override
    public void onRejectedByPeer(HandshakeResponse response) {
      if (response.isRejectedAsNonMember() || response.isClusterDissolved()) {
        rejections.recordRejectionByPeer(peerName, response);
      }
      onFailed("the peer refused the connection: " + response.text());
    }

    @Override
    public void onConnectionLost(Channel closedChannel, String reason) {
      OutboundConnection.this.onChannelClosed(closedChannel, reason);
    }
  }

  /** Decodes response frames and completes the matching pending requests. */
  private final class ResponseHandler extends SimpleChannelInboundHandler<ByteBuf> {
    @Override
    protected void channelRead0(ChannelHandlerContext context, ByteBuf in) {
      TransportFrame frame = TransportFrame.decode(in);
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
