package io.ssyncd.log.atomix.net;

import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends requests to one member. The connection is opened on demand, and closed if nothing arrives
 * on it for a full request timeout. Thread-safe.
 */
final class Outgoing {
  private static final Logger log = LoggerFactory.getLogger(Outgoing.class);

  /** The maximum number of outstanding requests to one member. */
  static final int MAX_PENDING = 1024;

  /** The minimum time between two connection attempts. */
  private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /**
   * The minimum time between attempts to replace a working connection that still uses this member's
   * previous certificate.
   */
  private static final long RENEW_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** How long a replaced connection stays open to receive outstanding responses. */
  private static final long RETIRE_MILLIS = 5000;

  /**
   * The maximum number of distinct handshake failure reasons that are logged until a connection
   * succeeds.
   */
  private static final int MOST_WARNINGS = 8;

  private final Identity identity;
  private final Directory directory;
  private final Refusals refusals;
  private final String to;
  private final Bootstrap bootstrap;
  private final Executor resolver;
  private final Reach reach;
  private final NetCounters counters;
  private final @Nullable Tls tls;
  private final PendingRequests pending;

  private volatile boolean blockedByLoopback;

  private final Object lock = new Object();
  private @Nullable Channel channel;
  private boolean ready;
  private boolean connecting;
  private boolean closed;
  private long attemptedAt = System.nanoTime() - PAUSE_NANOS;
  private String lastFailure = "no connection has been made yet";
  private final Set<String> warned = new HashSet<>();
  private @Nullable Channel retired;
  private long madeWith;
  private long attemptWith;
  private volatile long heardAt;

  Outgoing(
      Identity identity,
      Directory directory,
      Refusals refusals,
      String to,
      Bootstrap bootstrap,
      Executor resolver,
      Reach reach,
      NetCounters counters,
      Proofs proofs) {
    this.identity = identity;
    this.directory = directory;
    this.refusals = refusals;
    this.to = to;
    this.bootstrap = bootstrap.clone();
    this.resolver = resolver;
    this.reach = reach;
    this.counters = counters;
    this.tls = proofs.tls();
    this.pending = new PendingRequests(to, counters);
    this.bootstrap.handler(
        new ChannelInitializer<Channel>() {
          @Override
          protected void initChannel(Channel made) {
            Hello hello = new Hello(identity.cluster(), identity.self(), to);
            new Greeting(hello, proofs, counters, new Attempt()).install(made);
          }
        });
  }

  CompletableFuture<byte[]> ask(String subject, byte[] payload, Duration timeout) {
    Frame frame = Frame.request(pending.nextId(), subject, payload);
    if (frame.size() > Frame.MAX_BYTES) {
      return CompletableFuture.failedFuture(
          new IllegalArgumentException(
              "the message has " + frame.size() + " bytes, but the limit is " + Frame.MAX_BYTES));
    }
    if (pending.size() >= MAX_PENDING) {
      counters.fullLinks.increment();
      return CompletableFuture.failedFuture(
          new RejectedExecutionException(
              "the request queue for "
                  + to
                  + " is full ("
                  + MAX_PENDING
                  + " requests are pending)"));
    }
    PendingRequest one = pending.add(frame, timeout);
    Channel open;
    synchronized (lock) {
      open = ready ? channel : null;
      if (open == null && !connect(one.sentAt())) {
        pending.fail(one, new ConnectException("no connection to " + to + ": " + lastFailure));
      }
    }
    if (open != null) {
      write(open, one);
    }
    return one.answer();
  }

  /**
   * Starts a connection attempt unless one is in progress. Returns false if this object is closed
   * or the last attempt was too recent.
   */
  private boolean connect(long now) {
    if (connecting) {
      return true;
    }
    if (closed || now - attemptedAt < PAUSE_NANOS) {
      return false;
    }
    connecting = true;
    attemptedAt = now;
    attemptWith = generation();
    try {
      resolver.execute(this::resolveAndConnect);
      return true;
    } catch (RejectedExecutionException e) {
      connecting = false;
      return false;
    }
  }

