package io.ssyncd.haproxy.admin;

import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The release of a running HAProxy.
 *
 * @param branch the first two numbers of the version, such as {@code 3.2}
 * @param patch the third number, or 0 for a development version
 */
public record HaproxyRelease(String branch, int patch) {
  /** {@code Release_date} is of no use, because distributions print their package's date. */
  private static final Pattern INFO =
      Pattern.compile("(?m)^Version: (\\d+\\.\\d+)(?:\\.(\\d{1,9})|-dev)");

  /** The first release of each affected branch that reports every local change. */
  private static final Map<String, Integer> UPDATES_FIXED = Map.of("3.0", 5, "3.2", 8);

  /**
   * Parses the output of {@code show info}. Returns null if a vendor's build words it otherwise.
   */
  static @Nullable HaproxyRelease parse(String info) {
    Matcher matcher = INFO.matcher(info);
    return matcher.find()
        ? new HaproxyRelease(
            matcher.group(1), Integer.parseInt(Objects.requireNonNullElse(matcher.group(2), "0")))
        : null;
  }

  /** Compares this release with a version of up to three numbers, such as {@code 3.2}. */
  public boolean isAtLeast(String version) {
    return Arrays.compare(numbersOf(branch + "." + patch), numbersOf(version)) >= 0;
  }

  private static int[] numbersOf(String version) {
    return Stream.of(version.split("\\.", -1)).mapToInt(Integer::parseInt).toArray();
  }

  /**
   * Returns whether this release can fail to report a local change to an entry that a peer wrote
   * last. The change then appears only in a full read.
   */
  public boolean withholdsUpdates() {
    return patch < UPDATES_FIXED.getOrDefault(branch, 0);
  }
}
