package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.tls.MemberName;
import java.security.cert.CertificateException;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles one incoming connection: first the handshake, then requests. The connection is closed if
 * the handshake times out or does not come from a member of this cluster.
 */
final class Incoming extends SimpleChannelInboundHandler<ByteBuf> {
  private static final Logger log = LoggerFactory.getLogger(Incoming.class);

  /**
   * The handshake timeout. It includes the TLS handshake, which is slow the first time in a JVM.
   */
  private static final long GREETING_MILLIS = 3000;

  private final Identity identity;
  private final Directory directory;
  private final Allowed allowed;
  private final Map<String, RequestHandler> handlers;
  private final Reach reach;
  private final NetCounters counters;
  private final Complaints complaints;
  private final Lobby lobby;
  private final Supplier<@Nullable Introductions> introductions;
  private final @Nullable Tls tls;
  private final @Nullable SharedKey key;
  private @Nullable MemberName certified;
  private @Nullable String from;
  private boolean refused;

  Incoming(
      Identity identity,
      Directory directory,
      Allowed allowed,
      Map<String, RequestHandler> handlers,
      Reach reach,
      NetCounters counters,
      Complaints complaints,
      Lobby lobby,
      Supplier<@Nullable Introductions> introductions,
      Proofs proofs) {
    this.identity = identity;
    this.directory = directory;
    this.allowed = allowed;
    this.handlers = handlers;
    this.reach = reach;
    this.counters = counters;
    this.complaints = complaints;
    this.lobby = lobby;
    this.introductions = introductions;
    this.tls = proofs.tls();
    this.key = proofs.key();
  }

  /** Adds the handshake and request handlers to a new channel's pipeline. */
  void install(Channel channel) {
    channel
        .pipeline()
        .addLast("first", new FirstBytes(tls != null, () -> begin(channel), this::mixed))
        .addLast("split", new LengthFieldBasedFrameDecoder(Hello.MAX_BYTES + 2, 0, 2, 0, 2));
    if (key != null) {
      channel.pipeline().addLast("key", new KeyDoor(key, counters, this::refuse));
    }
    channel.pipeline().addLast("requests", this);
  }

  private void begin(Channel channel) {
    lobby.speaks(channel);
    if (tls != null) {
      channel.pipeline().addAfter("first", "tls", tls.server(channel.alloc()));
    }
  }

  @Override
  public void channelActive(ChannelHandlerContext context) {
    var unused =
        context
            .executor()
            .schedule(
                () -> {
                  if (refused) {
                    Channels.close(context);
                  } else if (tls != null && certified == null) {
                    // Report the timeout as the TLS failure, so that the failure caused by closing
                    // the channel is not logged as well.
                    unsafe(context, TlsFailure.late(GREETING_MILLIS));
                  } else if (from == null) {
                    drop(context, "the peer sent no handshake within " + GREETING_MILLIS + " ms");
                  }
                },
                GREETING_MILLIS,
                TimeUnit.MILLISECONDS);
  }

  private void mixed(ChannelHandlerContext context, String why) {
    refused = true;
    counters.mixedTransports.increment();
    complaints.about(context.channel(), why);
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext context, Object event) {
    if (tls != null && event instanceof SslHandshakeCompletionEvent shaken && !refused) {
      if (shaken.isSuccess()) {
        certify(context, tls);
      } else {
        unsafe(context, TlsFailure.text(shaken.cause()));
      }
    }
    context.fireUserEventTriggered(event);
  }

  private void certify(ChannelHandlerContext context, Tls secured) {
    try {
      certified = secured.peer(context.channel());
    } catch (CertificateException e) {
      counters.wrongNames.increment();
      refuse(context, Welcome.refused(String.valueOf(e.getMessage())));
    }
  }

  private void unsafe(ChannelHandlerContext context, String why) {
    refused = true;
    counters.tlsFailures.increment();
    complaints.about(context.channel(), why);
    Channels.close(context);
  }

  @Override
  protected void channelRead0(ChannelHandlerContext context, ByteBuf in) {
    String who = from;
    if (refused) {
      return;
    }
    if (who == null && KeyExchange.isOne(in)) {
      counters.wrongKeys.increment();
      refuse(
          context,
          Welcome.refused(
              "the host that opened the connection has a shared key, but the member that received"
                  + " the connection has none; check "
                  + Proofs.KEY_FILE));
    } else if (who == null) {
      greeted(context, Hello.decode(in));
    } else {
      requested(context, who, Frame.decode(in));
    }
  }

  private void greeted(ChannelHandlerContext context, Hello hello) {
    Introductions open = introductions.get();
    if (open != null && hello.isStrangers()) {
      refused =
          true; // Setting the flag above makes the handshake timer close this join connection
                // without logging
      // a warning.
      context.pipeline().replace("split", "frames", frames());
      var unused = context.writeAndFlush(Welcome.OK.encode(context.alloc()));
      context
          .pipeline()
          .replace(this, "introduction", new StrangersDoor(open, hello.from(), complaints));
      return;
    }
    Welcome refusal = refusal(context.channel(), hello);
    if (refusal != null) {
      counters.strangers.increment();
      refuse(context, refusal);
      return;
    }
    Channel older = lobby.greeted(context.channel(), hello.from());
    if (older != null) {
      counters.tooManyConnections.increment();
      Channels.close(older);
    }
    from = hello.from();
    context.pipeline().replace("split", "frames", frames());
    var unused = context.writeAndFlush(Welcome.OK.encode(context.alloc()));
  }

