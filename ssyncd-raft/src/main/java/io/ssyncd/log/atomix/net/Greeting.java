package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.ssyncd.log.SharedKey;
import java.security.cert.CertificateException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Performs the handshake on an outgoing connection to a member. With TLS, the peer's certificate
 * must name that member before any data is sent.
 */
final class Greeting extends SimpleChannelInboundHandler<ByteBuf> {
  /** The timeout for the handshake on a plain-text connection. */
  private static final long PLAIN_MILLIS = 1000;

  /**
   * The timeout for the handshake with TLS. It is longer because the first TLS handshake in a JVM
   * is slow.
   */
  private static final long TLS_MILLIS = 3000;

  /**
   * The locally generated rejection for an address that the peer does not allow. The peer is not
   * authenticated at that point, so its own text is not trusted.
   */
  private static final Welcome NO_MEMBERS_ADDRESS =
      Welcome.stranger(
          "the peer does not accept this host's address, which is neither in the peer's member list"
              + " nor in the peer's cluster.allow setting");

  /** Receives the result of the handshake. Called on the channel's event loop. */
  interface End {
    /**
     * Called when the handshake succeeds. The listener must add the handlers for the frames that
     * follow.
     */
    void welcomed(Channel channel);

    /** Called when this member aborts the handshake, with a reason for the operator. */
    void refused(String why);

    /** Called when the peer rejects the handshake. */
    void unwelcome(Welcome answer);

    /** Called when the connection closes before the handshake has succeeded. */
    void lost(Channel channel, String why);
  }

  private final Hello hello;
  private final @Nullable Tls tls;
  private final KeyExchange.@Nullable Connecting exchange;
  private final NetCounters counters;
  private final End end;
  private boolean done;
  private boolean shaken;
  private String ending = "the peer closed the connection before the handshake";

  Greeting(Hello hello, Proofs proofs, NetCounters counters, End end) {
    SharedKey key = proofs.key();
    this.hello = hello;
    this.tls = proofs.tls();
    this.exchange = key == null ? null : new KeyExchange.Connecting(key, hello);
    this.counters = counters;
    this.end = end;
  }

  /** Adds the handshake handlers to a new channel's pipeline. */
  void install(Channel channel) {
    if (tls != null) {
      channel.pipeline().addLast("tls", tls.client(channel.alloc()));
    }
    channel
        .pipeline()
        .addLast("split", new LengthFieldBasedFrameDecoder(Hello.MAX_BYTES + 2, 0, 2, 0, 2))
        .addLast("greet", this);
  }

  @Override
  public void channelActive(ChannelHandlerContext context) {
    if (tls == null) {
      greet(context);
    }
    long millis = tls == null ? PLAIN_MILLIS : TLS_MILLIS;
    var unused =
        context.executor().schedule(() -> late(context, millis), millis, TimeUnit.MILLISECONDS);
  }

  private void late(ChannelHandlerContext context, long millis) {
    if (done) {
      return;
    }
    if (tls != null && !shaken) {
      counters.tlsFailures.increment();
      refused(context, TlsFailure.late(millis));
      return;
    }
    ending = "the peer did not respond to the handshake within " + millis + " ms";
    Channels.close(context);
  }

  private void greet(ChannelHandlerContext context) {
    var unused =
        context.writeAndFlush(
            exchange == null ? hello.encode(context.alloc()) : exchange.hello(context.alloc()));
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (tls != null && event instanceof SslHandshakeCompletionEvent end && !done) {
      if (end.isSuccess()) {
        shaken = true;
        checkName(context, tls);
      } else {
        failed(context, end.cause());
      }
    }
    context.fireUserEventTriggered(event);
  }

  private void checkName(ChannelHandlerContext context, Tls secured) {
    try {
      String member = secured.peer(context.channel()).member();
      if (!member.equals(hello.to())) {
        throw new CertificateException(
            "the peer presented the certificate of " + member + " instead of " + hello.to());
      }
      greet(context);
    } catch (CertificateException e) {
      counters.wrongNames.increment();
      refused(context, String.valueOf(e.getMessage()));
    }
  }

  private void failed(ChannelHandlerContext context, Throwable cause) {
    counters.tlsFailures.increment();
    if (TlsFailure.isAccessDenied(cause)) {
      unwelcome(context, NO_MEMBERS_ADDRESS);
    } else {
      refused(context, TlsFailure.text(cause));
    }
  }

  private void unwelcome(ChannelHandlerContext context, Welcome answer) {
    done = true;
    ending = answer.text();
    end.unwelcome(answer);
    Channels.close(context);
  }

  private void refused(ChannelHandlerContext context, String why) {
    done = true;
    ending = why;
    end.refused(why);
    Channels.close(context);
  }

  @Override
  protected void channelRead0(ChannelHandlerContext context, ByteBuf in) {
    if (exchange != null && KeyExchange.isOne(in)) {
      ByteBuf next = exchange.answered(in, context.alloc());
      if (next != null) {
        var unused = context.writeAndFlush(next);
      }
      return;
    }
    Welcome welcome = Welcome.decode(in);
    if (welcome.ok() && exchange != null && !exchange.proved()) {
      counters.wrongKeys.increment();
      refused(
          context, "the peer did not prove that it has the shared key; check " + Proofs.KEY_FILE);
      return;
    }
    if (!welcome.ok()) {
      // Only an authenticated peer may report that this cluster no longer exists, because operators
      // are then told to empty the data directory. A real member authenticates before it rejects,
      // unless the keys differ or the address is not allowed.
      boolean believed = exchange == null || exchange.proved();
      Welcome unproved =
          welcome.toStranger() ? NO_MEMBERS_ADDRESS : Welcome.refused(welcome.text());
      unwelcome(context, believed ? welcome : unproved);
      return;
    }
    done = true;
    end.welcomed(context.channel());
    context.pipeline().remove("split");
    context.pipeline().remove(this);
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    end.lost(context.channel(), ending);
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    if (done) {
      // The result was already reported. Netty signals a TLS handshake failure both as an event and
      // as an exception.
      return;
    }
    if (tls != null && TlsFailure.is(cause)) {
      // With TLS 1.3, the client learns that its certificate was rejected only after its own
      // handshake has completed.
      failed(context, cause);
      return;
    }
    ending = String.valueOf(cause.getMessage());
    Channels.close(context);
  }
}
