package io.ssyncd.log.atomix.net;

import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.nio.NioEventLoopGroup;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.NetUtil;
import io.ssyncd.log.AddressRange;
import io.ssyncd.log.LogWarning;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.tls.CredentialsException;
import io.ssyncd.log.tls.MemberName;
import io.ssyncd.log.tls.TlsFiles;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends requests to other members and serves their requests. It listens only on this member's
 * configured address. Thread-safe; responses complete on network threads.
 */
public final class Transport {
  private static final Logger log = LoggerFactory.getLogger(Transport.class);

  /** The number of unsent bytes at which a connection stops accepting further messages. */
  private static final int FULL_BYTES = 4 * 1024 * 1024;

  private static final int THREADS = 2;
  private static final long SWEEP_MILLIS = 25;
  private static final long LOOK_MILLIS = 2000;

  private final Identity identity;
  private final Reach reach;
  private final NetCounters counters;
  private final Complaints complaints;
  private final @Nullable Tls tls;
  private final Proofs proofs;
  private final Map<String, RequestHandler> handlers = new ConcurrentHashMap<>();
  private final Map<String, Outgoing> outgoing = new ConcurrentHashMap<>();
  private final Lobby lobby;
  private final Directory directory;
  private final Allowed allowed;
  private final Refusals refusals = new Refusals();
  private final Bootstrap bootstrap;
  private final AtomicBoolean looking = new AtomicBoolean();
  private final EventLoopGroup loops;
  private final ExecutorService resolver;
  private volatile @Nullable Channel server;
  private volatile @Nullable Introductions introductions;

  /** Creates a plain-text transport that accepts connections only from the members' addresses. */
  public Transport(Identity identity, Reach reach) {
    this(identity, List.of(), reach);
  }

  /**
   * Creates a plain-text transport without authentication.
   *
   * @param identity the local member and the initial member addresses
   * @param allow address ranges that may connect in addition to the members' addresses
   * @param reach {@link Reach#ALL} except in tests
   */
  public Transport(Identity identity, List<AddressRange> allow, Reach reach) {
    this(identity, allow, reach, new NetCounters(), Proofs.NONE);
  }

  /**
   * Creates a plain-text transport that authenticates members with a shared key.
   *
   * @param identity the local member and the initial member addresses
   * @param allow address ranges that may connect in addition to the members' addresses
   * @param key the shared key
   * @param reach {@link Reach#ALL} except in tests
   */
  public static Transport keyed(
      Identity identity, List<AddressRange> allow, SharedKey key, Reach reach) {
    return new Transport(identity, allow, reach, new NetCounters(), new Proofs(null, key));
  }

