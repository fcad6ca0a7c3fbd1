package io.ssyncd.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.HaproxyProcess;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A HAProxy that starts empty serves known clients before ssyncd has filled it. */
@Tag("haproxy")
class EmptyStartTest extends HaproxyFixture {
  private static final String CONFIG = sticky(HaproxyProcess.DEFAULT_TABLE + " store gpc0,gpt0");
  private static final String BANNED_BEFORE = CLIENTS.get(0);
  private static final String BANNED_DURING_BOOT = CLIENTS.get(1);

  private List<String> servers = List.of();

  @BeforeEach
  void replicateClientsAndCutThePower() throws Exception {
    useAdminSocket = true;
    Balancer old = start(CONFIG).lead();
    servers = populate(old);
    old.haproxy.command("set table shop key " + BANNED_BEFORE + " data.gpt0 1 data.gpc0 7");
    await(() -> replicatedData(BANNED_BEFORE).contains("gpt0=1 gpc0=7"));
    old.endpoint.close();
    old.haproxy.close();
  }

  private HaproxyProcess bootAndServe() throws Exception {
    HaproxyProcess haproxy = configure(CONFIG).start();
    assertThat(haproxy.visit(CLIENTS)).isNotEqualTo(servers);
    haproxy.command("set table shop key " + BANNED_DURING_BOOT + " data.gpt0 1 data.gpc0 3");
    return haproxy;
  }

  @Test
  void replicatedServersWinAndBansOfBothSidesSurvive() throws Exception {
    Balancer booted = new Balancer(bootAndServe()).lead();

    assertThat(booted.haproxy.visit(CLIENTS)).isEqualTo(servers);
    assertThat(booted.haproxy.command("show table shop key " + BANNED_BEFORE))
        .contains("gpt0=1 gpc0=7");
    await(() -> replicatedData(BANNED_DURING_BOOT).contains("gpt0=1 gpc0=3"));
  }

  @Test
  void daemonThatMissesTheResyncRequestDatesHaproxyByItsUptime() throws Exception {
    HaproxyProcess haproxy = bootAndServe();
    awaitEndOfInitialResync(haproxy);

    assertThat(new Balancer(haproxy).sync().complete()).isTrue();

    assertThat(haproxy.visit(CLIENTS)).isEqualTo(servers);
  }

  @Test
  void pausedDaemonDatesARestartThatItMissed() throws Exception {
    Balancer balancer = new Balancer(bootAndServe());
    assertThat(balancer.sync().complete()).isTrue();

    // The link needs its own monitor to reconnect.
    synchronized (balancer.link()) {
      balancer.haproxy.close();
      balancer.haproxy.start();
      awaitEndOfInitialResync(balancer.haproxy);
      assertThat(balancer.haproxy.visit(CLIENTS)).isNotEqualTo(servers);
    }
    await(() -> balancer.link().connectionCount() == 2);
    balancer.lead();

    assertThat(balancer.haproxy.visit(CLIENTS)).isEqualTo(servers);
  }

  @Test
  void clientKeepsItsNewServerIfTheReplicatedOneIsDown() throws Exception {
    HaproxyProcess haproxy = configure(CONFIG).start();
    haproxy.command("disable server shop/a");
    List<String> duringBoot = haproxy.visit(CLIENTS);

    new Balancer(haproxy).lead();

    List<String> now = haproxy.visit(CLIENTS);
    for (int i = 0; i < now.size(); i++) {
      assertThat(now.get(i)).isEqualTo((servers.get(i).equals("a") ? duringBoot : servers).get(i));
    }
  }

  @Test
  void neitherAReloadNorADaemonRestartUndoesAChangeAfterTheRestore() throws Exception {
    Balancer booted = new Balancer(bootAndServe()).lead();
    awaitEndOfInitialResync(booted.haproxy);
    booted.link().stop();
    booted.haproxy.command("set table shop key " + BANNED_BEFORE + " data.gpt0 0 data.gpc0 0");
    String unbanned = "gpt0=0 gpc0=0";

    booted.reloadAndAwaitTransfer();
    // A slow transfer ends after the first reads of the new connection.
    booted.readAll();
    booted.sync();
    assertThat(booted.haproxy.command("show table shop key " + BANNED_BEFORE)).contains(unbanned);

    booted.endpoint.close();
    new Balancer(booted.haproxy).lead();
    await(() -> replicatedData(BANNED_BEFORE).contains(unbanned));
  }
}
