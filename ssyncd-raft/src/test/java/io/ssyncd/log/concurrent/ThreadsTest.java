package io.ssyncd.log.concurrent;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ThreadsTest {
  private static final Runnable NO_OP = () -> {};

  @Test
  void startDaemonRunsTheTaskOnANamedDaemonThread() throws Exception {
    CompletableFuture<Thread> runner = new CompletableFuture<>();

    Threads.startDaemon("reader", () -> runner.complete(Thread.currentThread()));

    assertDaemonNamed(runner.get(30, TimeUnit.SECONDS), "reader");
  }

  @Test
  void createsNamedDaemonThreadWithoutStartingIt() {
    Thread thread = Threads.newDaemon("reader", NO_OP);

    assertDaemonNamed(thread, "reader");
    assertThat(thread.getState()).isEqualTo(Thread.State.NEW);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void newThreadInheritsTheDaemonFlagOfItsCreator(boolean daemon) throws Exception {
    FutureTask<Thread> created = new FutureTask<>(() -> Threads.newThread("child", NO_OP));
    Thread creator = new Thread(created);
    creator.setDaemon(daemon);
    creator.start();

    Thread child = created.get(30, TimeUnit.SECONDS);

    assertThat(child.getName()).isEqualTo("child");
    assertThat(child.isDaemon()).isEqualTo(daemon);
  }

  @Test
  void daemonThreadFactoryGivesAllThreadsTheSameName() {
    ThreadFactory factory = Threads.daemonFactory("worker");

    assertDaemonNamed(factory.newThread(NO_OP), "worker");
    assertDaemonNamed(factory.newThread(NO_OP), "worker");
  }

  @Test
  void eachThreadFactoryNumbersItsThreadsFromOne() {
    ThreadFactory net = Threads.numberedDaemonFactory("net");

    assertDaemonNamed(net.newThread(NO_OP), "net-1");
    assertDaemonNamed(net.newThread(NO_OP), "net-2");
    assertDaemonNamed(Threads.numberedDaemonFactory("dns").newThread(NO_OP), "dns-1");
  }

  private static void assertDaemonNamed(Thread thread, String name) {
    assertThat(thread.getName()).isEqualTo(name);
    assertThat(thread.isDaemon()).isTrue();
  }
}