  private static LengthFieldBasedFrameDecoder frames() {
    return new LengthFieldBasedFrameDecoder(
        Frame.MAX_BYTES + Frame.LENGTH_BYTES, 0, Frame.LENGTH_BYTES, 0, 4);
  }

  private void refuse(ChannelHandlerContext context, Welcome why) {
    refused = true;
    complaints.about(context.channel(), why.text());
    var unused =
        context.writeAndFlush(why.encode(context.alloc())).addListener(ChannelFutureListener.CLOSE);
  }

  private @Nullable Welcome refusal(Channel channel, Hello hello) {
    if (hello.isStrangers()) {
      return Welcome.refused(identity.self() + " does not accept join requests at present");
    }
    if (!hello.cluster().equals(identity.cluster())) {
      String why =
          identity.self()
              + " belongs to cluster "
              + identity.cluster()
              + ", not "
              + hello.cluster();
      return introductions.get() == null ? Welcome.refused(why) : Welcome.ended(why);
    }
    // Unless join requests are enabled, the transport has already checked the address when it
    // accepted the connection.
    Welcome nobodys = introductions.get() == null ? null : allowed.refusal(channel);
    if (nobodys != null) {
      counters.notAllowed.increment();
      return nobodys;
    }
    if (!hello.to().equals(identity.self())) {
      return Welcome.refused(
          "the member at this address is " + identity.self() + ", not " + hello.to());
    }
    if (!directory.knows(hello.from())) {
      return Welcome.stranger(noMember(hello.from()));
    }
    if (hello.from().equals(identity.self())) {
      return Welcome.refused("both hosts have the member name " + identity.self());
    }
    if (tls != null && (certified == null || !certified.member().equals(hello.from()))) {
      counters.wrongNames.increment();
      return Welcome.refused(
          "the connecting host claims to be "
              + hello.from()
              + ", but its certificate is for "
              + certified);
    }
    return null;
  }

  private static String noMember(String who) {
    return who + " is not a member of this cluster";
  }

  private void requested(ChannelHandlerContext context, String who, Frame frame) {
    if (frame.kind() != Frame.REQUEST) {
      throw new IllegalArgumentException("the peer sent a response where a request was expected");
    }
    if (!reach.passes(who, identity.self())) {
      return;
    }
    if (!directory.knows(who)) {
      // The peer was removed while it was connected. It receives the reason when it reconnects.
      drop(context, who + " is no longer a member of this cluster");
      return;
    }
    long delay = reach.delayMillis(who, identity.self());
    if (delay == 0) {
      handle(context, who, frame);
    } else {
      var unused =
          context
              .executor()
              .schedule(() -> handle(context, who, frame), delay, TimeUnit.MILLISECONDS);
    }
  }

  private void handle(ChannelHandlerContext context, String who, Frame frame) {
    RequestHandler handler = handlers.get(frame.subject());
    if (handler == null) {
      reply(context.channel(), who, Frame.noHandler(frame.id()));
      return;
    }
    CompletableFuture<byte[]> answer;
    try {
      answer = handler.on(who, frame.payload());
    } catch (RuntimeException e) {
      complaints.about(
          context.channel(),
          "cannot handle the " + frame.subject() + " request from " + who + ": " + e);
      answer = CompletableFuture.failedFuture(e);
    }
    var unused =
        answer.whenComplete(
            (bytes, error) ->
                reply(
                    context.channel(),
                    who,
                    error == null
                        ? Frame.answer(frame.id(), bytes)
                        : Frame.failed(frame.id(), describe(error))));
  }

  /** Operators of the requesting member read this text, so it omits exception class names. */
  private static String describe(Throwable error) {
    Throwable cause =
        error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
    return Objects.requireNonNullElse(cause.getMessage(), cause.toString());
  }

  private void reply(Channel channel, String to, Frame frame) {
    if (!reach.passes(identity.self(), to) || !channel.isActive()) {
      return;
    }
    if (frame.size() > Frame.MAX_BYTES) {
      reply(
          channel,
          to,
          Frame.failed(frame.id(), "the response is too large (" + frame.size() + " bytes)"));
      return;
    }
    if (!channel.isWritable()) {
      // The requester is not reading responses. Drop this one and let the request time out.
      counters.fullLinks.increment();
      return;
    }
    var unused = channel.writeAndFlush(frame.encode(channel.alloc()));
  }

  private void drop(ChannelHandlerContext context, String why) {
    complaints.about(context.channel(), why);
    (from == null || !directory.knows(from) ? counters.strangers : counters.badFrames).increment();
    Channels.close(context);
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    if (refused) {
      // The failure was already logged. Netty signals a TLS handshake failure both as an event and
      // as an exception.
      return;
    }
    if (tls != null && TlsFailure.is(cause)) {
      unsafe(context, TlsFailure.text(cause));
    } else if (cause instanceof java.io.IOException) {
      log.debug("An I/O error closed the connection from {}.", from, cause);
      Channels.close(context);
    } else {
      drop(context, String.valueOf(cause.getMessage()));
    }
  }
}
