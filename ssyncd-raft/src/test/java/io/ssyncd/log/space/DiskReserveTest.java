package io.ssyncd.log.space;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DiskReserveTest {
  @ParameterizedTest
  @CsvSource({
    "Too many open files,1",
    "Input/output error,1",
    "No space left on device,0",
    "Disk quota exceeded,0"
  })
  void onlyAFullDiskUsesTheReserve(String error, long filesLeft, @TempDir Path dir)
      throws IOException {
    DiskReserve reserve = new DiskReserve(dir);
    reserve.grow(Files::createFile);
    assertThatThrownBy(
            () ->
                reserve.write(
                    () -> {
                      throw new IOException(error);
                    }))
        .hasMessage(error);
    assertThat(reserve.bytes()).isEqualTo(filesLeft * DiskReserve.FILE_BYTES);
  }
}
