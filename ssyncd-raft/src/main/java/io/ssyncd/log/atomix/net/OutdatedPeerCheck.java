package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;

/**
 * Tells release 1.3.0 from earlier ones, on a connection whose handshake reported no protocol
 * level. It runs before any other request is sent.
 *
 * <p>Every release serves {@link #STATE} while its log runs. Release 1.3.0 serves {@link #PROGRESS}
 * for all of that time, and earlier ones never do. The check sends the latter between two of the
 * former, so a peer that is starting or stopping is not mistaken for an outdated one. None of the
 * three requests changes the peer's state.
 */
final class OutdatedPeerCheck extends SimpleChannelInboundHandler<ByteBuf> {
  private static final String STATE = "ssyncd-meet";
  private static final String PROGRESS = "ssyncd-progress";

  /** Ordinary requests have positive IDs, so late responses to the check match none of them. */
  private static final long STATE_ID = -1;

  private static final long PROGRESS_ID = -2;
  private static final long TIMEOUT_MILLIS = 3000;

  /** Called on the channel's event loop, after the check has closed the connection. */
  interface FailureListener {
    void onOutdated();

    void onUndecided(String reason);
  }

  private final UnaryOperator<String> toWire;
  private final Runnable onSupported;
  private final FailureListener listener;
  private int missingResponses = 3;
  private boolean done;

  /**
   * @param toWire see {@link SubjectRouter#toWire}
   * @param onSupported must add the handler for the frames that follow
   */
  OutdatedPeerCheck(UnaryOperator<String> toWire, Runnable onSupported, FailureListener listener) {
    this.toWire = toWire;
    this.onSupported = onSupported;
    this.listener = listener;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext context) {
    FrameChannel channel = (FrameChannel) context.channel();
    channel.send(TransportFrame.request(STATE_ID, STATE, new byte[0]));
    channel.send(
        TransportFrame.request(PROGRESS_ID, toWire.apply(PROGRESS), new byte[2 * Long.BYTES]));
    channel.send(TransportFrame.request(STATE_ID, STATE, new byte[0]));
    var unused =
        context
            .executor()
            .schedule(
                () -> giveUp(context, "the peer did not respond within " + TIMEOUT_MILLIS + " ms"),
                TIMEOUT_MILLIS,
                TimeUnit.MILLISECONDS);
  }

  @Override
  protected void channelRead0(ChannelHandlerContext context, ByteBuf in) {
    TransportFrame response = TransportFrame.decode(in.nioBuffer());
    boolean served = response.frameType() != TransportFrame.NO_HANDLER;
    if (done) {
      return;
    }
    if (response.id() == PROGRESS_ID && served) {
      done = true;
      onSupported.run();
      context.pipeline().remove(this);
    } else if (response.id() == STATE_ID && !served) {
      giveUp(context, "the peer is starting or stopping");
    } else if (--missingResponses == 0) {
      done = true;
      NettyChannels.close(context);
      listener.onOutdated();
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    giveUp(context, "the connection was closed");
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    giveUp(context, String.valueOf(cause.getMessage()));
  }

  private void giveUp(ChannelHandlerContext context, String reason) {
    if (!done) {
      done = true;
      NettyChannels.close(context);
      listener.onUndecided(reason);
    }
  }
}
