package io.ssyncd.node.vip;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import java.io.IOException;
import java.net.InetAddress;
import java.net.SocketException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Whether one of the addresses that traffic comes to is on this host: the kernel knows, if they are
 * named; else keepalived's word is taken. {@link #look} is called by one thread, the rest by any.
 */
public final class VipWatch {
  private static final Logger log = LoggerFactory.getLogger(VipWatch.class);

  private final List<InetAddress> addresses;
  private final Host host;
  private final @Nullable VrrpStates states;
  private volatile Where where;
  private volatile @Nullable Warning warning;

  /** Where the address is; one word, for nobody may see half of a change. */
  private enum Where {
    UNKNOWN,
    HERE,
    ELSEWHERE
  }

  /** Knows this host's addresses. */
  @FunctionalInterface
  public interface Host {
    /** Whether the address is on one of this host's interfaces. */
    boolean has(InetAddress address) throws SocketException;

    /**
     * Returns the number of unread bytes in the VRRP sockets of a process such as keepalived; empty
     * if no such socket is open.
     */
    default OptionalLong unreadVrrpBytes() throws IOException {
      return OptionalLong.of(0);
    }

    /** Returns an interface on the address's subnet if all such interfaces are down. */
    default Optional<String> downInterface(InetAddress address) throws SocketException {
      return Optional.empty();
    }

    /** Asks the kernel. */
    Host KERNEL = new KernelHost();
  }

  /**
   * Has not looked yet.
   *
   * @param states what keepalived says; null if it is not heard
   */
  VipWatch(List<InetAddress> addresses, Host host, @Nullable VrrpStates states) {
    this.addresses = addresses;
    this.host = host;
    this.states = states;
    this.where = addresses.isEmpty() ? Where.UNKNOWN : Where.ELSEWHERE;
  }

  /** Whether there is any way to know. */
  boolean isWatching() {
    return !addresses.isEmpty() || states != null;
  }

  /** Whether it is known where the address is: keepalived may have said nothing yet. */
  public boolean isKnown() {
    return where != Where.UNKNOWN;
  }

  /** Whether traffic comes here, as far as is known; always if there is no way to know. */
  public boolean here() {
    return where != Where.ELSEWHERE;
  }

  /** Whether this host holds one of the addresses. */
  public boolean holds() {
    return where == Where.HERE;
  }

  /**
   * Returns whether keepalived reported MASTER within that time. It may have held the VIP too
   * briefly for a poll to see it, and still have drawn the clients here with its gratuitous ARP.
   */
  public boolean becameMasterWithin(Duration time) {
    return states != null && states.becameMasterWithin(time);
  }

  /** In a word, for the status. */
  public String word() {
    if (!isWatching()) {
      return "unwatched";
    }
    return where.name().toLowerCase(Locale.ROOT);
  }

  @Nullable Warning warning() {
    return warning;
  }

  /**
   * Looks.
   *
   * @return whether the answer changed
   */
  boolean look() {
    Where before = where;
    if (!addresses.isEmpty()) {
      askHost();
    } else if (states != null) {
      hear(states.master());
    }
    if (before != where) {
      log.info("This host {} the VIP.", where == Where.HERE ? "holds" : "does not hold");
    }
    return before != where;
  }

  private void askHost() {
    try {
      boolean now = false;
      for (InetAddress address : addresses) {
        now |= host.has(address);
      }
      where = now ? Where.HERE : Where.ELSEWHERE;
      warning = null;
    } catch (SocketException e) {
      // What was known last stands: to stop ingesting for this would lose sessions.
      if (warning == null) {
        log.warn("Cannot read this host's IP addresses, so the VIP holder is unknown.", e);
      }
      warning =
          WarningCatalogue.VIP_UNKNOWN.with(
              "Cannot read this host's IP addresses, so the VIP holder is unknown: " + e);
    }
  }

  private void hear(@Nullable Boolean master) {
    where = master == null ? Where.UNKNOWN : master ? Where.HERE : Where.ELSEWHERE;
    warning =
        master != null
            ? null
            : WarningCatalogue.VIP_UNKNOWN.with(
                "This member cannot tell whether it holds the VIP, because keepalived has sent no"
                    + " notification since the daemon started. Set promotion.vip.");
  }
}
