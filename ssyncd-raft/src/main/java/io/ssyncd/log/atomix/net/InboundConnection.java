package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.ssyncd.log.atomix.net.TransportIdentity.MemberEndpoint;
import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.log.tls.internal.MemberName;
import java.net.InetAddress;
import java.security.cert.CertificateException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles one incoming connection: first the handshake, then requests. The connection is closed if
 * the handshake times out or does not come from a member of this cluster.
 */
final class InboundConnection extends SimpleChannelInboundHandler<ByteBuf> {
  private static final Logger log = LoggerFactory.getLogger(InboundConnection.class);

  /**
   * The handshake timeout. It includes the TLS handshake, which is slow the first time in a JVM.
   */
  private static final long HANDSHAKE_TIMEOUT_MILLIS = 3000;

  private final Transport transport;
  private final long number;
  private final TransportIdentity identity;
  private final MemberAddressBook addressBook;
  private final NetworkFaultInjector partitionFilter;
  private final TransportCounters counters;
  private final RejectedPeerLog rejectedPeerLog;
  private final @Nullable Tls tls;
  private final Callers.@Nullable Call call;
  private final @Nullable HandshakeResponse deferredRejection;
  private @Nullable MemberName certifiedName;
  private @Nullable String peerName;
  private boolean handshakeAbandoned;
  private boolean awaitsCallerAddress;

  /**
   * @param call receives the name and address of a rejected non-member, or is null
   * @param deferredRejection the response to any handshake, if the peer's address is not allowed
   */
  InboundConnection(
      Transport transport,
      Callers.@Nullable Call call,
      @Nullable HandshakeResponse deferredRejection) {
    this.transport = transport;
    this.number = transport.lastInboundNumber.incrementAndGet();
    this.identity = transport.identity;
    this.addressBook = transport.addressBook;
    this.partitionFilter = transport.partitionFilter;
    this.counters = transport.counters;
    this.rejectedPeerLog = transport.rejectedPeerLog;
    this.tls = transport.tls;
    this.call = call;
    this.deferredRejection = deferredRejection;
  }

  void addHandlersToPipeline(Channel channel) {
    channel
        .pipeline()
        .addLast(
            "first",
            new TlsMismatchDetector(
                tls != null,
                identity.audience(),
                () -> enterHandshakeStage(channel),
                this::onTlsMismatch))
        .addLast(
            "split", new LengthFieldBasedFrameDecoder(HandshakeRequest.MAX_BYTES + 2, 0, 2, 0, 2));
    if (transport.key != null) {
      channel
          .pipeline()
          .addLast(
              "key",
              new SharedKeyAuthHandler(transport.key, counters, this::sendRejectionAndClose));
    }
    channel.pipeline().addLast("requests", this);
  }

  private void enterHandshakeStage(Channel channel) {
    transport.connectionLimiter.moveToHandshakeStage(channel);
    if (tls != null) {
      channel.pipeline().addAfter("first", "tls", tls.newServerHandler(channel.alloc()));
    }
  }

  @Override
  public void channelActive(ChannelHandlerContext context) {
    var unused =
        context
            .executor()
            .schedule(
                () -> {
                  if (handshakeAbandoned) {
                    NettyChannels.close(context);
                  } else if (tls != null && certifiedName == null) {
                    // The TLS handshake timed out. Report the timeout as a TLS failure, which
                    // suppresses a second warning for the TLS error that closing the channel
                    // causes.
                    closeAfterTlsFailure(
                        context, TlsFailure.timeoutMessage(HANDSHAKE_TIMEOUT_MILLIS));
                  } else if (peerName == null) {
                    logAndClose(
                        context,
                        "the peer sent no handshake within " + HANDSHAKE_TIMEOUT_MILLIS + " ms");
                  }
                },
                HANDSHAKE_TIMEOUT_MILLIS,
                TimeUnit.MILLISECONDS);
  }

