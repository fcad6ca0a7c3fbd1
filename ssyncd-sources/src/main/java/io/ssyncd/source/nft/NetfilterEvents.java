package io.ssyncd.source.nft;

import io.ssyncd.log.concurrent.Threads;
import java.io.Closeable;
import java.io.IOException;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Receives the kernel's notifications of new connections and ruleset changes on a dedicated thread.
 * The events cannot replace periodic scans of the maps, because the kernel drops events under load.
 * Connections are reported only if a rule enables conntrack.
 */
public final class NetfilterEvents implements Closeable {
  /**
   * The netlink multicast group for new connections ({@code NFNLGRP_CONNTRACK_NEW} in nfnetlink.h).
   * The next constant, {@link #RULES}, is the group for ruleset changes ({@code NFNLGRP_NFTABLES}).
   */
  private static final int NEW_FLOWS = 1;

  private static final int RULES = 7;

  private static final int FLOW_COUNT = 1 << 8 | 5;
  private static final int FLOW = 1 << 8;
  private static final int RULES_CHANGED = 10 << 8 | 15;

  /**
   * The size of the socket's receive buffer, which holds a burst of several thousand events while
   * the listener is busy.
   */
  private static final int RECEIVE_BUFFER_BYTES = 4 * 1024 * 1024;

  private static final long BATCH_DELAY_NANOS = 1_000_000;

  /**
   * Receives netfilter events on a single thread. A listener may sleep in a callback to limit its
   * CPU use. Events then queue in the socket, and the kernel drops any overflow.
   */
  public interface Listener {
    /** Called for a new connection, after the rules have processed its first packet. */
    void newFlow(Flow flow);

    /** Called when another process has changed rules or maps. */
    void rulesChanged();

    /** Called when the kernel has dropped events of any type. */
    void eventsLost();

    /**
     * Called when ssyncd cannot subscribe to netfilter events. The failure may affect all events,
     * or only conntrack's events for new connections.
     */
    void unavailable(String why);
  }

  private final Listener listener;
  private @Nullable NetlinkSocket socket;
  private boolean closed;

  /** Starts receiving events from the calling thread's network namespace. */
  public NetfilterEvents(Listener listener) {
    this.listener = listener;
    Threads.startDaemon("netfilter-events", this::run);
  }

  private void run() {
    // The socket opens in the network namespace of the constructor's caller, because this thread
    // inherited that namespace.
    try (NetlinkSocket opened = new NetlinkSocket()) {
      if (!tryRegisterSocket(opened)) {
        return;
      }
      try {
        subscribe(opened);
        while (isOpen()) {
          // Deliver the first event immediately. Then sleep briefly and read further events as a
          // batch, because waking this thread for each event costs more CPU than reading the event.
          boolean more = dispatchEventsToListener(opened.awaitEvents());
          LockSupport.parkNanos(BATCH_DELAY_NANOS);
          while (more && isOpen()) {
            more = dispatchEventsToListener(opened.pollEvents());
          }
        }
      } finally {
        unregisterSocket();
      }
    } catch (IOException | LinkageError e) {
      listener.unavailable(String.valueOf(e.getMessage()));
    }
  }

  private void subscribe(NetlinkSocket socket) throws IOException {
    NetlinkRequestBuilder count =
        new NetlinkRequestBuilder()
            .beginMessage(FLOW_COUNT, NetlinkRequestBuilder.ACK, 0, 0)
            .endMessage();
    int[] error = {0};
    socket.sendAndReceive(
        "conntrack", count, count.lastSequenceNumber(), response -> error[0] = response.errno());
    socket.joinMulticastGroup(RULES, RECEIVE_BUFFER_BYTES);
    socket.joinMulticastGroup(NEW_FLOWS, RECEIVE_BUFFER_BYTES);
    if (error[0] != 0) {
      listener.unavailable(
          "conntrack events are unavailable: " + NetlinkSocket.describeErrno(error[0]));
    }
  }

  /**
   * Passes netfilter events to the listener.
   *
   * @param messages the received events, or null if the kernel dropped events
   * @return whether any event was received or dropped
   */
  private boolean dispatchEventsToListener(@Nullable NetlinkMessages messages) {
    if (messages == null) {
      listener.eventsLost();
      return true;
    }
    boolean some = false;
    while (messages.next()) {
      some = true;
      if (messages.type() == FLOW) {
        listener.newFlow(Flow.fromConntrackEvent(messages.attributes()));
      } else if (messages.type() == RULES_CHANGED
          && !NetlinkSocket.isPortIdOwnedByThisProcess(messages.portId())) {
        listener.rulesChanged();
      }
    }
    return some;
  }

  private synchronized boolean tryRegisterSocket(NetlinkSocket opened) {
    socket = opened;
    return !closed;
  }

  private synchronized boolean isOpen() {
    return !closed;
  }

  private synchronized void unregisterSocket() {
    socket = null;
  }

  /**
   * Stops receiving events. Events that are already being delivered may still reach the listener.
   */
  @Override
  public synchronized void close() {
    closed = true;
    if (socket != null) {
      socket.wakeUpReceiver();
    }
  }
}
