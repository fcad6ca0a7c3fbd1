package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.atomix.net.TransportIdentity.MemberEndpoint;
import java.security.cert.CertificateException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Performs the handshake on an outgoing connection to a member. With TLS, the peer's certificate
 * must name that member before any data is sent.
 */
final class ClientHandshake extends SimpleChannelInboundHandler<ByteBuf> {
  private static final long PLAIN_TIMEOUT_MILLIS = 1000;

  /**
   * The timeout for the handshake on a TLS connection. It is longer than for plain text, because
   * the first TLS handshake in a JVM is slow.
   */
  private static final long TLS_TIMEOUT_MILLIS = 3000;

  /** Receives the result of the handshake. Called on the channel's event loop. */
  interface HandshakeCallback {
    /**
     * Called when the handshake succeeds. The listener must add the handlers for the frames that
     * follow.
     *
     * @param level see {@link HandshakeResponse#level}
     */
    void onAccepted(Channel channel, int level);

    /** Called when this member aborts the handshake, with a reason for the operator. */
    void onFailed(String reason);

    /** Called when the peer rejects the handshake. */
    void onRejectedByPeer(HandshakeResponse response);

    /** Called when the connection closes before the handshake has succeeded. */
    void onConnectionLost(String reason);
  }

  private final HandshakeRequest handshakeRequest;
  private final MemberEndpoint ownAddress;
  private final @Nullable Tls tls;
  private final KeyExchange.@Nullable ClientSide exchange;
  private final TransportCounters counters;
  private final HandshakeCallback end;

  /**
   * The rejection to report when the peer does not allow this host's address. This fixed message is
   * used instead of the message that the peer sent, because the peer has not authenticated itself
   * yet.
   */
  private final HandshakeResponse addressNotAllowed;

  private boolean done;
  private boolean tlsEstablished;
  private String closeReason = "the peer closed the connection before the handshake";

  ClientHandshake(Transport transport, String peerName, HandshakeCallback end) {
    TransportIdentity identity = transport.identity;
    SharedKey key = transport.key;
    this.handshakeRequest = new HandshakeRequest(identity.cluster(), identity.self(), peerName);
    this.ownAddress = identity.ownEndpoint();
    this.tls = transport.tls;
    this.exchange = key == null ? null : new KeyExchange.ClientSide(key, handshakeRequest);
    this.counters = transport.counters;
    this.end = end;
    this.addressNotAllowed =
        HandshakeResponse.notAMemberRejection(
            "the peer does not accept this host's address, which is neither in the peer's member"
                + " list nor in the peer's "
                + identity.audience().choose("cluster.allow setting", "allow(...) ranges"));
  }

  void addHandlersToPipeline(Channel channel) {
    if (tls != null) {
      channel.pipeline().addLast("tls", tls.newClientHandler(channel.alloc()));
    }
    channel
        .pipeline()
        .addLast(
            "split", new LengthFieldBasedFrameDecoder(HandshakeRequest.MAX_BYTES + 2, 0, 2, 0, 2))
        .addLast("greet", this);
  }

  @Override
  public void channelActive(ChannelHandlerContext context) {
    if (tls == null) {
      sendHandshake(context);
    }
    long millis = tls == null ? PLAIN_TIMEOUT_MILLIS : TLS_TIMEOUT_MILLIS;
    var unused =
        context
            .executor()
            .schedule(
                () -> closeIfHandshakeUnfinished(context, millis), millis, TimeUnit.MILLISECONDS);
  }

  private void closeIfHandshakeUnfinished(ChannelHandlerContext context, long millis) {
    if (done) {
      return;
    }
    if (tls != null && !tlsEstablished) {
      counters.tlsFailures.increment();
      closeAfterFailure(context, TlsFailure.timeoutMessage(millis));
      return;
    }
    closeReason = "the peer did not respond to the handshake within " + millis + " ms";
    NettyChannels.close(context);
  }

