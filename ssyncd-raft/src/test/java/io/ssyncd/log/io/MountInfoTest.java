package io.ssyncd.log.io;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class MountInfoTest {
  @Test
  void readsEscapesOptionalFieldsAndAnEmptySource() {
    List<MountInfo> mounts =
        MountInfo.parse(
            "7 1 0:5 /a\\040b /srv/my\\040www\r rw shared:2 master:1 - zfs tank/my\\040www rw\n"
                + "8 7 0:6 / /o rw - overlay  rw,lowerdir=/l,upperdir=/u\\054v,workdir=/w\n");

    assertThat(mounts.get(0))
        .isEqualTo(
            new MountInfo(
                "7",
                "1",
                "/a\\040b",
                "/srv/my www\r",
                List.of("shared:2", "master:1"),
                "zfs",
                "tank/my www",
                List.of("rw")));
    assertThat(mounts.get(1).source()).isEmpty();
    assertThat(mounts.get(1).option("upperdir")).contains("/u,v");
    assertThat(mounts.get(1).option("upper")).isEmpty();
  }

  @Test
  void readsTheTableOfThisProcess() throws IOException {
    assertThat(MountInfo.readOwn())
        .anyMatch(mount -> mount.mountPoint().equals("/proc") && mount.type().equals("proc"));
  }
}
