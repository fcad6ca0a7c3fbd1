package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import java.net.InetSocketAddress;

/**
 * Handles the single join request on a connection from a non-member, sends the response, and closes
 * the connection.
 */
final class JoinRequestHandler extends SimpleChannelInboundHandler<ByteBuf> {
  private final JoinService joinService;
  private final RejectedPeerLog rejectedPeerLog;
  private boolean requestReceived;

  JoinRequestHandler(JoinService joinService, RejectedPeerLog rejectedPeerLog) {
    this.joinService = joinService;
    this.rejectedPeerLog = rejectedPeerLog;
  }

  @Override
  protected void channelRead0(ChannelHandlerContext context, ByteBuf in) {
    TransportFrame frame = TransportFrame.decode(in.nioBuffer());
    if (requestReceived
        || frame.frameType() != TransportFrame.REQUEST
        || !frame.subject().equals(JoinService.SUBJECT)
        || !(context.channel().localAddress() instanceof InetSocketAddress localAddress)) {
      throw new IllegalArgumentException(
          "a host that is not a member may send only one join request per connection");
    }
    requestReceived = true;
    byte[] response = joinService.handleJoinRequest(localAddress, frame.payload());
    var unused =
        context
            .writeAndFlush(TransportFrame.response(frame.id(), response).encode(context.alloc()))
            .addListener(ChannelFutureListener.CLOSE);
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    rejectedPeerLog.warnOfFailedConnection(
        context.channel(), "the join request failed: " + cause.getMessage());
    NettyChannels.close(context);
  }
}