  @SuppressWarnings(
      "deprecation") // NioEventLoopGroup is deprecated in Netty 4.2, but its replacement is missing
                     // in Netty 4.1,
  // which many embedding programs use.
  private Transport(
      Identity identity,
      List<AddressRange> allow,
      Reach reach,
      NetCounters counters,
      Proofs proofs) {
    this.identity = identity;
    this.reach = reach;
    this.counters = counters;
    this.proofs = proofs;
    this.tls = proofs.tls();
    this.complaints = new Complaints(identity.self());
    this.lobby = new Lobby(counters, complaints);
    this.loops =
        new NioEventLoopGroup(
            THREADS, Threads.numberedDaemonFactory("ssyncd-net-" + identity.self()));
    this.resolver =
        Executors.newSingleThreadExecutor(
            Threads.numberedDaemonFactory("ssyncd-dns-" + identity.self()));
    this.directory = new Directory(identity.members());
    this.allowed = new Allowed(identity.self(), allow, directory, resolver);
    this.bootstrap =
        new Bootstrap()
            .group(loops)
            .channel(NioSocketChannel.class)
            .option(ChannelOption.TCP_NODELAY, true)
            .option(ChannelOption.SO_KEEPALIVE, true)
            .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, 1000)
            .option(
                ChannelOption.WRITE_BUFFER_WATER_MARK,
                new WriteBufferWaterMark(FULL_BYTES / 2, FULL_BYTES));
    members(identity.members());
  }

  /**
   * Replaces the member list. Requests from and to non-members are rejected afterwards. The list
   * need not contain the local member.
   */
  public synchronized void members(Map<String, Identity.Endpoint> now) {
    Map<String, Identity.Endpoint> before = directory.members();
    directory.replace(now);
    allowed.lookUp();
    for (String member : now.keySet()) {
      Outgoing known = outgoing.get(member);
      if (member.equals(identity.self())) {
        continue;
      }
      if (known == null) {
        outgoing.put(
            member,
            new Outgoing(
                identity, directory, refusals, member, bootstrap, resolver, reach, counters,
                proofs));
      } else if (!now.get(member).equals(before.get(member))) {
        known.moved();
      }
    }
    for (String member : List.copyOf(outgoing.keySet())) {
      if (!now.containsKey(member)) {
        Outgoing gone = outgoing.remove(member);
        refusals.forget(member);
        if (gone != null) {
          gone.close();
        }
      }
    }
  }

  /**
   * Returns whether a peer's latest handshake response reported that this member's cluster no
   * longer exists.
   */
  public boolean gone() {
    return refusals.gone();
  }

  /**
   * Returns the message of a peer that last rejected this host as a non-member, or null if no peer
   * did.
   */
  public @Nullable String outside() {
    return refusals.any();
  }

  /** Returns why there is no connection to the member, or null if it is connected or unknown. */
  public @Nullable String failure(String member) {
    Outgoing its = outgoing.get(member);
    return its == null ? null : its.failure();
  }

  /**
   * Creates a transport that uses mutual TLS.
   *
   * @param identity the local member and the initial member addresses
   * @param allow address ranges that may connect in addition to the members' addresses
   * @param files this member's certificate and key, and the trusted CAs
   * @param reach {@link Reach#ALL} except in tests
   * @throws CredentialsException if a file is unusable
   */
  public static Transport secured(
      Identity identity, List<AddressRange> allow, TlsFiles files, Reach reach)
      throws CredentialsException {
    NetCounters counters = new NetCounters();
    MemberName self = new MemberName(identity.cluster(), identity.self());
    Tls tls = new Tls(files, self, counters);
    return new Transport(identity, allow, reach, counters, new Proofs(tls, null));
  }

  /**
   * Starts listening on this member's address.
   *
   * @throws IOException if the address cannot be bound; the transport is then stopped
   */
  public void start() throws IOException {
    Identity.Endpoint here = Objects.requireNonNull(identity.members().get(identity.self()));
    try {
      InetSocketAddress address =
          new InetSocketAddress(InetAddress.getByName(here.host()), here.port());
      server =
          new ServerBootstrap()
              .group(loops)
              .channel(NioServerSocketChannel.class)
              .option(ChannelOption.SO_REUSEADDR, true)
              .option(ChannelOption.SO_BACKLOG, 128)
              .childOption(ChannelOption.TCP_NODELAY, true)
              .childOption(ChannelOption.SO_KEEPALIVE, true)
              .childOption(
                  ChannelOption.WRITE_BUFFER_WATER_MARK,
                  new WriteBufferWaterMark(FULL_BYTES / 2, FULL_BYTES))
              .childHandler(
                  new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel channel) {
                      accept(channel);
                    }
                  })
              .bind(address)
              .syncUninterruptibly()
              .channel();
    } catch (Exception e) {
      stop(Duration.ofSeconds(1));
      // Netty rethrows checked exceptions without declaring them.
      if (e instanceof IOException known) {
        throw known;
      }
      throw new IOException(e);
    }
    var unused =
        loops.scheduleWithFixedDelay(
            () -> outgoing.values().forEach(Outgoing::sweep),
            SWEEP_MILLIS,
            SWEEP_MILLIS,
            TimeUnit.MILLISECONDS);
    if (tls != null) {
      scheduleLooks(tls);
    }
  }

  private void accept(Channel channel) {
    // In pair mode any host may send a join request, so the address check is deferred until the
    // handshake.
    Welcome nobodys = introductions == null ? allowed.refusal(channel) : null;
    if (nobodys != null) {
      counters.notAllowed.increment();
      counters.strangers.increment();
      complaints.about(channel, nobodys.text());
      var unused =
          channel
              .writeAndFlush(
                  tls == null ? nobodys.encode(channel.alloc()) : TlsFailure.accessDenied())
              .addListener(ChannelFutureListener.CLOSE);
      return;
    }
    lobby.enter(channel);
    var unused = channel.closeFuture().addListener(closed -> lobby.left(channel));
    new Incoming(
            identity,
            directory,
            allowed,
            handlers,
            reach,
            counters,
            complaints,
            lobby,
            () -> introductions,
            proofs)
        .install(channel);
  }

  /**
   * Reloads changed certificates, and closes connections whose peer certificate is no longer valid.
   * Runs on the resolver thread, which may block on file I/O.
   */
  private void look(Tls secured) {
    try {
      secured.look();
      for (Channel each : lobby.all()) {
        String objection = secured.objection(each);
        if (objection != null) {
          counters.outdatedCertificates.increment();
          complaints.about(each, "the peer's certificate is no longer accepted: " + objection);
          Channels.close(each);
        }
      }
      outgoing.values().forEach(each -> each.look(secured));
    } catch (RuntimeException e) {
      // Log the failure, and let the next scheduled check try again.
      log.error("The periodic check of the TLS certificates failed.", e);
    } finally {
      looking.set(false);
    }
  }

  private void scheduleLooks(Tls secured) {
    var unused =
        loops.scheduleWithFixedDelay(
            () -> {
              if (!looking.compareAndSet(false, true)) {
                // The previous check is still pending, probably behind a slow DNS lookup, so do not
                // queue another.
                return;
              }
              try {
                resolver.execute(() -> look(secured));
              } catch (RejectedExecutionException e) {
                log.debug("Certificate checks have ended because the transport is stopping.");
              }
            },
            LOOK_MILLIS,
            LOOK_MILLIS,
            TimeUnit.MILLISECONDS);
  }

  /** Registers the handler for incoming requests with this subject. */
  public void handle(String subject, RequestHandler handler) {
    handlers.put(subject, handler);
  }

  /** Starts accepting join requests from non-members, which are rejected until this is called. */
  public void introduce(Introductions to) {
    introductions = to;
  }

  /** Removes the handler for incoming requests with this subject. */
  public void unhandle(String subject) {
    handlers.remove(subject);
  }

  /**
   * Sends a request to a member.
   *
   * @param timeout the time after which the future fails with {@link
   *     java.util.concurrent.TimeoutException}
   * @return the response; fails with {@link java.net.ConnectException} if no connection can be
   *     established
   */
  public CompletableFuture<byte[]> ask(
      String member, String subject, byte[] payload, Duration timeout) {
    Outgoing to = outgoing.get(member);
    if (to == null) {
      return CompletableFuture.failedFuture(
          new IllegalArgumentException(
              member + " is not one of the other members of this cluster"));
    }
    return to.ask(subject, payload, timeout);
  }

  /** Returns the transport's event counters. */
  public NetCounters counters() {
    return counters;
  }

  /** Returns the current TLS and network problems that need an operator's attention. */
  public List<LogWarning> warnings() {
    List<LogWarning> all = new ArrayList<>(tls == null ? List.of() : tls.warnings());
    if (outgoing.values().stream().anyMatch(Outgoing::isBlockedByLoopback)) {
      all.add(
          new LogWarning(
              "bound-to-loopback",
              "This member listens on the loopback address %s, so it cannot exchange messages with members on other hosts."
                  .formatted(boundAddress())));
    }
    return all;
  }

  /** Returns the bound address and port, or null before {@link #start}. */
  public @Nullable String boundAddress() {
    Channel listening = server;
    return listening != null && listening.localAddress() instanceof InetSocketAddress at
        ? NetUtil.toSocketAddressString(NetUtil.toAddressString(at.getAddress()), at.getPort())
        : null;
  }

  /**
   * Closes the listening port and all connections, and waits up to the timeout for the network
   * threads to stop.
   */
  public void stop(Duration timeout) {
    handlers.clear();
    Channel listening = server;
    if (listening != null) {
      listening.close().awaitUninterruptibly(timeout.toMillis());
    }
    outgoing.values().forEach(Outgoing::close);
    lobby.all().forEach(Channels::close);
    resolver.shutdownNow();
    loops
        .shutdownGracefully(0, timeout.toMillis(), TimeUnit.MILLISECONDS)
        .awaitUninterruptibly(timeout.toMillis());
    if (tls != null) {
      tls.close();
    }
  }
}
