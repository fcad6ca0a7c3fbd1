package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

class KeepalivedHealthProbeTest {
  private long unreadBytes;

  private final KeepalivedHealthProbe obstacles =
      new KeepalivedHealthProbe(
          new VipWatch.Host() {
            @Override
            public boolean has(InetAddress address) {
              return false;
            }

            @Override
            public OptionalLong unreadVrrpBytes() {
              return OptionalLong.of(unreadBytes);
            }
          },
          List.of(),
          true);

  private String after(long... queueSizes) {
    for (long size : queueSizes) {
      unreadBytes = size;
      obstacles.poll();
    }
    return obstacles.obstacle();
  }

  @Test
  void keepalivedCountsAsHungWhileItsGrownQueueStaysUnread() {
    assertThat(after(0, 832, 1664)).contains("keepalived is hung");
    assertThat(after(1664)).contains("keepalived is hung");
    assertThat(after(0)).isNull();
  }

  @Test
  void onePacketThatIsNeverReadIsNoHang() {
    assertThat(after(0, 832, 832, 832)).isNull();
    assertThat(after(1664, 832, 832)).isNull();
  }

  @Test
  void aQueueThatWasFullBeforeTheDaemonStartedIsAHang() {
    assertThat(after(212_992)).contains("keepalived is hung");
  }
}
