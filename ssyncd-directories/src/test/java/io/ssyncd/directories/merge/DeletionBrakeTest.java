package io.ssyncd.directories.merge;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DeletionBrakeTest {
  @ParameterizedTest(name = "{0}")
  @CsvSource({
    // case, max-delete, files, waiting, recent, emptied, held
    "100 files are always allowed,          10,   101,  100,    0, false, false",
    "101 files are not,                     10,   200,  101,    0, false, true",
    "exactly max-delete is allowed,         10, 10000, 1000,    0, false, false",
    "one more file is held,                 10, 10000, 1001,    0, false, true",
    "the share refers to the initial files,10,  9001,    1,  999, false, false",
    "slow deletions add up,                 10,  9000,    1, 1000, false, true",
    "nothing is held if nothing waits,      10,  1000,    0, 9000, false, false",
    "emptying a small directory is held,    10,     2,    2,    0, true,  true",
    "so is emptying it of short-lived files,10,     2,    0,    0, true,  true",
    "0 % still allows 100 files,             0, 10000,  100,    0, false, false",
    "100 % disables the brake,             100, 10000, 10000,   0, true,  false"
  })
  void holdsOnlyMassDeletions(
      String name,
      int percent,
      long files,
      long waiting,
      long recent,
      boolean emptied,
      boolean held) {
    assertThat(DeletionBrake.mustHold(percent, files, waiting, recent, emptied))
        .as(name)
        .isEqualTo(held);
  }
}
