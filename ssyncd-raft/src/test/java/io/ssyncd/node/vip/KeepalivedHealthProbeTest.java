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
          new VipWatch.HostNetworkState() {
            @Override
            public boolean hasAddress(InetAddress address) {
              return false;
            }

            @Override
            public OptionalLong unreadBytesInVrrpSockets() {
              return OptionalLong.of(unreadBytes);
            }
          },
          List.of(),
          true);

  private String problemAfterPolls(long... queueSizes) {
    for (long size : queueSizes) {
      unreadBytes = size;
      obstacles.poll();
    }
    return obstacles.lastVipIneligibilityReason();
  }

  @Test
  void reportsKeepalivedAsHungWhileUnreadVrrpPacketsPileUp() {
    assertThat(problemAfterPolls(0, 832, 1664)).contains("keepalived is hung");
    assertThat(problemAfterPolls(1664)).contains("keepalived is hung");
    assertThat(problemAfterPolls(0)).isNull();
  }

  @Test
  void singleUnreadVrrpPacketDoesNotCountAsKeepalivedHang() {
    assertThat(problemAfterPolls(0, 832, 832, 832)).isNull();
    assertThat(problemAfterPolls(1664, 832, 832)).isNull();
  }

  @Test
  void reportsKeepalivedAsHungIfVrrpQueueIsFullAtStartup() {
    assertThat(problemAfterPolls(212_992)).contains("keepalived is hung");
  }
}
