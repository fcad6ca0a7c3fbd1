package io.ssyncd.ctl.status;

import io.ssyncd.log.process.ChildProcess;
import io.ssyncd.log.process.ProcessLauncher;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Collects host information for the support archive by reading kernel files and running read-only
 * commands.
 */
final class HostDiagnostics {
  /** The maximum number of bytes collected from the end of a log file or of a command's output. */
  static final int MAX_BYTES = 16 * 1024 * 1024;

  private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(20);

  /** The files in /proc and /sys that help to diagnose session replication problems. */
  private static final List<String> KERNEL_FILES =
      List.of(
          "/proc/version",
          "/proc/uptime",
          "/proc/loadavg",
          "/proc/meminfo",
          "/proc/pressure/cpu",
          "/proc/pressure/io",
          "/proc/pressure/memory",
          "/proc/sys/fs/file-max",
          "/proc/sys/kernel/pid_max",
          "/proc/sys/kernel/sched_rt_runtime_us",
          "/proc/sys/net/core/rmem_max",
          "/proc/sys/net/core/somaxconn",
          "/proc/sys/net/core/wmem_max",
          "/proc/sys/net/ipv4/ip_nonlocal_bind",
          "/proc/sys/net/ipv4/conf/all/arp_announce",
          "/proc/sys/net/ipv4/conf/all/arp_ignore",
          "/proc/sys/net/netfilter/nf_conntrack_count",
          "/proc/sys/net/netfilter/nf_conntrack_events",
          "/proc/sys/net/netfilter/nf_conntrack_max",
          "/proc/sys/vm/dirty_background_ratio",
          "/proc/sys/vm/dirty_ratio",
          "/proc/sys/vm/overcommit_memory",
          "/proc/sys/vm/swappiness",
          "/sys/devices/system/clocksource/clocksource0/current_clocksource",
          "/sys/kernel/mm/transparent_hugepage/enabled",
          "/sys/module/xt_recent/version",
          "/sys/module/xt_recent/parameters/ip_list_tot",
          "/sys/module/xt_recent/parameters/ip_pkt_list_tot");

  private static final List<List<String>> VERSION_COMMANDS =
      List.of(
          List.of("cat", "/etc/os-release"),
          List.of("systemctl", "--version"),
          List.of("keepalived", "--version"),
          List.of("pound", "-V"),
          List.of("haproxy", "-v"),
          List.of("nft", "--version"),
          List.of("conntrack", "--version"));

  private HostDiagnostics() {}

  /** Returns the path and content of each kernel file, or a note if the file is unreadable. */
  static String readKernelSettings() {
    StringBuilder all = new StringBuilder();
    for (String file : KERNEL_FILES) {
      try {
        all.append(file).append(": ").append(Files.readString(Path.of(file)).strip()).append('\n');
      } catch (IOException e) {
        all.append(file).append(" cannot be read\n");
      }
    }
    return all.toString();
  }

  /**
   * Returns the versions of the JVM, the operating system and related programs such as keepalived
   * and Pound.
   */
  static String readSoftwareVersions() {
    StringBuilder all = new StringBuilder();
    for (String property : List.of("java.vm.name", "java.runtime.version", "os.arch")) {
      all.append(property).append(": ").append(System.getProperty(property)).append('\n');
    }
    for (List<String> command : VERSION_COMMANDS) {
      all.append("\n$ ").append(String.join(" ", command)).append('\n');
      try {
        all.append(runAndCaptureOutput(command));
      } catch (IOException e) {
        all.append("The program is not installed or did not respond.\n");
      }
    }
    return all.toString();
  }

  /**
   * Runs a command and returns at most the last {@link #MAX_BYTES} bytes of its combined standard
   * output and standard error.
   *
   * @throws IOException if the command cannot be started or times out
   */
  static String runAndCaptureOutput(List<String> command) throws IOException {
    try (ChildProcess child =
            new ProcessLauncher(command).mergeErrorsIntoOutput().readInputFromDevNull().start();
        InputStream in = child.process().getInputStream()) {
      child.killAfter(COMMAND_TIMEOUT);
      String text = decodeCompleteLines(readLastBytes(in));
      if (child.hasKillTimeoutExpired()) {
        throw new IOException(
            command.get(0) + " did not exit within " + COMMAND_TIMEOUT.toSeconds() + " s");
      }
      return text;
    }
  }

  private static byte[] readLastBytes(InputStream in) throws IOException {
    byte[] last = in.readNBytes(MAX_BYTES);
    for (byte[] next = in.readNBytes(MAX_BYTES); next.length > 0; next = in.readNBytes(MAX_BYTES)) {
      int kept = last.length - next.length;
      System.arraycopy(last, next.length, last, 0, kept);
      System.arraycopy(next, 0, last, kept, next.length);
    }
    return last;
  }

  /** Returns at most the last {@link #MAX_BYTES} bytes of a file, decoded as UTF-8. */
  static String readTail(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      in.skipNBytes(Math.max(0, Files.size(file) - MAX_BYTES));
      return decodeCompleteLines(in.readNBytes(MAX_BYTES));
    }
  }

  /**
   * Decodes the end of a log as UTF-8. If the log was cut at the size limit, drops the first line,
   * which may be incomplete. The cut may have removed the prefix that marks text in that line as
   * confidential, so the text would reach the support archive unredacted.
   */
  private static String decodeCompleteLines(byte[] tail) {
    String text = new String(tail, StandardCharsets.UTF_8);
    if (tail.length < MAX_BYTES) {
      return text;
    }
    int firstLineEnd = text.indexOf('\n');
    return firstLineEnd < 0 ? "" : text.substring(firstLineEnd + 1);
  }
}
