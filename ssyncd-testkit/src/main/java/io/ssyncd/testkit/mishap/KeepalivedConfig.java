package io.ssyncd.testkit.mishap;

import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Generates one balancer's keepalived.conf from the example {@code vip-follows-leader.conf} that
 * ships with ssyncd. It replaces names, addresses and paths. It also adjusts the example to the
 * ssyncd setting {@code promotion.gate}, which decides whether a member that is not ready may hold
 * the VIP.
 */
final class KeepalivedConfig {
  private static final Pattern SCRIPT = Pattern.compile("/etc/keepalived/([\\w-]+)");

  private KeepalivedConfig() {}

  /**
   * Installs the check scripts of the example keepalived.conf, and returns that configuration
   * adapted to one balancer.
   *
   * @param balancerNumber starts at 1; balancer 1 has the highest VRRP priority
   * @param balancerDirectory its subdirectory {@code run} replaces /run/ssyncd, and its
   *     subdirectory {@code keepalived} replaces /etc/keepalived
   * @param daemonProcessName the process name that keepalived tracks instead of {@code ssyncd}
   */
  static String installScriptsAndBuildConfig(
      UnpackedDistribution distribution,
      PromotionGateMode gate,
      int balancerNumber,
      Path balancerDirectory,
      String daemonProcessName)
      throws IOException {
    Path example = distribution.home().resolve("deploy/keepalived/vip-follows-leader.conf");
    String text = new KeepalivedExample(Files.readString(example)).configText();
    text = text.replaceAll("(?m)^ *#.*\n", "");
    text = replaceRequiredPattern(text, "router_id lb1", "router_id lb" + balancerNumber);
    text =
        replaceRequiredPattern(
            text,
            " priority \\d+\n",
            " priority " + (KeepalivedExample.EXAMPLE_PRIORITY + 1 - balancerNumber) + "\n");
    text = replaceRequiredPattern(text, "10\\.0\\.0\\.100/", MishapFarms.VIP + "/");
    text = replaceRequiredPattern(text, "/run/ssyncd/", balancerDirectory.resolve("run") + "/");
    Path scripts = Files.createDirectories(balancerDirectory.resolve("keepalived"));
    for (MatchResult script : SCRIPT.matcher(text).results().toList()) {
      Path copy =
          Files.copy(
              example.resolveSibling(script.group(1)),
              scripts.resolve(script.group(1)),
              StandardCopyOption.REPLACE_EXISTING);
      Files.setPosixFilePermissions(copy, PosixFilePermissions.fromString("rwxr-xr-x"));
      text = text.replace(script.group(), copy.toString());
    }
    if (!text.contains("process ssyncd\n")) {
      text = replaceRequiredPattern(text, "//10\\.0\\.0\\.100:", "//" + MishapFarms.VIP + ":");
      return replaceRequiredPattern(
          text, "/var/lib/ssyncd", balancerDirectory.resolve("disk/data").toString());
    }
    // Up to release 1.2.0, the example tracks the daemon's process and depends on the gate.
    boolean strict = gate == PromotionGateMode.STRICT;
    text = replaceRequiredPattern(text, "init_file -?\\d+", "init_file " + (strict ? -254 : 0));
    return replaceRequiredPattern(
        text,
        "process ssyncd\n *weight -?\\d+",
        "process " + daemonProcessName + "\n    weight " + (strict ? 0 : -150));
  }

  private static String replaceRequiredPattern(String text, String regex, String replacement)
      throws IOException {
    Matcher matcher = Pattern.compile(regex).matcher(text);
    if (!matcher.find()) {
      throw new IOException("The keepalived example has no line that matches " + regex + ".");
    }
    return matcher.replaceAll(Matcher.quoteReplacement(replacement));
  }
}
