package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.util.List;
import java.util.function.BiConsumer;

/**
 * Finds out whether who connects speaks TLS, as we do, or does not, as we don't; leaves the
 * pipeline if so. Otherwise says so in plain text, which a member in plain text reads and one with
 * TLS stumbles over, and closes.
 */
final class FirstBytes extends ByteToMessageDecoder {
  /** A record of the handshake, of any version of TLS (RFC 8446, 5.1). */
  private static final int TLS_HANDSHAKE = 0x1603;

  /** Its type, version and length. */
  private static final int RECORD_HEADER = 5;

  private final boolean tls;
  private final Runnable onGreeting;
  private final BiConsumer<ChannelHandlerContext, String> onRefused;
  private boolean refused;

  /**
   * @param tls whether we speak TLS
   * @param onGreeting told when it speaks as we do
   * @param onRefused told before the connection is closed
   */
  FirstBytes(
      boolean tls, Runnable onGreeting, BiConsumer<ChannelHandlerContext, String> onRefused) {
    this.tls = tls;
    this.onGreeting = onGreeting;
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
      if (!tls || hasRecord(in)) {
        onGreeting.run();
        context.pipeline().remove(this);
      }
      return;
    }
    refused = true;
    in.skipBytes(in.readableBytes());
    String why =
        tls
            ? "the peer uses plain text, but this member uses TLS"
            : "the peer uses TLS, but this member uses plain text";
    onRefused.accept(context, why);
    var unused =
        context
            .writeAndFlush(
                Welcome.refused(
                        tls
                            ? "the remote member uses TLS, but this host uses plain text; configure"
                                + " cluster.tls on all members or on none"
                            : "the remote member uses plain text, but this host uses TLS; configure"
                                + " cluster.tls on all members or on none")
                    .encode(context.alloc()))
            .addListener(ChannelFutureListener.CLOSE);
  }

  /** Nothing is computed for a handshake before its first record is whole. */
  private static boolean hasRecord(ByteBuf in) {
    return in.readableBytes() >= RECORD_HEADER
        && in.readableBytes() - RECORD_HEADER >= in.getUnsignedShort(in.readerIndex() + 3);
  }
}
