package io.ssyncd.data.disk;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class MountsTest {
  private static final String HOST = "22 1 254:0 / / rw shared:1 - ext4 /dev/vda rw";
  private static final String SLAVE = "310 209 254:0 / / rw shared:150 master:1 - ext4 /dev/vda rw";

  @Test
  void aSandboxHidesMountsButAContainerWhoseInitIsInItDoesNot() {
    assertThat(Mounts.areHidden(HOST, HOST)).isFalse();
    assertThat(Mounts.areHidden(SLAVE, HOST)).isTrue();
    assertThat(Mounts.areHidden(SLAVE, SLAVE)).isFalse();
  }
}
