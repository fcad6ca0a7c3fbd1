package io.ssyncd.bench;

import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.testkit.HaproxyProcess;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;

/**
 * Sends requests with new cookies to one HAProxy, in 200 groups a second. Each group is pipelined
 * on its own connection, and its last client serves as a sample.
 */
final class StickyClientLoad {
  static final int GROUPS_PER_SECOND = 200;
  private static final int CONNECTIONS = 8;

  /** From this rate on, the cookies' numbers start with 2, which HAProxy's rules can test. */
  private static final int HIGH_RATE = 10_000;

  private static final int HIGH_RATE_OFFSET = 1_000_000_000;

  /** A sampled client, and the {@link System#nanoTime} of its response. */
  record Response(String cookie, long nanos) {}

  private final HaproxyProcess haproxy;
  private int clients;
  private double lastRate;

  StickyClientLoad(HaproxyProcess haproxy, int firstClient) {
    this.clients = firstClient;
    this.haproxy = haproxy;
  }

  /**
   * Runs the load, and returns the samples. Groups that have not started a second after the planned
   * end are dropped, so that an overloaded machine cannot prolong the run.
   *
   * @param perSecond a multiple of 200
   * @param onResponse receives each sample's cookie right after its response, on any thread
   */
  List<Response> run(int perSecond, int seconds, Consumer<String> onResponse)
      throws IOException, InterruptedException {
    ExecutorService senders =
        Executors.newFixedThreadPool(CONNECTIONS, Threads.daemonFactory("client"));
    try {
      List<Future<Optional<Response>>> pending = new ArrayList<>();
      Schedule schedule = Schedule.perSecond(GROUPS_PER_SECOND);
      long deadlineNanos = schedule.dueNanos(GROUPS_PER_SECOND * (seconds + 1));
      for (int group = 0; group < GROUPS_PER_SECOND * seconds; group++) {
        int first = clients + (perSecond >= HIGH_RATE ? HIGH_RATE_OFFSET : 0);
        List<String> cookies = HaproxyProcess.cookies(first, first + perSecond / GROUPS_PER_SECOND);
        clients += cookies.size();
        schedule.awaitDue(group);
        pending.add(senders.submit(() -> send(cookies, deadlineNanos, onResponse)));
      }
      List<Response> responses = new ArrayList<>();
      for (Future<Optional<Response>> response : pending) {
        response.get().ifPresent(responses::add);
      }
      double served = (double) responses.size() * perSecond / GROUPS_PER_SECOND;
      lastRate = 1e9 * served / (System.nanoTime() - schedule.startNanos());
      return responses;
    } catch (ExecutionException e) {
      throw new IOException("A client's request failed.", e);
    } finally {
      senders.shutdownNow();
    }
  }

  private Optional<Response> send(
      List<String> cookies, long deadlineNanos, Consumer<String> onResponse) throws IOException {
    if (System.nanoTime() - deadlineNanos > 0) {
      return Optional.empty();
    }
    haproxy.visitPipelined(cookies);
    Response response = new Response(cookies.get(cookies.size() - 1), System.nanoTime());
    onResponse.accept(response.cookie());
    return Optional.of(response);
  }

  /** Returns the new clients per second that the last run reached. */
  double lastRate() {
    return lastRate;
  }
}
