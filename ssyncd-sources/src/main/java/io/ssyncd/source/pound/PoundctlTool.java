package io.ssyncd.source.pound;

import java.nio.file.Path;
import java.time.Duration;

/**
 * Settings for running {@code poundctl} against one farm's Pound.
 *
 * @param program the path of the executable, which is run directly and never through a shell
 * @param socket the {@code Control} socket from the farm's pound.cfg
 * @param timeout the time after which the program is killed
 */
public record PoundctlTool(Path program, Path socket, Duration timeout) {
  /**
   * The default time limit for one run of poundctl. It is generous, because poundctl 2.8a.15 lists
   * 100,000 sessions in a few tenths of a second.
   */
  public static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(10);
}
