package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.ssyncd.log.SharedKey;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Rejects incoming connections that cannot prove possession of the shared key, see {@link
 * KeyExchange}. After a successful proof, it passes a plain handshake to the next handler and
 * removes itself from the pipeline.
 */
final class KeyDoor extends SimpleChannelInboundHandler<ByteBuf> {
  private final SharedKey key;
  private final NetCounters counters;
  private final BiConsumer<ChannelHandlerContext, Welcome> refuse;
  private KeyExchange.@Nullable Accepting exchange;

  /**
   * @param refuse sends a rejection and closes the connection
   */
  KeyDoor(SharedKey key, NetCounters counters, BiConsumer<ChannelHandlerContext, Welcome> refuse) {
    this.key = key;
    this.counters = counters;
    this.refuse = refuse;
  }

  @Override
  protected void channelRead0(ChannelHandlerContext context, ByteBuf in) {
    KeyExchange.Accepting begun = exchange;
    if (begun == null) {
      if (!KeyExchange.isOne(in)) {
        refused(
            context,
            "the member that received the connection has a shared key, but the host that opened the"
                + " connection has none; check "
                + Proofs.KEY_FILE);
        return;
      }
      KeyExchange.Accepting greeted = new KeyExchange.Accepting(key, in);
      exchange = greeted;
      var unused = context.writeAndFlush(greeted.nonce(context.alloc()));
    } else if (begun.proves(in)) {
      var unused = context.write(begun.proof(context.alloc()));
      context.pipeline().remove(this);
      ByteBuf plain = begun.hello().encode(context.alloc());
      context.fireChannelRead(plain.skipBytes(2));
    } else {
      refused(
          context,
          "the two hosts have different shared keys; check "
              + Proofs.KEY_FILE
              + "; the files must be identical, including spaces and byte-order marks");
    }
  }

  private void refused(ChannelHandlerContext context, String why) {
    counters.wrongKeys.increment();
    refuse.accept(context, Welcome.refused(why));
  }
}
