package io.ssyncd.node.feed;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class ClientChangeCounterTest {
  @Test
  void leavesOutTheChangesDuringAProbe() {
    AtomicLong all = new AtomicLong(5);
    ClientChangeCounter counter = new ClientChangeCounter(all::get);
    counter.setBeingProbed(true);
    all.addAndGet(2);
    counter.setBeingProbed(false);
    assertThat(counter.count()).isEqualTo(5);
    all.incrementAndGet();
    assertThat(counter.count()).isEqualTo(6);
    all.set(1);
    assertThat(counter.count()).as("after the endpoint was reopened").isEqualTo(1);
  }

  @Test
  void countsClientsWhileProbesKeepTimingOut() {
    AtomicLong all = new AtomicLong();
    ClientChangeCounter counter = new ClientChangeCounter(all::get);
    counter.setBeingProbed(true);
    all.addAndGet(500);
    assertThat(counter.count()).isEqualTo(500 - ClientChangeCounter.MAX_CHANGES_BY_PROBES);
  }
}
