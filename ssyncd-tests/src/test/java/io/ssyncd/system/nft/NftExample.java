package io.ssyncd.system.nft;

import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Gives tests access to the unmodified nftables example in deploy/examples. */
final class NftExample {
  private static final Path EXAMPLES = Path.of("..", "deploy", "examples");

  /** The nftables ruleset that each balancer loads. */
  static final Path RULES = EXAMPLES.resolve("nftables-farm.nft");

  private NftExample() {}

  /** Returns the {@code nft} section of the example's daemon configuration. */
  static String section() throws IOException {
    return extractFromConfig("(?ms)^  (nft \\{.*?^  \\})");
  }

  /**
   * Returns the {@code from-recent} setting, which the example shows in a comment for farms that
   * migrate from xt_recent.
   */
  static String fromRecent() throws IOException {
    return extractFromConfig("(?m)^ *# (from-recent .*)$");
  }

  /**
   * Returns whether the member's keepalived track file reports that all records have been restored.
   * A missing file means not ready.
   */
  static boolean isReady(TestClusterMember member) {
    try {
      return Files.readString(member.keepalivedTrackFile()).strip().equals("100");
    } catch (NoSuchFileException e) {
      return false;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String extractFromConfig(String pattern) throws IOException {
    String text = Files.readString(EXAMPLES.resolve("nftables-farm.conf"));
    Matcher part = Pattern.compile(pattern).matcher(text);
    if (!part.find()) {
      throw new IllegalStateException("the example has no " + pattern);
    }
    return part.group(1);
  }
}