  private void sendHandshake(ChannelHandlerContext context) {
    var unused =
        context.writeAndFlush(
            exchange == null
                ? handshakeRequest.encode(context.alloc())
                : exchange.encodeHello(context.alloc()));
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (tls != null && event instanceof SslHandshakeCompletionEvent end && !done) {
      if (end.isSuccess()) {
        tlsEstablished = true;
        verifyPeerName(context, tls);
      } else {
        onTlsFailure(context, end.cause());
      }
    }
    context.fireUserEventTriggered(event);
  }

  private void verifyPeerName(ChannelHandlerContext context, Tls tlsContext) {
    try {
      String member = tlsContext.peerName(context.channel()).member();
      if (!member.equals(handshakeRequest.to())) {
        throw new CertificateException(
            "the peer presented the certificate of "
                + member
                + " instead of "
                + handshakeRequest.to());
      }
      sendHandshake(context);
    } catch (CertificateException e) {
      counters.wrongNames.increment();
      closeAfterFailure(context, String.valueOf(e.getMessage()));
    }
  }

  private void onTlsFailure(ChannelHandlerContext context, Throwable cause) {
    counters.tlsFailures.increment();
    if (TlsFailure.isAccessDenied(cause)) {
      closeAfterRejection(context, addressNotAllowed);
    } else {
      closeAfterFailure(context, TlsFailure.describe(cause));
    }
  }

  private void closeAfterRejection(ChannelHandlerContext context, HandshakeResponse response) {
    done = true;
    closeReason = response.text();
    end.onRejectedByPeer(response);
    NettyChannels.close(context);
  }

  private void closeAfterFailure(ChannelHandlerContext context, String reason) {
    done = true;
    closeReason = reason;
    end.onFailed(reason);
    NettyChannels.close(context);
  }

  @Override
  protected void channelRead0(ChannelHandlerContext context, ByteBuf in) {
    if (exchange != null && KeyExchange.isKeyExchangeMessage(in)) {
      ByteBuf next = exchange.handleResponse(in, context.alloc());
      if (next != null) {
        var unused = context.writeAndFlush(next);
      }
      return;
    }
    HandshakeResponse handshakeResponse = HandshakeResponse.decode(in);
    if (handshakeResponse.isAccepted() && exchange != null && !exchange.isPeerAuthenticated()) {
      counters.wrongKeys.increment();
      closeAfterFailure(
          context,
          "the peer did not prove that it has the shared key; check "
              + KeyExchange.KEY_FILE_SETTING);
      return;
    }
    if (!handshakeResponse.isAccepted()) {
      // If a shared key is configured, distrust the rejection code until the peer has proved that
      // it has the key. A forged "cluster no longer exists" code would make ssyncd advise the
      // operator to empty the data directory. Report an unauthenticated rejection only as "address
      // not allowed" or as a generic rejection, such as for a wrong key. A real member sends no
      // other rejection before authentication.
      boolean authenticated = exchange == null || exchange.isPeerAuthenticated();
      HandshakeResponse untrustedResponse =
          handshakeResponse.isRejectedAsNonMember()
              ? addressNotAllowed
              : HandshakeResponse.rejection(handshakeResponse.text());
      if (authenticated && handshakeResponse.asksForAddress()) {
        var unused = context.writeAndFlush(CallerAddress.encode(ownAddress, context.alloc()));
      }
      closeAfterRejection(context, authenticated ? handshakeResponse : untrustedResponse);
      return;
    }
    done = true;
    end.onAccepted(context.channel(), handshakeResponse.level());
    context.pipeline().remove("split");
    context.pipeline().remove(this);
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    end.onConnectionLost(closeReason);
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    if (done) {
      // Ignore the exception, because the handshake has already ended. Netty reports a TLS
      // handshake failure twice: as an event and as an exception.
      return;
    }
    if (tls != null && TlsFailure.isTlsFailure(cause)) {
      // With TLS 1.3, the client learns that its certificate was rejected only after its own
      // handshake has completed.
      onTlsFailure(context, cause);
      return;
    }
    closeReason = String.valueOf(cause.getMessage());
    NettyChannels.close(context);
  }
}
