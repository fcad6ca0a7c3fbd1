package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.ssyncd.log.Audience;
import java.util.List;
import java.util.function.BiConsumer;

/**
 * Checks from the first bytes of an incoming connection that both sides use TLS or both use plain
 * text. On a match, this handler removes itself from the pipeline. On a mismatch, it sends a
 * plain-text rejection and closes the connection; a TLS peer sees that as a protocol error.
 */
final class TlsMismatchDetector extends ByteToMessageDecoder {
  /** The first two bytes of a handshake record in any TLS version (RFC 8446, section 5.1). */
  private static final int TLS_HANDSHAKE = 0x1603;

  /** The size of a TLS record header, which holds the type, version and length. */
  private static final int RECORD_HEADER_BYTES = 5;

  private final boolean tls;
  private final String advice;
  private final Runnable onMatch;
  private final BiConsumer<ChannelHandlerContext, String> onRefused;
  private boolean refused;

  /**
   * @param tls whether this member uses TLS
   * @param onMatch called when the peer's protocol matches
   * @param onRefused called with the reason before a mismatched connection is closed
   */
  TlsMismatchDetector(
      boolean tls,
      Audience audience,
      Runnable onMatch,
      BiConsumer<ChannelHandlerContext, String> onRefused) {
    this.tls = tls;
    this.advice =
        audience.choose("configure cluster.tls", "call tls(...)") + " on all members or on none";
    this.onMatch = onMatch;
    this.onRefused = onRefused;
  }

  @Override
  protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
    if (refused) {
      in.skipBytes(in.readableBytes());
      return;
    }
    if (in.readableBytes() < 2) {
      return;
    }
    if ((in.getUnsignedShort(in.readerIndex()) == TLS_HANDSHAKE) == tls) {
      if (!tls || hasCompleteTlsRecord(in)) {
        onMatch.run();
        context.pipeline().remove(this);
      }
      return;
    }
    refused = true;
    in.skipBytes(in.readableBytes());
    String reason =
        tls
            ? "the peer uses plain text, but this member uses TLS"
            : "the peer uses TLS, but this member uses plain text";
    onRefused.accept(context, reason);
    var unused =
        context
            .writeAndFlush(
                HandshakeResponse.rejection(
                        tls
                            ? "the remote member uses TLS, but this host uses plain text; " + advice
                            : "the remote member uses plain text, but this host uses TLS; "
                                + advice)
                    .encode(context.alloc()))
            .addListener(ChannelFutureListener.CLOSE);
  }

  /**
   * Returns whether the first TLS record has arrived completely. No CPU time is spent on the
   * handshake until then.
   */
  private static boolean hasCompleteTlsRecord(ByteBuf in) {
    return in.readableBytes() >= RECORD_HEADER_BYTES
        && in.readableBytes() - RECORD_HEADER_BYTES >= in.getUnsignedShort(in.readerIndex() + 3);
  }
}
