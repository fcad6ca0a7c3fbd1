package io.ssyncd.daemon;

import io.ssyncd.demo.Demo;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/**
 * Implements {@code ssyncd demo}, which demonstrates a failover with three members in one process.
 */
@Command(
    name = "demo",
    mixinStandardHelpOptions = true,
    description = {
      "Demonstrates a failover with three members inside one process.",
      "Each member has a simulated Pound. The demo generates traffic, kills the leader and counts"
          + " the sticky sessions that survive. It takes at most 30 seconds, does not need root,"
          + " and removes its files."
    })
final class DemoCommand implements Callable<Integer> {
  @Override
  public Integer call() throws IOException, InterruptedException {
    return new Demo(System.out).run();
  }
}
