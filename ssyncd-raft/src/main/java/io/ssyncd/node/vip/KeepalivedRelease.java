package io.ssyncd.node.vip;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads the release of a running keepalived from its program file, without executing it. */
final class KeepalivedRelease {
  private static final Pattern BANNER = Pattern.compile("Keepalived v(\\d+\\.\\d+\\.\\d+)");

  /**
   * A dump crashes 2.3.0 to 2.3.2 if an instance has no interface (fixed by keepalived's commit
   * 2e2961de). Releases before 2.1.0 can crash while they dump garp_delay (56ea40b5).
   */
  private static final Pattern CRASHING = Pattern.compile("2\\.3\\.[012]|(2\\.0|[01])\\..*");

  private static final int MAX_PROGRAM_BYTES = 4 << 20;

  private KeepalivedRelease() {}

  /**
   * @param process the process's directory in /proc
   * @throws IOException if the release is unknown, or if a dump can crash it
   */
  static void requireSafeToDump(Path process, Instant started) throws IOException {
    Matcher banner = BANNER.matcher(read(findProgram(process, started)));
    if (!banner.find()) {
      throw unknown("its program file names no release");
    }
    if (CRASHING.matcher(banner.group(1)).matches()) {
      throw new IOException(
          "a dump can crash keepalived " + banner.group(1) + "; upgrade to 2.3.3 or later");
    }
  }

  /** Without CAP_SYS_PTRACE, the kernel hides the link exe but not the command line. */
  private static Path findProgram(Path process, Instant started) throws IOException {
    if (Files.isReadable(process.resolve("exe"))) {
      return process.resolve("exe");
    }
    String command = read(process.resolve("cmdline")).split("\0", 2)[0];
    if (!command.matches("/\\p{Print}+") || !Files.isRegularFile(Path.of(command))) {
      throw unknown("it was not started by an absolute path that ssyncd can read");
    }
    Path program = Path.of(command);
    FileTime changed = (FileTime) Files.getAttribute(program, "unix:ctime");
    // The start time is up to a second early, because the kernel rounds the boot time down.
    if (changed.toInstant().isAfter(started.plusMillis(1_100))) {
      throw unknown(program + " has changed since it started; restart keepalived");
    }
    return program;
  }

  private static IOException unknown(String cause) {
    return new IOException("keepalived may be a release that a dump crashes, because " + cause);
  }

  private static String read(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return new String(in.readNBytes(MAX_PROGRAM_BYTES), ISO_8859_1);
    }
  }
}
