package io.ssyncd.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.Stream;

/**
 * Adapts an example configuration from deploy/keepalived for members that share one test machine,
 * by changing names, addresses and paths.
 */
public final class KeepalivedExample {
  /** The VIP, which is an address in the {@link BalancerNetwork}. */
  public static final String VIP = BalancerNetwork.PREFIX + "100";

  /** The VRRP priority in the unmodified example file. */
  public static final int EXAMPLE_PRIORITY = 103;

  /**
   * Whether keepalived may use real-time scheduling, which requires that this process has {@code
   * CAP_SYS_RESOURCE}. Without that capability, a reload sets keepalived's limit on real-time CPU
   * time to zero, and the kernel kills keepalived for exceeding it.
   */
  private static final boolean REAL_TIME = hasCapSysResource();

  private final String example;

  /**
   * Wraps the text of an example keepalived.conf. If this process lacks {@code CAP_SYS_RESOURCE},
   * the lowest nice value replaces real-time scheduling. With neither, daemons that start on the
   * same CPUs delay the advertisements, and the VIP flaps.
   */
  public KeepalivedExample(String text) {
    example =
        REAL_TIME
            ? text
            : text.replaceAll("(?m)^( *)vrrp_rt_priority .*", "$1vrrp_priority -20")
                .replaceAll("(?m)^ *vrrp_rlimit_rttime .*\n", "");
  }

  /**
   * Returns the text of the example keepalived.conf. Its real-time scheduling settings are replaced
   * if this process lacks {@code CAP_SYS_RESOURCE}.
   */
  public String configText() {
    return example;
  }

