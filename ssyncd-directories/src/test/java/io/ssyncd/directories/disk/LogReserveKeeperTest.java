package io.ssyncd.directories.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.space.DiskReserve;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LogReserveKeeperTest {
  @ParameterizedTest
  @CsvSource({"zfs,false", "fuse.zfs,false", "btrfs,true", "ext4,true"})
  void keepsNoReserveOnZfs(String type, boolean kept, @TempDir Path dir) throws IOException {
    DiskReserve reserve = new DiskReserve(dir);
    reserve.grow(Files::createFile);
    LogReserveKeeper keeper = new LogReserveKeeper(dir, List.of(dir), dir.toFile().getTotalSpace());
    keeper.fileSystem = type;
    keeper.run();
    assertThat(reserve.bytes()).isEqualTo(kept ? DiskReserve.FILE_BYTES : 0);
  }
}
