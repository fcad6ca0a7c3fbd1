package io.ssyncd.source.nft;

import io.ssyncd.log.concurrent.Threads;
import java.io.Closeable;
import java.io.IOException;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Hears from the kernel, in a thread of its own, that new flows have come and that rules were
 * loaded: a hint to look, for it loses events when there are too many. Flows are those that
 * conntrack knows of, so none where no rule asks for it.
 */
public final class NetfilterEvents implements Closeable {
  /** {@code NFNLGRP_CONNTRACK_NEW} and {@code NFNLGRP_NFTABLES} in nfnetlink.h. */
  private static final int NEW_FLOWS = 1;

  private static final int RULES = 7;

  private static final int FLOW_COUNT = 1 << 8 | 5;
  private static final int FLOW = 1 << 8;
  private static final int RULES_CHANGED = 10 << 8 | 15;

  /** Some thousand events: a burst that comes while the listener is busy. */
  private static final int WAITING_BYTES = 4 * 1024 * 1024;

  private static final long GATHER_NANOS = 1_000_000;

  /**
   * What is heard; called by one thread. A listener with enough may rest in a call: what comes
   * meanwhile waits, and what is too much for that is lost at no cost.
   */
  public interface Listener {
    /** A new flow has come, and the rules have seen its first packet. */
    void newFlow(Flow flow);

    /** Somebody else than this process has changed rules or maps. */
    void rulesChanged();

    /** Some events were lost, of any kind. */
    void eventsLost();

    /** Nothing is heard (any more), or nothing of flows; called once. */
    void unavailable(String why);
  }

  private final Listener listener;
  private @Nullable Netlink socket;
  private boolean closed;

  /** Begins to hear, of the network namespace that this thread is in. */
  public NetfilterEvents(Listener listener) {
    this.listener = listener;
    Threads.startDaemon("netfilter-events", this::run);
  }

  private void run() {
    // A thread begins in the namespace of the one that started it.
    try (Netlink opened = new Netlink()) {
      if (!begin(opened)) {
        return;
      }
      try {
        join(opened);
        while (isOpen()) {
          // The first is told at once. Then some may gather: to be woken costs more than to read.
          boolean more = hear(opened.awaitEvents());
          LockSupport.parkNanos(GATHER_NANOS);
          while (more && isOpen()) {
            more = hear(opened.pollEvents());
          }
        }
      } finally {
        end();
      }
    } catch (IOException | LinkageError e) {
      listener.unavailable(String.valueOf(e.getMessage()));
    }
  }

  private void join(Netlink socket) throws IOException {
    Requests count = new Requests().begin(FLOW_COUNT, Requests.ACK, 0, 0).end();
    int[] error = {0};
    socket.ask("conntrack", count, count.last(), answer -> error[0] = answer.error());
    socket.join(RULES, WAITING_BYTES);
    socket.join(NEW_FLOWS, WAITING_BYTES);
    if (error[0] != 0) {
      listener.unavailable("conntrack events are unavailable: " + Netlink.text(error[0]));
    }
  }

  /** Whether there was something. */
  private boolean hear(@Nullable Messages messages) {
    if (messages == null) {
      listener.eventsLost();
      return true;
    }
    boolean some = false;
    while (messages.next()) {
      some = true;
      if (messages.type() == FLOW) {
        listener.newFlow(Flow.read(messages.attributes()));
      } else if (messages.type() == RULES_CHANGED && !Netlink.ours(messages.port())) {
        listener.rulesChanged();
      }
    }
    return some;
  }

  private synchronized boolean begin(Netlink opened) {
    socket = opened;
    return !closed;
  }

  private synchronized boolean isOpen() {
    return !closed;
  }

  private synchronized void end() {
    socket = null;
  }

  /** Hears nothing more: what is being told is the last. */
  @Override
  public synchronized void close() {
    closed = true;
    if (socket != null) {
      socket.wake();
    }
  }
}
