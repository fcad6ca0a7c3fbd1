package io.ssyncd.data.disk;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class DatasetMountInfoTest {
  private static final String HOST = "22 1 254:0 / / rw shared:1 - ext4 /dev/vda rw";
  private static final String SLAVE = "310 209 254:0 / / rw shared:150 master:1 - ext4 /dev/vda rw";

  @Test
  void detectsWhenSandboxHidesMountsFromHost() {
    assertThat(DatasetMountInfo.areMountsHiddenFromHost(HOST, HOST)).isFalse();
    assertThat(DatasetMountInfo.areMountsHiddenFromHost(SLAVE, HOST)).isTrue();
    assertThat(DatasetMountInfo.areMountsHiddenFromHost(SLAVE, SLAVE)).isFalse();
  }
}
