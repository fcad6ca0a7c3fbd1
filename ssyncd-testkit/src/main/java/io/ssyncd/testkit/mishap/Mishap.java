package io.ssyncd.testkit.mishap;

import java.io.IOException;
import java.util.function.Consumer;

/**
 * One kind of ordinary mishap. Another mishap or a reboot may affect the same balancer between
 * {@code apply} and {@code undo}, so both must work in any state.
 *
 * @param lasting whether the cluster stays impaired until the undo; the check by conditions then
 *     waits for the members to notice it
 */
record Mishap(String name, boolean lasting, Action apply, Action undo) {
  /** A change to the testbed. */
  interface Action {
    void run(Target target) throws IOException, InterruptedException;
  }

  /**
   * The place of a mishap.
   *
   * @param peer the other end of a fault between two members: the leader, or the first standby if
   *     {@code balancer} is the leader
   * @param notes receives remarks for the report, such as a refused command
   */
  record Target(Testbed testbed, Balancer balancer, Balancer peer, Consumer<String> notes) {
    Daemon daemon() {
      return balancer.daemon();
    }

    Proxy pound() {
      return balancer.pound();
    }

    void shell(String script) throws IOException, InterruptedException {
      balancer.shell(script);
    }

    /** Runs an operator's command. The daemon may refuse it. */
    void command(String verb, String argument) {
      daemon().command(verb, argument).ifPresent(notes);
    }
  }

  /** A mishap that lasts until it is undone. */
  static Mishap lasting(String name, Action apply, Action undo) {
    return new Mishap(name, true, apply, undo);
  }

  /** A mishap from which the cluster should recover by itself. */
  static Mishap passing(String name, Action apply) {
    return new Mishap(name, false, apply, target -> {});
  }
}
