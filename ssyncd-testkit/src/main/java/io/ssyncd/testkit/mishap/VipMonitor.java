package io.ssyncd.testkit.mishap;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Records when the kernel of each balancer gains or loses the VIP. Thread-safe. */
final class VipMonitor implements AutoCloseable {
  /** An event in which a balancer gained or lost the VIP, timed by {@link System#nanoTime}. */
  private record VipChange(long atNanos, SimulatedBalancerHost balancer, boolean gainedVip) {}

  private final List<VipChange> changes = new CopyOnWriteArrayList<>();
  private final List<Process> monitors = new ArrayList<>();

  VipMonitor(List<SimulatedBalancerHost> balancers) throws IOException {
    for (SimulatedBalancerHost balancer : balancers) {
      Process monitor =
          new ProcessBuilder("ip", "-n", balancer.namespace().name(), "-o", "monitor", "address")
              .redirectErrorStream(true)
              .start();
      monitors.add(monitor);
      Thread reader = new Thread(() -> recordVipChanges(balancer, monitor), "vip-" + balancer);
      reader.setDaemon(true);
      reader.start();
    }
  }

  private void recordVipChanges(SimulatedBalancerHost balancer, Process monitor) {
    monitor
        .inputReader(StandardCharsets.US_ASCII)
        .lines()
        .filter(line -> line.contains(" " + MishapFarms.VIP + "/"))
        .forEach(
            line ->
                changes.add(
                    new VipChange(System.nanoTime(), balancer, !line.startsWith("Deleted"))));
  }

  /**
   * Returns the balancers that gained the VIP after the given {@link System#nanoTime}, in order.
   */
  List<SimulatedBalancerHost> newVipHoldersSince(long sinceNanos) {
    return changes.stream()
        .filter(change -> change.gainedVip() && change.atNanos() - sinceNanos > 0)
        .map(VipChange::balancer)
        .toList();
  }

  /**
   * Returns whether a balancer gained or lost the VIP within the margin before or after the given
   * {@link System#nanoTime}.
   */
  boolean hasVipMovedAroundTime(long referenceNanos, Duration margin) {
    return changes.stream()
        .anyMatch(change -> Math.abs(change.atNanos() - referenceNanos) <= margin.toNanos());
  }

  /**
   * Formats the VIP gains and losses after the given time, such as {@code -lb1 at 0.1 s, +lb2 at
   * 0.7 s}.
   */
  String describeVipMovesSince(long sinceNanos) {
    List<String> parts =
        changes.stream()
            .filter(change -> change.atNanos() - sinceNanos > 0)
            .map(
                change ->
                    (change.gainedVip() ? "+" : "-")
                        + change.balancer()
                        + " at "
                        + ConditionPoller.formatSeconds(
                            Duration.ofNanos(change.atNanos() - sinceNanos)))
            .toList();
    return parts.isEmpty() ? "unchanged" : String.join(", ", parts);
  }

  @Override
  public void close() {
    // Kill through the process handle, because Process.destroy would also close the stream that the
    // reader thread is still using.
    monitors.forEach(monitor -> monitor.toHandle().destroyForcibly());
  }
}