  /** Runs on the resolver thread, because a DNS lookup may block for seconds. */
  private void resolveAndConnect() {
    Identity.Endpoint where = directory.where(to);
    if (where == null) {
      failed(to + " is no longer a member");
      return;
    }
    try {
      InetSocketAddress address =
          new InetSocketAddress(InetAddress.getByName(where.host()), where.port());
      InetSocketAddress from = from();
      boolean confined =
          from != null
              && from.getAddress().isLoopbackAddress()
              && !address.getAddress().isLoopbackAddress()
              && !address.getAddress().isAnyLocalAddress();
      var unused =
          bootstrap
              .connect(address, from)
              .addListener(
                  done -> {
                    blockedByLoopback = confined && !done.isSuccess();
                    if (!done.isSuccess()) {
                      // The peer is unreachable, so its last rejection may be out of date.
                      refusals.forget(to);
                      failed(
                          confined
                              ? "this member uses a loopback address, from which it cannot reach "
                                  + address.getAddress().getHostAddress()
                              : String.valueOf(done.cause().getMessage()));
                    }
                  });
    } catch (UnknownHostException e) {
      failed("the host name " + where.host() + " does not resolve");
    } catch (RuntimeException e) {
      failed(e.toString());
    }
  }

  private long generation() {
    return tls == null ? 0 : tls.generation();
  }

  /**
   * Returns this member's configured address as the source address, because peers allow connections
   * by address. Returns null for a wildcard address.
   */
  private @Nullable InetSocketAddress from() throws UnknownHostException {
    Identity.Endpoint here = Objects.requireNonNull(identity.members().get(identity.self()));
    InetAddress address = InetAddress.getByName(here.host());
    return address.isAnyLocalAddress() ? null : new InetSocketAddress(address, 0);
  }

  /** Closes the connection, so that the next request connects to the member's new address. */
  void moved() {
    Channel open;
    synchronized (lock) {
      open = channel;
    }
    if (open != null) {
      Channels.close(open);
    }
  }

  /**
   * Fails all pending requests after a connection attempt has failed or the connection has closed.
   */
  private void failed(String why) {
    synchronized (lock) {
      connecting = false;
      if (ready && !closed && channel != null && channel.isActive()) {
        // Only the attempt to replace the connection failed. The existing connection still works.
        return;
      }
      ready = false;
      channel = null;
      lastFailure = why;
    }
    pending.failAll(one -> new ConnectException("no connection to " + to + ": " + why));
  }

  private void welcomed(Channel made) {
    boolean drop;
    Channel before = null;
    synchronized (lock) {
      drop = closed;
      connecting = false;
      if (!drop) {
        before = ready ? channel : null;
        retired = before;
        madeWith = attemptWith;
        channel = made;
        ready = true;
        warned.clear();
        heardAt = System.nanoTime();
      }
    }
    if (drop) {
      Channels.close(made);
      return;
    }
    if (before != null) {
      retire(before);
    }
    counters.connects.increment();
    refusals.forget(to);
    log.debug("{} is connected to {}.", identity.self(), to);
    pending.all().forEach(one -> write(made, one));
  }

  /** Closes a replaced connection after a delay, so that outstanding responses can still arrive. */
  private static void retire(Channel before) {
    var unused =
        before
            .eventLoop()
            .schedule(() -> Channels.close(before), RETIRE_MILLIS, TimeUnit.MILLISECONDS);
  }

  private void write(Channel open, PendingRequest one) {
    if (!one.written().compareAndSet(false, true) || !reach.passes(identity.self(), to)) {
      return;
    }
    if (!open.isWritable()) {
      counters.fullLinks.increment();
      pending.fail(
          one,
          new RejectedExecutionException(
              "the send buffer of the connection to " + to + " is full"));
      return;
    }
    var unused = open.writeAndFlush(one.frame().encode(open.alloc()));
  }

  /**
   * Returns whether the last connection attempt failed while this member used a loopback address to
   * reach a remote host.
   */
  boolean isBlockedByLoopback() {
    return blockedByLoopback;
  }

  /** Returns why the member is not connected, or null if it is connected. */
  @Nullable String failure() {
    synchronized (lock) {
      return ready ? null : lastFailure;
    }
  }

