package io.ssyncd.data.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.io.MountInfo;
import java.util.List;
import org.junit.jupiter.api.Test;

class ProcMountInfoReaderTest {
  private static final List<MountInfo> HOST =
      MountInfo.parse("22 1 254:0 / / rw shared:1 - ext4 /dev/vda rw");
  private static final List<MountInfo> SLAVE =
      MountInfo.parse("310 209 254:0 / / rw shared:150 master:1 - ext4 /dev/vda rw");

  @Test
  void detectsWhenHostCannotSeeMountsMadeInSandbox() {
    assertThat(ProcMountInfoReader.areMountsHiddenFromHost(HOST, HOST)).isFalse();
    assertThat(ProcMountInfoReader.areMountsHiddenFromHost(SLAVE, HOST)).isTrue();
    assertThat(ProcMountInfoReader.areMountsHiddenFromHost(SLAVE, SLAVE)).isFalse();
  }
}
