package io.ssyncd.data.disk;

import io.ssyncd.data.DataException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Who could still write into a subvolume after it was moved: btrfs itself lets it be deleted under
 * them. Each subvolume has a device number of its own, in whatever namespace it is seen.
 */
final class SubvolumeUsers {
  private static final Logger log = LoggerFactory.getLogger(SubvolumeUsers.class);

  private static final int CAP_SYS_PTRACE = 19;

  private SubvolumeUsers() {}

  /** Whether this process may look at those of others; if not, all would seem to use nothing. */
  static boolean areVisible() throws IOException {
    return Files.readAllLines(Path.of("/proc/self/status"), StandardCharsets.ISO_8859_1).stream()
        .filter(line -> line.startsWith("CapEff:"))
        .map(line -> new BigInteger(line.substring("CapEff:".length()).strip(), 16))
        .anyMatch(effective -> effective.testBit(CAP_SYS_PTRACE));
  }

  /** Throws {@link DataException.Reason#BUSY} if a process has it open, mapped or mounted. */
  static void requireNone(Path subvolume, long number) throws IOException {
    Object device = Files.getAttribute(subvolume, "unix:dev");
    for (ProcessHandle process : ProcessHandle.allProcesses().toList()) {
      if (held(Path.of("/proc/" + process.pid()), number).stream()
          .anyMatch(file -> isOn(device, file))) {
        throw new DataException(
            DataException.Reason.BUSY,
            subvolume
                + " is in use by process "
                + process.pid()
                + process.info().command().map(name -> " (" + name + ")").orElse(""));
      }
    }
  }

  private static List<Path> held(Path process, long number) {
    List<Path> held = new ArrayList<>(List.of(process.resolve("cwd")));
    try (Stream<Path> open = Files.list(process.resolve("fd"))) {
      open.forEach(held::add);
      for (String line : Files.readAllLines(process.resolve("maps"), StandardCharsets.ISO_8859_1)) {
        if (line.contains(" rw-s ")) {
          held.add(process.resolve("map_files").resolve(line.substring(0, line.indexOf(' '))));
        }
      }
      String mounts =
          new String(Files.readAllBytes(process.resolve("mountinfo")), StandardCharsets.UTF_8);
      mounts
          .lines()
          .filter(line -> line.contains(",subvolid=" + number + ","))
          .forEach(
              line ->
                  held.add(process.resolve("root" + line.split(" ", -1)[4].translateEscapes())));
    } catch (IOException | UncheckedIOException e) {
      log.trace("{} has ended, or a security module hides it", process, e);
    }
    return held;
  }

  private static boolean isOn(Object device, Path file) {
    try {
      return device.equals(Files.getAttribute(file, "unix:dev"));
    } catch (IOException closedMeanwhile) {
      return false;
    }
  }
}
