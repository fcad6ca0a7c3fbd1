package io.ssyncd.node.clock;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.internal.HostClock;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import io.ssyncd.table.packed.UsedTimes;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.ToLongFunction;
import org.junit.jupiter.api.Test;

class ClockAdjustedTableViewTest {
  private static final long NOW_MS = 2_000_000_000_000L;
  private static final long HOUR_MS = 3_600_000;

  /**
   * A stub of the replicated state that supports only the query for the time of the last clear or
   * purge.
   */
  private static final TableView TABLE =
      (TableView)
          Proxy.newProxyInstance(
              TableView.class.getClassLoader(),
              new Class<?>[] {TableView.class},
              (proxy, method, arguments) -> OptionalLong.of(NOW_MS));

  private static OptionalLong watermark(Scope scope, long ownErrorMs, long leadersErrorMs) {
    HostClock clock = new HostClock(() -> NOW_MS + ownErrorMs, () -> 0);
    clock.setPeerClockOffsets(List.of(NOW_MS + leadersErrorMs, NOW_MS, NOW_MS, NOW_MS));
    ToLongFunction<Kind> ahead = kind -> leadersErrorMs - ownErrorMs;
    return new ClockAdjustedTableView(() -> TABLE, ahead, ahead, clock, /* isLastKnown= */ false)
        .clearedOrPurgedAtMs(scope);
  }

  @Test
  void convertsTimesOfLastUseWithoutDecodingTheRecords() {
    class Undecodable extends ArrayList<SessionRecord> implements UsedTimes {
      private static final long serialVersionUID = 1;

      @Override
      public long[] usedTimesMs() {
        return new long[] {NOW_MS, 0};
      }
    }
    TableView table =
        (TableView)
            Proxy.newProxyInstance(
                TableView.class.getClassLoader(),
                new Class<?>[] {TableView.class},
                (proxy, method, arguments) -> new Undecodable());
    ToLongFunction<Kind> ahead = kind -> HOUR_MS;
    HostClock clock = new HostClock(() -> NOW_MS, () -> 0);
    TableView view =
        new ClockAdjustedTableView(() -> table, ahead, ahead, clock, /* isLastKnown= */ false);

    assertThat(UsedTimes.of(view.records(new Scope(Kind.HAPROXY, "shop"))))
        .containsExactly(NOW_MS - HOUR_MS, 0);
  }

  @Test
  void convertsTimeOfLastClearOrPurgeToLocalClock() {
    Scope table = Scope.table("t");
    assertThat(watermark(table, 0, HOUR_MS)).hasValue(NOW_MS);
    assertThat(watermark(table, HOUR_MS, HOUR_MS)).hasValue(NOW_MS + HOUR_MS);
    assertThat(watermark(table, 0, 300)).hasValue(NOW_MS - 300);
    assertThat(watermark(Scope.farm("f"), HOUR_MS, 0)).hasValue(NOW_MS);
  }
}