  private static boolean hasCapSysResource() {
    try (Stream<String> status = Files.lines(Path.of("/proc/self/status"))) {
      return status
          .filter(line -> line.startsWith("CapEff:"))
          .map(line -> new BigInteger(line.substring("CapEff:".length()).strip(), 16))
          .anyMatch(capabilities -> capabilities.testBit(24));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Configures the daemons to monitor the VIP and read keepalived's notify FIFO. Set the member
   * names first.
   */
  public static void configureDaemonsToMonitorVip(ClusterSpec spec) throws IOException {
    spec.addConfigLine("promotion.vip = [\"" + VIP + "\"]");
    for (String name : spec.names) {
      Path directory = spec.directory.resolve(name);
      spec.addMemberConfigLine(
          name, "promotion.notify-fifo = \"" + notifyFifoPath(directory) + "\"");
      spec.setMemberEnvironmentVariable(
          name, "JAVA_HOME", createSymlinkToJavaHome(Path.of(directory + "-java")).toString());
    }
  }

  /**
   * Waits until the launcher script of each daemon has executed Java. Call this before starting
   * keepalived.
   *
   * <p>While keepalived starts, the kernel queues the launcher's {@code exec} events. keepalived
   * 2.2.7 then reads the final command line for each event, and counts the daemon several times.
   * The daemon's children inherit the surplus, so keepalived misses the daemon's death for as long
   * as one of them lives. Under systemd, the children end with the daemon.
   */
  public static void awaitJavaProcesses(DaemonCluster cluster) {
    for (TestClusterMember member : cluster.members()) {
      cluster.awaitThat(
          member.name() + " runs Java",
          () ->
              ProcessHandle.of(member.daemonProcess().pid())
                  .flatMap(process -> process.info().command())
                  .filter(command -> command.endsWith("/bin/java"))
                  .isPresent());
    }
  }

  /**
   * Creates a symlink to the Java home. A daemon that is started through its own link has a unique
   * executable path. keepalived uses that path to tell the daemons on the test machine apart,
   * because they all have the same process name.
   */
  private static Path createSymlinkToJavaHome(Path link) throws IOException {
    return Files.createSymbolicLink(link, Path.of(System.getProperty("java.home")));
  }

  /**
   * Returns a path to {@code bin/java} that only this member's Pound simulator uses, through a new
   * symlink to the Java home. keepalived uses the path to tell the simulator apart from other Java
   * processes.
   */
  public static Path createJavaSymlinkForSimulator(TestClusterMember member) throws IOException {
    return createSymlinkToJavaHome(Path.of(member.directory() + "-pound")).resolve("bin/java");
  }

  /**
   * Returns the FIFO through which keepalived reports VRRP state changes to the member's daemon.
   */
  public static Path notifyFifoPath(TestClusterMember member) {
    return notifyFifoPath(member.directory());
  }

  private static Path notifyFifoPath(Path directory) {
    return directory.resolve("keepalived.fifo");
  }

  /**
   * Deletes the member's files for keepalived, which a real host keeps in /run and loses at a boot.
   */
  public static void deleteRunFiles(TestClusterMember member) throws IOException {
    for (String suffix :
        List.of(
            "", ".alive", ".guard", ".pid", ".stopped", ".unweighted", ".fallback", ".dropped")) {
      Files.deleteIfExists(Path.of(member.keepalivedTrackFile() + suffix));
    }
    Files.deleteIfExists(notifyFifoPath(member));
  }

  public String buildConfigText(TestClusterMember member, int vrrpPriority) {
    Path directory = member.directory();
    String text = replaceRequiredText(example, "router_id lb1", "router_id " + member.name());
    text =
        replaceRequiredText(
            text, " priority " + EXAMPLE_PRIORITY + "\n", " priority " + vrrpPriority + "\n");
    text = replaceRequiredText(text, " 10.0.0.100/24\n", " " + VIP + "/24\n");
    text =
        replaceRequiredText(
            text,
            "vrrp_notify_fifo /run/ssyncd/keepalived.fifo",
            "vrrp_notify_fifo " + notifyFifoPath(directory));
    return installLivenessCheckScript(
        text.replace(" process ssyncd\n", formatVrrpTrackProcessLines(directory + "-java"))
            .replace(" process pound\n", formatVrrpTrackProcessLines(directory + "-pound"))
            .replace("//10.0.0.100:", "//" + VIP + ":")
            .replace("/var/lib/ssyncd", member.dataDirectory().toString())
            .replace("/run/ssyncd/priority", directory.resolve("priority").toString())
            .replace("/run/ssyncd/ready", member.keepalivedTrackFile().toString())
            .replace("/run/ssyncd/keepalived.fifo.alive", member.keepalivedTrackFile() + ".alive"),
        directory);
  }

  /** Changes the example as its comments advise for {@code promotion.gate = priority}. */
  public static String forPriorityGate(String keepalivedConfig) {
    return replaceRequiredText(keepalivedConfig, " advert_int 0.03\n", " advert_int 0.1\n");
  }

  /**
   * Copies the distribution's {@code ssyncd-alive} check script into the directory, and returns the
   * keepalived configuration changed to run that copy.
   */
  public static String installLivenessCheckScript(String keepalivedConfig, Path directory) {
    String installed = "\"/etc/keepalived/ssyncd-alive ";
    if (!keepalivedConfig.contains(installed)) {
      return keepalivedConfig;
    }
    Path shipped =
        UnpackedDistribution.currentBuild().home().resolve("deploy/keepalived/ssyncd-alive");
    Path copy = directory.toAbsolutePath().resolve("ssyncd-alive");
    try {
      if (!Files.exists(copy)) {
        Files.createDirectories(directory);
        Files.copy(shipped, copy);
        Files.setPosixFilePermissions(copy, PosixFilePermissions.fromString("rwxr-xr-x"));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return keepalivedConfig.replace(installed, "\"" + copy + " ");
  }

  private static String formatVrrpTrackProcessLines(String javaHome) {
    return " process \"" + javaHome + "/bin/java\"\n    full_command\n";
  }

  private static String replaceRequiredText(String text, String oldText, String newText) {
    if (!text.contains(oldText)) {
      throw new IllegalStateException("the example does not say " + oldText.strip());
    }
    return text.replace(oldText, newText);
  }
}
