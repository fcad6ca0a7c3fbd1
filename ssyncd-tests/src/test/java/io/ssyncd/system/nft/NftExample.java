package io.ssyncd.system.nft;

import io.ssyncd.testkit.DaemonMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The farm of deploy/examples, as it stands. */
final class NftExample {
  private static final Path EXAMPLES = Path.of("..", "deploy", "examples");

  /** What a balancer loads. */
  static final Path RULES = EXAMPLES.resolve("nftables-farm.nft");

  private NftExample() {}

  /** The section {@code nft} of the daemon's configuration. */
  static String section() throws IOException {
    return extractFromConfig("(?ms)^  (nft \\{.*?^  \\})");
  }

  /** What the section says in a comment of a farm that had tables of xt_recent. */
  static String fromRecent() throws IOException {
    return extractFromConfig("(?m)^ *# (from-recent .*)$");
  }

  /** What keepalived reads there: everything was written. No file counts as 0. */
  static boolean isReady(DaemonMember member) {
    try {
      return Files.readString(member.trackFile()).strip().equals("100");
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