  /**
   * Fails overdue requests, closes an unresponsive connection, and reconnects after a certificate
   * renewal. Called every 25 ms.
   */
  void sweep() {
    long now = System.nanoTime();
    boolean silent = pending.sweep(now, heardAt);
    Channel dead = null;
    synchronized (lock) {
      if (silent && ready) {
        dead = channel;
      } else if (ready && madeWith != generation() && now - attemptedAt > RENEW_NANOS) {
        connect(now);
      }
    }
    if (dead != null) {
      log.info("Closing the connection to {} because that member has stopped responding.", to);
      Channels.close(dead);
    }
  }

  /** Closes the connection if the peer's certificate would no longer be accepted. */
  void look(Tls secured) {
    Channel open;
    synchronized (lock) {
      open = ready ? channel : null;
    }
    String objection = open == null ? null : secured.objection(open);
    if (open != null && objection != null) {
      counters.outdatedCertificates.increment();
      log.warn("Closing the connection from {} to {}: {}.", identity.self(), to, objection);
      Channels.close(open);
    }
  }

  void close() {
    Channel open;
    synchronized (lock) {
      closed = true;
      open = channel;
    }
    if (open != null) {
      Channels.close(open);
    }
    failed("closed");
  }

  private void lost(Channel gone, String why) {
    synchronized (lock) {
      if (gone.equals(retired)) {
        retired = null;
        return;
      }
      if (gone.equals(channel)) {
        channel = null;
        ready = false;
      }
    }
    failed(why);
  }

  private void onFrame(Frame frame) {
    if (!reach.passes(to, identity.self())) {
      return;
    }
    heardAt = System.nanoTime();
    PendingRequest one = pending.remove(frame.id());
    if (one == null) {
      return;
    }
    switch (frame.kind()) {
      case Frame.ANSWER -> one.answer().complete(frame.payload());
      case Frame.NO_HANDLER ->
          one.answer()
              .completeExceptionally(
                  new IllegalStateException(
                      to + " does not accept " + one.frame().subject() + " requests at present"));
      default ->
          one.answer()
              .completeExceptionally(
                  new IllegalStateException(
                      "the request failed on "
                          + to
                          + ": "
                          + new String(frame.payload(), StandardCharsets.UTF_8)));
    }
  }

  /** Handles the handshake result of one connection attempt. */
  private final class Attempt implements Greeting.End {
    @Override
    public void welcomed(Channel made) {
      made.pipeline()
          .addLast(
              "frames",
              new LengthFieldBasedFrameDecoder(
                  Frame.MAX_BYTES + Frame.LENGTH_BYTES, 0, Frame.LENGTH_BYTES, 0, 4))
          .addLast("answers", new Answers());
      Outgoing.this.welcomed(made);
    }

    @Override
    public void refused(String why) {
      boolean first;
      synchronized (lock) {
        first = warned.size() < MOST_WARNINGS && warned.add(why);
      }
      if (first) {
        Identity.Endpoint where = directory.where(to);
        log.warn(
            "{} cannot connect to {} at {}: {}.",
            identity.self(),
            to,
            where == null ? "an unknown address" : where.host() + ":" + where.port(),
            why);
      }
    }

    @Override
    public void unwelcome(Welcome answer) {
      if (answer.toStranger() || answer.toGone()) {
        refusals.refused(to, answer);
      }
      refused("the peer refused the connection: " + answer.text());
    }

    @Override
    public void lost(Channel gone, String why) {
      Outgoing.this.lost(gone, why);
    }
  }

  /** Decodes response frames and completes the matching pending requests. */
  private final class Answers extends SimpleChannelInboundHandler<ByteBuf> {
    @Override
    protected void channelRead0(ChannelHandlerContext context, ByteBuf in) {
      Frame frame = Frame.decode(in);
      long delay = reach.delayMillis(to, identity.self());
      if (delay == 0) {
        onFrame(frame);
      } else {
        var unused =
            context.executor().schedule(() -> onFrame(frame), delay, TimeUnit.MILLISECONDS);
      }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
      lost(context.channel(), "the connection was closed");
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
      counters.badFrames.increment();
      log.debug("An error closed the connection to {}.", to, cause);
      Channels.close(context);
    }
  }
}
