package example.reports;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.ClusterUnavailableException;
import io.ssyncd.node.NodeStatus.QueueStatus;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.ToDoubleFunction;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** The member's health indicators and meters. */
@Configuration(proxyBeanMethods = false)
class Monitoring {
  private static final Duration READINESS_TIMEOUT = Duration.ofSeconds(1);

  /**
   * Readiness: a quorum has just confirmed a read, and the local maps contain all earlier writes.
   * Each check costs as much as a write. It says nothing about the job or the other members.
   */
  @Bean
  HealthIndicator clusterHealthIndicator(ClusterMember member) {
    return () -> {
      try {
        return Health.up().withDetail("leader", member.awaitLeader(READINESS_TIMEOUT)).build();
      } catch (ClusterUnavailableException e) {
        return Health.down(e).build();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return Health.down(e).build();
      }
    };
  }

  /**
   * Liveness: the member has not halted, which only a restart ends. A missing quorum must not fail
   * this check, because restarting the remaining members would not restore it.
   */
  @Bean
  HealthIndicator memberHealthIndicator(ClusterMember member) {
    CompletableFuture<String> halted = member.node().halted();
    return () ->
        halted.isDone()
            ? Health.down().withDetail("halted", halted.join()).build()
            : Health.up().build();
  }

  @Bean
  MeterBinder clusterMeters(ClusterMember member, ReportJob job) {
    return registry -> {
      flag(registry, "ssyncd.leader", () -> member.leadership().isLocal());
      flag(registry, "ssyncd.quorum", () -> member.node().status().quorum());
      flag(registry, "reports.lease.held", job::holdsLease);
      for (QueueStatus queue : member.node().status().queues()) {
        Tags tags = Tags.of("queue", queue.name());
        Gauge.builder("ssyncd.queue.depth", member, read(queue.name(), QueueStatus::depth))
            .tags(tags)
            .register(registry);
        Gauge.builder("ssyncd.queue.bound", member, read(queue.name(), QueueStatus::bound))
            .tags(tags)
            .register(registry);
        FunctionCounter.builder(
                "ssyncd.queue.overflows", member, read(queue.name(), QueueStatus::overflows))
            .tags(tags)
            .register(registry);
      }
    };
  }

  private static void flag(MeterRegistry registry, String name, BooleanSupplier value) {
    Gauge.builder(name, () -> value.getAsBoolean() ? 1 : 0).register(registry);
  }

  /** A status is a snapshot, so each scrape must look the queue up again. */
  private static ToDoubleFunction<ClusterMember> read(
      String name, ToDoubleFunction<QueueStatus> field) {
    return member ->
        member.node().status().queues().stream()
            .filter(queue -> queue.name().equals(name))
            .mapToDouble(field)
            .sum();
  }
}