  private void onTlsMismatch(ChannelHandlerContext context, String reason) {
    handshakeAbandoned = true;
    counters.tlsMismatches.increment();
    rejectedPeerLog.warnOfFailedConnection(context.channel(), reason);
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (tls != null
        && event instanceof SslHandshakeCompletionEvent tlsResult
        && !handshakeAbandoned) {
      if (tlsResult.isSuccess()) {
        readPeerCertificate(context, tls);
      } else {
        closeAfterTlsFailure(context, TlsFailure.describe(tlsResult.cause()));
      }
    }
    context.fireUserEventTriggered(event);
  }

  private void readPeerCertificate(ChannelHandlerContext context, Tls tlsContext) {
    try {
      certifiedName = tlsContext.peerName(context.channel());
    } catch (CertificateException e) {
      counters.wrongNames.increment();
      sendRejectionAndClose(context, HandshakeResponse.rejection(String.valueOf(e.getMessage())));
    }
  }

  private void closeAfterTlsFailure(ChannelHandlerContext context, String reason) {
    handshakeAbandoned = true;
    counters.tlsFailures.increment();
    rejectedPeerLog.warnOfFailedConnection(context.channel(), reason);
    NettyChannels.close(context);
  }

  @Override
  protected void channelRead0(ChannelHandlerContext context, ByteBuf in) {
    String peer = peerName;
    if (awaitsCallerAddress && call != null) {
      readCallerAddress(context, call, in);
      return;
    }
    if (handshakeAbandoned) {
      return;
    }
    if (peer == null && KeyExchange.isKeyExchangeMessage(in)) {
      counters.wrongKeys.increment();
      sendRejectionAndClose(
          context,
          HandshakeResponse.rejection(
              "the host that opened the connection has a shared key, but the member that received"
                  + " the connection has none; check "
                  + KeyExchange.KEY_FILE_SETTING));
    } else if (peer == null) {
      handleHandshake(context, HandshakeRequest.decode(in));
    } else {
      throw new IllegalArgumentException("the peer did not wait for the response to its handshake");
    }
  }

  private void handleHandshake(ChannelHandlerContext context, HandshakeRequest handshake) {
    JoinService activeJoinService = transport.joinService;
    if (activeJoinService != null && handshake.isJoinRequest()) {
      // A host that asks to join is not a member yet, so skip the membership checks and pass the
      // connection to the join request handler. The handshake timer keeps running, and closes the
      // connection when it expires. Setting handshakeAbandoned makes the timer do so without a
      // warning.
      handshakeAbandoned = true;
      context.pipeline().replace("split", "frames", TransportFrame.newFrameDecoder());
      var unused = context.writeAndFlush(HandshakeResponse.OK.encode(context.alloc()));
      context
          .pipeline()
          .replace(
              this, "introduction", new JoinRequestHandler(activeJoinService, rejectedPeerLog));
      return;
    }
    HandshakeResponse refusal = validateHandshake(context.channel(), handshake);
    if (refusal != null) {
      counters.rejectedHandshakes.increment();
      if (call != null && refusal.isRejectedAsNonMember() && isFromCaller(handshake)) {
        rejectAndAskForAddress(context, call, handshake.from(), refusal);
      } else {
        sendRejectionAndClose(context, refusal);
      }
      return;
    }
    Channel older =
        transport.connectionLimiter.registerMemberConnection(context.channel(), handshake.from());
    if (older != null) {
      counters.tooManyConnections.increment();
      NettyChannels.close(older);
    }
    peerName = handshake.from();
    ((FrameChannel) context.channel())
        .readFrames(frame -> onRequestFrame(context, handshake.from(), frame));
    var unused = context.writeAndFlush(HandshakeResponse.OK.encode(context.alloc()));
  }

  private boolean isFromCaller(HandshakeRequest handshake) {
    String from = handshake.from();
    return handshake.cluster().equals(identity.cluster())
        && handshake.to().equals(identity.self())
        && !addressBook.contains(from)
        && from.matches("\\P{Cntrl}+")
        && (tls == null || (certifiedName != null && certifiedName.member().equals(from)));
  }

