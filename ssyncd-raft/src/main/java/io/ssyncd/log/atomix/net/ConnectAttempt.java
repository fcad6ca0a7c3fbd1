package io.ssyncd.log.atomix.net;

import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.ssyncd.log.atomix.net.TransportIdentity.MemberEndpoint;
import io.ssyncd.log.format.ProtocolLevel;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Tries the routes to the peer in order, until a handshake succeeds. The attempt fails only after
 * the last route, because an outdated address may now belong to another host. Runs on the network
 * thread, except for {@link #start}.
 */
final class ConnectAttempt
    implements ClientHandshake.HandshakeCallback, OutdatedPeerCheck.FailureListener {
  /** An attempt ends with {@link #onConnected}, {@link #onOutdated} or {@link #onNoRouteLeft}. */
  interface Listener {
    /** Must add the handler for the frames that follow. */
    void onConnected(Channel newChannel, MemberEndpoint route);

    void onOutdated();

    /**
     * @param reachedAnyHost whether any route accepted a TCP connection
     * @param nonMemberRejection the last response that rejected this host as a non-member, if any
     */
    void onNoRouteLeft(
        String reason, boolean reachedAnyHost, @Nullable HandshakeResponse nonMemberRejection);

    /**
     * Called when a TCP connect has succeeded or failed.
     *
     * @param failedFromLoopback whether it failed from a loopback address to another host
     */
    void onTcpConnectEnded(boolean failedFromLoopback);

    void onHandshakeFailed(MemberEndpoint route, String reason);
  }

  private final Transport transport;
  private final String peerName;
  private final Listener listener;
  private final List<MemberEndpoint> routes;

  /** One reason for each failed route, so its size is the index of the current route. */
  private final List<String> failures = new ArrayList<>();

  private final CompletableFuture<Boolean> ended = new CompletableFuture<>();

  private boolean undecided;
  private boolean reachedAnyHost;
  private @Nullable HandshakeResponse nonMemberRejection;

  ConnectAttempt(
      Transport transport, String peerName, List<MemberEndpoint> routes, Listener listener) {
    this.transport = transport;
    this.peerName = peerName;
    this.routes = routes;
    this.listener = listener;
  }

  /**
   * Returns a future that completes after the listener's last call. Its value is true if the peer
   * was reached, but its release is still unknown.
   *
   * @throws RejectedExecutionException if the network thread has stopped
   */
  CompletableFuture<Boolean> start() {
    transport.bootstrap.config().group().execute(this::tryNextRoute);
    return ended;
  }

  private MemberEndpoint route() {
    return routes.get(Math.min(failures.size(), routes.size() - 1));
  }

  private void tryNextRoute() {
    if (failures.size() < routes.size()) {
      var unused =
          transport
              .addressBook
              .awaitAddresses(route())
              .thenAcceptAsync(this::connect, transport.bootstrap.config().group());
      return;
    }
    listener.onNoRouteLeft(
        routes.isEmpty() ? peerName + " is no longer a member" : String.join("; ", failures),
        reachedAnyHost,
        nonMemberRejection);
    ended.complete(undecided);
  }

  private void failRoute(String reason) {
    failures.add(routes.size() == 1 ? reason : "at " + route().text() + ": " + reason);
    tryNextRoute();
  }

  private void connect(List<InetAddress> addresses) {
    if (addresses.isEmpty()) {
      failRoute("the host name " + route().host() + " does not resolve");
      return;
    }
    InetAddress target = addresses.get(0);
    try {
      InetSocketAddress from = transport.server.sourceAddressFor(target);
      boolean loopbackToRemote =
          from != null
              && from.getAddress().isLoopbackAddress()
              && !target.isLoopbackAddress()
              && !target.isAnyLocalAddress();
      var unused =
          transport
              .bootstrap
              .clone()
              .handler(newHandshakeInitializer())
              .connect(new InetSocketAddress(target, route().port()), from)
              .addListener(
                  done -> {
                    listener.onTcpConnectEnded(loopbackToRemote && !done.isSuccess());
                    if (done.isSuccess()) {
                      reachedAnyHost = true;
                    } else {
                      failRoute(
                          loopbackToRemote
                              ? "this member uses a loopback address, from which it cannot reach "
                                  + target.getHostAddress()
                              : String.valueOf(done.cause().getMessage()));
                    }
                  });
    } catch (IOException | RuntimeException e) {
      failRoute(Objects.requireNonNullElse(e.getMessage(), e.toString()));
    }
  }

  private ChannelInitializer<Channel> newHandshakeInitializer() {
    return new ChannelInitializer<>() {
      @Override
      protected void initChannel(Channel newChannel) {
        new ClientHandshake(transport, peerName, ConnectAttempt.this)
            .addHandlersToPipeline(newChannel);
      }
    };
  }

  @Override
  public void onAccepted(Channel newChannel, int level) {
    newChannel.pipeline().addLast("frames", TransportFrame.newFrameDecoder());
    if (level >= ProtocolLevel.OLDEST_PEER) {
      use(newChannel);
    } else {
      newChannel
          .pipeline()
          .addLast("level", new OutdatedPeerCheck(transport::toWire, () -> use(newChannel), this));
    }
  }

  private void use(Channel newChannel) {
    listener.onConnected(newChannel, route());
    ended.complete(false);
  }

  @Override
  public void onOutdated() {
    listener.onOutdated();
    ended.complete(false);
  }

  @Override
  public void onUndecided(String reason) {
    undecided = true;
    failRoute(reason);
  }

  @Override
  public void onFailed(String reason) {
    listener.onHandshakeFailed(route(), reason);
  }

  @Override
  public void onRejectedByPeer(HandshakeResponse response) {
    if (response.isRejectedAsNonMember() || response.isClusterDissolved()) {
      nonMemberRejection = response;
    }
    onFailed("the peer refused the connection: " + response.text());
  }

  @Override
  public void onConnectionLost(String reason) {
    failRoute(reason);
  }
}
