package io.ssyncd.daemon;

import io.ssyncd.demo.Demo;
import io.ssyncd.demo.HaproxyDemo;
import java.io.IOException;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * Implements {@code ssyncd demo}, which demonstrates a failover with three members in one process.
 */
@Command(
    name = "demo",
    mixinStandardHelpOptions = true,
    description = {
      "Demonstrates a failover with three members inside one process.",
      "By default, each member has a simulated Pound. The demo generates traffic, kills the leader"
          + " and counts the sticky sessions that survive. It takes at most 30 seconds, does not"
          + " need root, and removes its files."
    })
final class DemoCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Parameters(
      arity = "0..1",
      paramLabel = "pound|haproxy|active",
      description =
          "With haproxy, the demo uses real HAProxy processes, also restarts everything, and"
              + " compares ssyncd with HAProxy's own peers. With active, all of them serve at once,"
              + " and the demo compares rate limits and conflicts. That takes about 30 seconds.")
  private String proxy = "pound";

  @Override
  public Integer call() throws IOException, InterruptedException {
    return switch (proxy.toLowerCase(Locale.ROOT)) {
      case "pound" -> new Demo(System.out).run();
      case "haproxy" -> new HaproxyDemo(System.out).runFailover();
      case "active" -> new HaproxyDemo(System.out).runActiveActive();
      default ->
          throw new ParameterException(
              Objects.requireNonNull(spec).commandLine(),
              "the demo supports pound, haproxy and active");
    };
  }
}
