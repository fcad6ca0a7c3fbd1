package io.ssyncd.bench;

import java.io.IOException;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

/**
 * One reading of a process's counters in {@code /proc}. Reading them does not wake the process.
 *
 * @param cpuTicks user and system time, including exited threads and child processes
 * @param wakeUpsByThread the voluntary context switches of each live thread
 * @param writtenBytes the size of the page cache that the process has dirtied, through system calls
 *     or memory mappings. A page counts again after each sync. The file system's journal is
 *     excluded.
 */
record ProcessCounters(
    long pid, long nanos, long cpuTicks, Map<Path, Long> wakeUpsByThread, long writtenBytes) {
  private static final double TICKS_PER_SECOND = 100;
  private static final int PAGE_BYTES = 4096;

  /**
   * What a process used between two readings, and its memory at the second. 100 percent is one
   * core.
   */
  record Usage(
      double cpuPercent,
      double wakeUpsPerSecond,
      double writtenBytesPerSecond,
      double residentMib,
      double privateMib) {}

  static ProcessCounters read(long pid) throws IOException {
    Path process = Path.of("/proc", Long.toString(pid));
    Map<Path, Long> wakeUps = readWakeUps(process);
    long ticks = readCpuTicks(pid);
    return new ProcessCounters(
        pid, System.nanoTime(), ticks, wakeUps, readField(process.resolve("io"), "write_bytes:"));
  }

  /** Returns the CPU time of a process and of its descendants, whether they have exited or not. */
  static double cpuSecondsWithDescendants(long pid) throws IOException {
    long ticks = readCpuTicks(pid);
    for (ProcessHandle child : ProcessHandle.of(pid).orElseThrow().descendants().toList()) {
      try {
        ticks += readCpuTicks(child.pid());
      } catch (IOException e) {
        if (child.isAlive()) {
          throw e;
        }
        // The child has exited, so its parent's counters now include it.
        return cpuSecondsWithDescendants(pid);
      }
    }
    return ticks / TICKS_PER_SECOND;
  }

  private static long readCpuTicks(long pid) throws IOException {
    String stat = Files.readString(Path.of("/proc", Long.toString(pid), "stat"));
    // The name may contain spaces. After it, fields 11 to 14 are utime, stime, cutime and cstime.
    String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
    return Arrays.stream(fields, 11, 15).mapToLong(Long::parseLong).sum();
  }

  /** Returns the usage since this reading. The wake-ups of threads that have exited are missing. */
  Usage usageUntilNow() throws IOException {
    ProcessCounters now = read(pid);
    double seconds = (now.nanos - nanos) / 1e9;
    long wakeUps =
        now.wakeUpsByThread.entrySet().stream()
            .mapToLong(
                thread -> thread.getValue() - wakeUpsByThread.getOrDefault(thread.getKey(), 0L))
            .sum();
    Path status = Path.of("/proc", Long.toString(pid), "status");
    return new Usage(
        (now.cpuTicks - cpuTicks) / TICKS_PER_SECOND / seconds * 100,
        wakeUps / seconds,
        (now.writtenBytes - writtenBytes) / seconds,
        readField(status, "VmRSS:") / 1024.0,
        readField(status, "RssAnon:") / 1024.0);
  }

  /**
   * Throws unless the kernel counts repeated writes to a memory-mapped file in the directory. On
   * tmpfs, for example, every product would appear to write nothing.
   */
  static void requireMappedWritesAreCounted(Path directory) throws IOException {
    Path io = Path.of("/proc/thread-self/io");
    Path file = Files.createTempFile(directory, "mapped", "");
    try (FileChannel channel =
        FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      MappedByteBuffer page = channel.map(FileChannel.MapMode.READ_WRITE, 0, PAGE_BYTES);
      for (int i = 0; i < 3; i++) {
        long before = readField(io, "write_bytes:");
        page.put((byte) 1);
        page.force();
        if (readField(io, "write_bytes:") - before < PAGE_BYTES) {
          throw new IOException(
              "The kernel does not count disk writes in "
                  + directory
                  + ". Set TMPDIR to a directory on a disk.");
        }
      }
    } finally {
      Files.delete(file);
    }
  }

  private static Map<Path, Long> readWakeUps(Path process) throws IOException {
    Map<Path, Long> wakeUps = new HashMap<>();
    try (DirectoryStream<Path> threads = Files.newDirectoryStream(process.resolve("task"))) {
      for (Path thread : threads) {
        try {
          wakeUps.put(thread, readField(thread.resolve("status"), "voluntary_ctxt_switches:"));
        } catch (IOException e) {
          // A thread may exit after it was listed.
          if (Files.exists(thread)) {
            throw e;
          }
        }
      }
    }
    return wakeUps;
  }

  static long readField(Path file, String label) throws IOException {
    for (String line : Files.readAllLines(file, StandardCharsets.ISO_8859_1)) {
      if (line.startsWith(label)) {
        return Long.parseLong(line.substring(label.length()).replace("kB", "").strip());
      }
    }
    throw new IOException(file + " has no " + label);
  }
}