  /** The caller or the handshake timer closes the connection. */
  private void rejectAndAskForAddress(
      ChannelHandlerContext context,
      Callers.Call recorded,
      String name,
      HandshakeResponse rejection) {
    handshakeAbandoned = true;
    awaitsCallerAddress = true;
    InetAddress source = NettyChannels.remoteAddress(context.channel());
    recorded.name = name;
    // Release 1.3.0 reports no address, but most clusters use one port on all hosts.
    recorded.address =
        source == null
            ? null
            : new MemberEndpoint(source.getHostAddress(), identity.ownEndpoint().port());
    rejectedPeerLog.warnOfRejection(context.channel(), rejection);
    var unused = context.writeAndFlush(rejection.askingForAddress().encode(context.alloc()));
  }

  private void readCallerAddress(ChannelHandlerContext context, Callers.Call recorded, ByteBuf in) {
    awaitsCallerAddress = false;
    try {
      recorded.address = CallerAddress.decode(in);
    } catch (IllegalArgumentException e) {
      rejectedPeerLog.warnOfFailedConnection(context.channel(), String.valueOf(e.getMessage()));
    }
    NettyChannels.close(context);
  }

  private void sendRejectionAndClose(ChannelHandlerContext context, HandshakeResponse rejection) {
    handshakeAbandoned = true;
    rejectedPeerLog.warnOfRejection(context.channel(), rejection);
    var unused =
        context
            .writeAndFlush(rejection.encode(context.alloc()))
            .addListener(ChannelFutureListener.CLOSE);
  }

  private @Nullable HandshakeResponse validateHandshake(
      Channel channel, HandshakeRequest handshake) {
    if (deferredRejection != null) {
      return deferredRejection;
    }
    if (handshake.isJoinRequest()) {
      return HandshakeResponse.rejection(
          identity.self() + " does not accept join requests at present");
    }
    if (!handshake.cluster().equals(identity.cluster())) {
      String reason =
          identity.self()
              + " belongs to cluster "
              + identity.cluster()
              + ", not "
              + handshake.cluster();
      return transport.joinService == null
          ? HandshakeResponse.rejection(reason)
          : HandshakeResponse.clusterDissolvedRejection(reason);
    }
    // If join requests are enabled, any host may connect, so the allowlist was not checked when the
    // connection was accepted. This handshake is not a join request, so check the peer's IP address
    // now.
    HandshakeResponse addressRejection =
        transport.joinService == null ? null : addressBook.rejectionIfAddressNotAllowed(channel);
    if (addressRejection != null) {
      counters.notAllowed.increment();
      return addressRejection;
    }
    if (!handshake.to().equals(identity.self())) {
      return HandshakeResponse.rejection(
          "the member at this address is " + identity.self() + ", not " + handshake.to());
    }
    if (!addressBook.contains(handshake.from())) {
      return HandshakeResponse.notAMemberRejection(notAMemberMessage(handshake.from()));
    }
    if (handshake.from().equals(identity.self())) {
      return HandshakeResponse.rejection("both hosts have the member name " + identity.self());
    }
    if (tls != null
        && (certifiedName == null || !certifiedName.member().equals(handshake.from()))) {
      counters.wrongNames.increment();
      return HandshakeResponse.rejection(
          "the connecting host claims to be "
              + handshake.from()
              + ", but its certificate is for "
              + certifiedName);
    }
    return transport.isOutdated(handshake.from())
        ? HandshakeResponse.rejection(outdatedMessage(handshake.from()))
        : null;
  }

  private String outdatedMessage(String peer) {
    return "%s must be upgraded, because %s rejects releases before 1.3.0"
        .formatted(peer, identity.self());
  }

  private static String notAMemberMessage(String peer) {
    return peer + " is not a member of this cluster";
  }

