package io.ssyncd.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;

/** A control group in which the kernel enforces a memory limit, as it does for a container. */
public final class MemoryLimit implements AutoCloseable {
  private static final Path ROOT = Path.of("/sys/fs/cgroup");
  private static final String V1_CONTROLLER = ":memory:";

  private final Path group;

  /** Needs root. The limit includes the page cache, and allows no swap. */
  public MemoryLimit(long bytes) throws IOException {
    String name = "ssyncd-test-" + UUID.randomUUID();
    List<String> v1 =
        Files.readAllLines(Path.of("/proc/self/cgroup")).stream()
            .filter(line -> line.contains(V1_CONTROLLER))
            .map(line -> line.substring(line.indexOf(V1_CONTROLLER) + V1_CONTROLLER.length()))
            .toList();
    // With cgroup v2, a group that has processes cannot have children with a controller.
    group =
        Files.createDirectory(
            v1.isEmpty() ? ROOT.resolve(name) : Path.of(ROOT + "/memory" + v1.get(0), name));
    Files.writeString(
        group.resolve(v1.isEmpty() ? "memory.max" : "memory.limit_in_bytes"), "" + bytes);
    Path swap = group.resolve(v1.isEmpty() ? "memory.swap.max" : "memory.swappiness");
    if (Files.exists(swap)) {
      Files.writeString(swap, "0");
    }
  }

  /** Returns a host with this address, whose processes run within the limit. */
  public Host host(String address) {
    String join = "echo $$ >" + group.resolve("cgroup.procs") + " && exec \"$@\"";
    return new Host(address, List.of("sh", "-c", join, "sh"));
  }

  /** Call after all processes of the group have exited. */
  @Override
  public void close() throws IOException {
    Files.delete(group);
  }
}
