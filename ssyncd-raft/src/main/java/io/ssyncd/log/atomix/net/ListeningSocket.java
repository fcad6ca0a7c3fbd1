package io.ssyncd.log.atomix.net;

import com.google.common.net.InetAddresses;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.util.NetUtil;
import io.ssyncd.log.atomix.net.TransportIdentity.MemberEndpoint;
import io.ssyncd.log.net.SourceAddress;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The socket on which this member accepts connections. If its address is a host name, the socket is
 * bound once the name resolves, and moves when the name gets another address. Thread-safe.
 */
final class ListeningSocket {
  private static final Logger log = LoggerFactory.getLogger(ListeningSocket.class);

  private final TransportIdentity identity;
  private final MemberEndpoint endpoint;
  private final MemberAddressBook addressBook;
  private final ServerBootstrap bootstrap;
  private volatile @Nullable Channel channel;
  private volatile @Nullable String problem;

  ListeningSocket(
      TransportIdentity identity, MemberAddressBook addressBook, ServerBootstrap bootstrap) {
    this.identity = identity;
    this.endpoint = identity.listenEndpoint();
    this.addressBook = addressBook;
    this.bootstrap = bootstrap;
  }

  /**
   * Binds the socket, unless its host name does not resolve yet. Blocks during the first lookup.
   *
   * @throws IOException if the address cannot be bound
   */
  void open() throws IOException {
    List<InetAddress> addresses = addressBook.awaitAddresses(endpoint).join();
    if (!addresses.isEmpty()) {
      ChannelFuture bound = bind(addresses).awaitUninterruptibly();
      if (!bound.isSuccess()) {
        throw bound.cause() instanceof IOException known ? known : new IOException(bound.cause());
      }
      switchTo(bound.channel());
    } else if (InetAddresses.isInetAddress(endpoint.host())) {
      throw new UnknownHostException("this is not a valid IP address");
    } else {
      reportProblem("the host name does not resolve");
    }
  }

  /** Rebinds the socket if its host name has a new address. Runs on the network thread. */
  void followHostName() {
    List<InetAddress> addresses = addressBook.knownAddresses(endpoint);
    InetSocketAddress current = localAddress();
    if (current != null && isAmong(current.getAddress(), addresses)) {
      problem = null;
    } else if (!addresses.isEmpty()) {
      ChannelFuture bound = bind(addresses);
      var unused =
          bound.addListener(
              done -> {
                if (done.isSuccess()) {
                  switchTo(bound.channel());
                } else {
                  reportProblem(
                      "binding %s failed: %s"
                          .formatted(addresses.get(0).getHostAddress(), done.cause().getMessage()));
                }
              });
    }
  }

  /** A dual-stack socket that was bound to 0.0.0.0 reports the address {@code ::}. */
  private static boolean isAmong(InetAddress bound, List<InetAddress> addresses) {
    return bound.isAnyLocalAddress()
        ? addresses.stream().anyMatch(InetAddress::isAnyLocalAddress)
        : addresses.contains(bound);
  }

  private ChannelFuture bind(List<InetAddress> addresses) {
    return bootstrap.bind(addresses.get(0), endpoint.port());
  }

  private void switchTo(Channel bound) {
    Channel previous = channel;
    channel = bound;
    problem = null;
    if (previous != null) {
      NettyChannels.close(previous);
    }
    log.info("{} listens on {} for other members.", identity.self(), boundAddress());
  }

  private void reportProblem(String cause) {
    String text =
        "%s cannot listen on %s, because %s. Other members cannot connect to it there. It retries every second; correct the DNS record, or set a listen address."
            .formatted(identity.self(), endpoint.text(), cause);
    if (!text.equals(problem)) {
      problem = text;
      log.warn("{}", text);
    }
  }

  /** Returns why the socket is not bound to the current address of its host name, or null. */
  @Nullable String problem() {
    return problem;
  }

  /**
   * Returns the source address for a connection, or null to let the kernel choose. Peers allow
   * connections by source address, so this is the member's own address where possible.
   *
   * @throws UnknownHostException if that address is the only choice and does not resolve yet
   */
  @Nullable InetSocketAddress sourceAddressFor(InetAddress target) throws IOException {
    InetSocketAddress bound = localAddress();
    List<InetAddress> listening =
        bound == null ? addressBook.knownAddresses(endpoint) : List.of(bound.getAddress());
    if (identity.listen() != null) {
      List<InetAddress> candidates = new ArrayList<>(addressBook.knownAddressesOf(identity.self()));
      candidates.addAll(listening);
      return SourceAddress.choose(candidates, target);
    }
    if (listening.isEmpty()) {
      throw new UnknownHostException(
          "this member's own host name " + endpoint.host() + " does not resolve");
    }
    return listening.get(0).isAnyLocalAddress() ? null : new InetSocketAddress(listening.get(0), 0);
  }

  private @Nullable InetSocketAddress localAddress() {
    Channel bound = channel;
    return bound != null && bound.localAddress() instanceof InetSocketAddress at ? at : null;
  }

  @Nullable String boundAddress() {
    InetSocketAddress at = localAddress();
    return at == null
        ? null
        : NetUtil.toSocketAddressString(NetUtil.toAddressString(at.getAddress()), at.getPort());
  }

  void close(Duration timeout) {
    Channel bound = channel;
    if (bound != null) {
      bound.close().awaitUninterruptibly(timeout.toMillis());
    }
  }
}
