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
 * Where traffic goes: looks for the address on this host now and then, and at once when keepalived
 * says that something has changed. On the watch thread, but for what is only asked.
 */
public final class Traffic implements AutoCloseable {
  /** keepalived speaks a moment before or after it moves the address. */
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
   * Has not looked yet.
   *
   * @param watch the thread that looks
   * @param changed called on it when the address came or went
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

  /** Looks for the first time, on the calling thread, and listens from now on. */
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

  /** See {@link Refusal#isFaulted}. Call it on the node's thread. */
  public boolean isFaulted() {
    return refusal.isFaulted();
  }

  /** Looks; to be called some times a second. */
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

  /** What is wrong. */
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

  /** The last word of keepalived by instance; empty if it is not heard. */
  public SortedMap<String, String> instances() {
    SortedMap<String, String> words = new TreeMap<>();
    Map<String, VrrpState> said = states == null ? Map.of() : states.all();
    said.forEach((name, state) -> words.put(name, state.name()));
    return words;
  }

  /** How many lines of keepalived were understood. */
  public long lines() {
    return fifo == null ? 0 : fifo.lines();
  }

  /** How many were not. */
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
