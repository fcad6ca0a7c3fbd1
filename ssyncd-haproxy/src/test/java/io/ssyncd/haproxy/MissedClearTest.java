package io.ssyncd.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.testkit.HaproxyProcess;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The cluster has cleared a summed table while one balancer's daemon was down. */
@Tag("haproxy")
class MissedClearTest extends HaproxyFixture {
  private static final String SECTIONS =
      """
        table rates type ip size 1k expire 1h store http_req_cnt
        table rates.others type ip size 1k expire 1h store http_req_cnt
      """
          + STICKY;

  @Test
  void onlyTheCountsFromAfterTheClearStay() throws Exception {
    useAdminSocket = true;
    summedTables = List.of("/rates");
    HaproxyProcess haproxy = configure(SECTIONS).start();
    haproxy.command("set table ssyncd/rates key 192.0.2.1 data.http_req_cnt 7");
    // An entry's time is accurate only to the delay of a read, so the events must be apart.
    long clearedMs = System.currentTimeMillis() + 1500;
    await(() -> System.currentTimeMillis() > clearedMs + 500);
    cluster.recordClearOrPurgeTime(new Scope(Kind.HAPROXY, "/rates"), clearedMs);
    haproxy.command("set table ssyncd/rates key 192.0.2.2 data.http_req_cnt 8");

    Balancer balancer = new Balancer(haproxy);
    balancer.sync();

    await(() -> !haproxy.command("show table ssyncd/rates").contains("cnt=7"));
    assertThat(haproxy.command("show table ssyncd/rates")).contains("cnt=8");
  }
}