  private void onRequestFrame(ChannelHandlerContext context, String peer, TransportFrame frame) {
    if (frame.frameType() != TransportFrame.REQUEST) {
      throw new IllegalArgumentException("the peer sent a response where a request was expected");
    }
    if (!partitionFilter.allowsMessage(peer, identity.self())) {
      return;
    }
    if (!addressBook.contains(peer)) {
      // The peer was removed while it was connected. It receives the reason when it reconnects.
      logAndClose(context, peer + " is no longer a member of this cluster");
      return;
    }
    if (transport.isOutdated(peer)) {
      logAndClose(context, outdatedMessage(peer));
      return;
    }
    long delay = partitionFilter.simulatedMessageDelayMillis(peer, identity.self());
    if (delay == 0) {
      dispatchRequest(context, peer, frame);
    } else {
      var unused =
          context
              .executor()
              .schedule(() -> dispatchRequest(context, peer, frame), delay, TimeUnit.MILLISECONDS);
    }
  }

  private void dispatchRequest(ChannelHandlerContext context, String peer, TransportFrame frame) {
    TransportRequestHandler handler = transport.findHandler(frame.subject());
    if (frame.id() == TransportFrame.ONE_WAY) {
      // A late message on a replaced connection would arrive out of order.
      if (handler != null
          && transport.oneWayInboundNumbers.merge(peer, number, Math::max) == number) {
        dispatchOneWay(context, peer, frame, handler);
      }
      return;
    }
    if (handler == null) {
      sendResponse(context.channel(), peer, TransportFrame.noHandlerResponse(frame.id()));
      return;
    }
    CompletableFuture<byte[]> response;
    try {
      response =
          InboundConnectionLimiter.isSuperseded(context.channel())
              ? handler.handleOvertaken(peer, frame.payload())
              : handler.handle(peer, frame.payload());
    } catch (RuntimeException e) {
      rejectedPeerLog.warnOfFailedConnection(
          context.channel(),
          "cannot handle the " + frame.subject() + " request from " + peer + ": " + e);
      response = CompletableFuture.failedFuture(e);
    }
    var unused =
        response.whenComplete(
            (bytes, error) ->
                sendResponse(
                    context.channel(),
                    peer,
                    error == null
                        ? TransportFrame.response(frame.id(), bytes)
                        : TransportFrame.errorResponse(
                            frame.id(), FailureCause.messageOf(FailureCause.unwrap(error)))));
  }

  private void dispatchOneWay(
      ChannelHandlerContext context,
      String peer,
      TransportFrame frame,
      TransportRequestHandler handler) {
    try {
      var unused = handler.handle(peer, frame.payload());
    } catch (RuntimeException e) {
      rejectedPeerLog.warnOfFailedConnection(
          context.channel(),
          "cannot handle the " + frame.subject() + " message from " + peer + ": " + e);
    }
  }

  private void sendResponse(Channel channel, String requesterName, TransportFrame frame) {
    if (!partitionFilter.allowsMessage(identity.self(), requesterName) || !channel.isActive()) {
      return;
    }
    if (frame.size() > TransportFrame.MAX_BYTES) {
      sendResponse(
          channel,
          requesterName,
          TransportFrame.errorResponse(
              frame.id(), "the response is too large (" + frame.size() + " bytes)"));
      return;
    }
    if (!channel.isWritable()) {
      // The requester is not reading responses. Drop this one and let the request time out.
      counters.droppedMessages.increment();
      return;
    }
    ((FrameChannel) channel).send(frame);
  }

  private void logAndClose(ChannelHandlerContext context, String reason) {
    rejectedPeerLog.warnOfFailedConnection(context.channel(), reason);
    (peerName == null || !addressBook.contains(peerName)
            ? counters.rejectedHandshakes
            : counters.badFrames)
        .increment();
    NettyChannels.close(context);
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    if (handshakeAbandoned) {
      // The failure was already logged. Netty signals a TLS handshake failure both as an event and
      // as an exception.
      return;
    }
    if (tls != null && TlsFailure.isTlsFailure(cause)) {
      closeAfterTlsFailure(context, TlsFailure.describe(cause));
    } else if (cause instanceof java.io.IOException) {
      log.debug("An I/O error closed the connection from {}.", peerName, cause);
      NettyChannels.close(context);
    } else {
      logAndClose(context, String.valueOf(cause.getMessage()));
    }
  }
}
