package io.ssyncd.testkit.differential;

import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The lines that a release's guide adds to haproxy.cfg and ssyncd.conf, read from its distribution.
 *
 * @param examples the directory from which the guide copies files to /etc/haproxy
 */
record Recipe(
    Path examples,
    String global,
    String peers,
    String httpHold,
    String tcpHold,
    String daemon,
    boolean active) {
  /** Replaces the hold's limit of a few seconds, which an overloaded host could exceed. */
  private static final long HOLD_LIMIT_MS = DaemonCluster.TIMEOUT.toMillis() / 3;

  private static final Pattern TCP_HOLD =
      Pattern.compile(" +tcp-request inspect-delay .*\n +tcp-request content lua\\..*\n");

  static Recipe readFrom(UnpackedDistribution distribution, boolean active) throws IOException {
    Path examples = distribution.home().resolve("deploy/examples");
    List<String> config =
        Files.readAllLines(examples.resolve(active ? "haproxy-active.cfg" : "haproxy.cfg"));
    String hold =
        section(config, "frontend www")
            .replaceAll("(?m)^ *(bind|default_backend) .*\n", "")
            // The sites bring their own limits.
            .replaceAll("(?m)^ *http-request (track-sc0|set-var\\(txn.others\\)|deny) .*\n", "");
    String tcpHold = hold.contains("tcp-request") ? hold : readTcpHold(distribution);
    String daemon =
        Files.readAllLines(examples.resolve(active ? "haproxy-active.conf" : "haproxy-tables.conf"))
            .stream()
            .dropWhile(line -> !line.strip().equals("haproxy {"))
            .takeWhile(line -> !line.strip().equals("}"))
            .collect(Collectors.joining("\n", "", "\n}"));
    return new Recipe(
        examples,
        section(config, "global").replace("log /dev/log local0", "log stderr local0 notice"),
        section(config, "peers ssyncd"),
        hold,
        tcpHold,
        // A release that requires a list of tables gets one that selects all of them.
        daemon
            .strip()
            .replaceAll("(?m)^ *tables = .*", "tables = [\"*\"]")
            .replaceAll(
                "summed-tables = .*", "summed-tables = [\"*" + ConfigFiles.SUMMED_SUFFIX + "\"]"),
        active);
  }

  private static String readTcpHold(UnpackedDistribution distribution) throws IOException {
    Path guide = distribution.home().resolve("docs/guides/haproxy.md");
    Matcher rules = TCP_HOLD.matcher(Files.readString(guide));
    if (!rules.find()) {
      throw new IOException(guide + " shows no hold for TCP frontends.");
    }
    return rules.group().replaceFirst("inspect-delay .*", "inspect-delay " + 2 * HOLD_LIMIT_MS);
  }

  private static String section(List<String> lines, String heading) throws IOException {
    if (!lines.contains(heading)) {
      throw new IOException("The example haproxy.cfg has no section " + heading + ".");
    }
    return lines.stream()
        .skip(lines.indexOf(heading) + 1L)
        .takeWhile(line -> line.startsWith(" "))
        .filter(line -> !line.strip().startsWith("#"))
        .collect(Collectors.joining("\n", "", "\n"));
  }

  /** Replaces the system's paths in the text with those of one HAProxy's directory. */
  String relocate(String text, Path directory) {
    return text.replace("/var/lib/haproxy", directory.toString())
        .replace("/run/haproxy/admin.sock", directory + "/stats.sock")
        .replace("/etc/haproxy", directory.toString());
  }

  /** Copies the Lua file of the hold to an HAProxy's directory, if the release has one. */
  void installHold(Path directory) throws IOException {
    Path script = examples.resolve("ssyncd-wait.lua");
    if (Files.exists(script)) {
      Files.writeString(
          directory.resolve(script.getFileName()),
          Files.readString(script)
              .replaceAll("(LIMIT_MS|TRANSFER_CHECK_MS) = \\d+", "$1 = " + HOLD_LIMIT_MS));
    }
  }

  /** Returns whether the peer socket's path must be made valid inside the chroot by a link. */
  boolean needsChrootLink() {
    return peers.contains("/var/lib/haproxy");
  }
}
