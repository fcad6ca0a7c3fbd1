package io.ssyncd.node.vip;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.warning.WarningCatalogue;
import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Monitors whether this host holds the VIP, by polling periodically and immediately after each
 * keepalived notification. Polling runs on the watch thread.
 */
public final class Traffic implements AutoCloseable {
  /**
   * The delay of a second poll after a notification, because keepalived may notify just before it
   * moves the VIP.
   */
  private static final Duration ONCE_MORE = Duration.ofMillis(50);

  private final VipWatch vip;
  private final NodeLoop watch;
  private final Runnable changed;
  private final @Nullable VrrpStates states;
  private final @Nullable NotifyFifo fifo;
  private final @Nullable HostObstacles obstacles;
  private final Refusal refusal;
  private volatile @Nullable String refused;

  /**
   * @param watch the thread that polls for the VIP
   * @param changed called on that thread when the VIP has arrived or left
   */
  public Traffic(NodeConfig config, VipWatch.Host host, NodeLoop watch, Runnable changed) {
    NodeConfig.Following following = config.promotion().following();
    boolean hears = following.notifyFifo().isPresent() && !config.witness();
    this.watch = watch;
    this.changed = changed;
    this.states = hears ? new VrrpStates(following.instances()) : null;
    this.fifo =
        hears ? new NotifyFifo(following.notifyFifo().get(), config.name(), this::heard) : null;
    this.vip = new VipWatch(config.promotion().vip(), host, states);
    boolean movesVip = !config.witness() && (hears || config.promotion().trackFile().isPresent());
    List<InetAddress> addresses = config.promotion().vip();
    this.obstacles =
        movesVip ? new HostObstacles(host, addresses, hears && !addresses.isEmpty()) : null;
    this.refusal =
        new Refusal(
            states == null ? new VrrpStates(List.of()) : states, config.promotion().drawsAddress());
  }

  /**
   * Polls for the VIP once on the calling thread, and starts reading keepalived's notifications.
   */
  public void begin() {
    boolean unused = vip.look();
    if (fifo != null) {
      fifo.begin();
    }
  }

  public VipWatch vip() {
    return vip;
  }

  /**
   * Returns whether keepalived would give the VIP to this host if it led. Call it on the node's
   * thread, several times a second.
   *
   * @param told the value in the track file
   */
  public Readiness readiness(int told) {
    String obstacle = obstacles == null ? null : obstacles.obstacle();
    String reason = refusal.reason(told, obstacle, System.nanoTime());
    refused = reason;
    return reason == null ? Readiness.READY : Readiness.unavailable(reason);
  }

  /** Returns whether keepalived should be running on this host, but is not. */
  public boolean isKeepalivedGone() {
    return Refusal.NOT_RUNNING.equals(refused);
  }

  /**
   * Returns whether keepalived is in FAULT for a reason other than the track file; see {@link
   * Refusal#isFaulted}. Call on the node thread.
   */
  public boolean isFaulted() {
    return refusal.isFaulted();
  }

  /**
   * Checks the VIP's location, the notify FIFO and keepalived's health. Call several times a
   * second.
   */
  public void look() {
    if (fifo != null) {
      fifo.look();
    }
    if (vip.look()) {
      changed.run();
    }
    if (obstacles != null) {
      obstacles.poll();
    }
  }

  private void heard(VrrpLine line) {
    if (states != null && states.heard(line)) {
      watch.execute(this::look);
      var unused = watch.schedule(ONCE_MORE, this::look);
    }
  }

  /** Returns the current warnings about the VIP and keepalived. */
  public Stream<Warning> warnings() {
    return Stream.of(
            Optional.ofNullable(vip.warning()),
            Optional.ofNullable(fifo == null ? null : fifo.warning()),
            Optional.ofNullable(refused)
                .map(
                    why ->
                        WarningCatalogue.VIP_REFUSED.with(
                            "This host cannot take the VIP: " + why + ".")))
        .flatMap(Optional::stream);
  }

  /**
   * Returns the last reported state of each VRRP instance, or an empty map if no notify FIFO is
   * configured.
   */
  public SortedMap<String, String> instances() {
    SortedMap<String, String> words = new TreeMap<>();
    Map<String, VrrpState> said = states == null ? Map.of() : states.all();
    said.forEach((name, state) -> words.put(name, state.name()));
    return words;
  }

  /** Returns the number of keepalived notifications parsed successfully. */
  public long lines() {
    return fifo == null ? 0 : fifo.lines();
  }

  /** Returns the number of malformed keepalived notifications. */
  public long malformed() {
    return fifo == null ? 0 : fifo.malformed();
  }

  @Override
  public void close() {
    if (fifo != null) {
      fifo.close();
    }
  }
}
