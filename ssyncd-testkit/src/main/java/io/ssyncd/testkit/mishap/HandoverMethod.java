package io.ssyncd.testkit.mishap;

import java.io.IOException;
import java.time.Duration;
import java.util.Locale;
import java.util.Optional;

/** A command or fault that makes the serving balancer give up leadership and the VIP. */
enum HandoverMethod {
  SWITCH,
  DRAIN,
  MAINTENANCE,
  CRASH,
  FLAP;

  boolean isPlanned() {
    return this != CRASH && this != FLAP;
  }

  /**
   * Starts the handover.
   *
   * @param leader the balancer that is to give up leadership
   * @param standby the balancer that requests leadership; used only by {@link #SWITCH}
   * @return why the command failed; empty if it succeeded
   */
  Optional<String> tryStartHandover(SimulatedBalancerHost leader, SimulatedBalancerHost standby)
      throws IOException, InterruptedException {
    return switch (this) {
      case SWITCH -> standby.daemon().tryRunControlCommand("switch", "master");
      case DRAIN -> leader.daemon().tryRunControlCommand("drain", "");
      case MAINTENANCE -> leader.daemon().tryRunControlCommand("maintenance", "on");
      case CRASH -> {
        leader.simulatePowerLoss();
        yield Optional.empty();
      }
      case FLAP -> {
        leader.flapLink(Duration.ofSeconds(1));
        yield Optional.empty();
      }
    };
  }

  /**
   * Undoes the handover's effect on the former leader, by restarting its daemon, booting it or
   * ending its maintenance mode, as needed.
   */
  void returnFormerLeaderToService(SimulatedBalancerHost leader)
      throws IOException, InterruptedException {
    switch (this) {
      case DRAIN -> leader.daemon().restart();
      case CRASH -> leader.setUpNetworkAndStartServices();
      case MAINTENANCE -> {
        Optional<String> failure = leader.daemon().tryRunControlCommand("maintenance", "off");
        if (failure.isPresent()) {
          throw new IOException(failure.get());
        }
      }
      case SWITCH, FLAP -> {}
    }
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
