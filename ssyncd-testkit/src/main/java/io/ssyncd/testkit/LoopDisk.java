package io.ssyncd.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import jnr.ffi.LibraryLoader;

/**
 * An ext4 file system on a loop device, which can flush slowly, fill up and lose power. Its image
 * is in memory. It is mounted only in the mount namespace of a {@link NetworkNamespace}, so even a
 * killed test leaves no mount or loop device behind. Not thread-safe.
 */
public final class LoopDisk {
  private static final PreloadLibrary SLOW_FLUSH = PreloadLibrary.compile("/disk/slow_flush.c");
  private static final String SIZE = "512M";
  private static final long EXT4_IOC_SHUTDOWN = 0x8004587dL;
  private static final int EXT4_GOING_FLAGS_NOLOGFLUSH = 2;

  /** The interface must be public because jnr-ffi generates its implementation. */
  public interface LibC {
    LibC CALLS = LibraryLoader.create(LibC.class).load("c");

    int open(String path, int flags);

    int ioctl(int fd, long request, int[] argument);

    int close(int fd);
  }

  private final String namespacePid;
  private final Path home;
  private final Path flushDelay;

  /** Creates and mounts the file system below the new directory {@code home}. */
  public LoopDisk(NetworkNamespace namespace, Path home) throws IOException {
    this.namespacePid = Long.toString(namespace.namespaceHolderPid());
    this.home = Files.createDirectory(home);
    this.flushDelay = home.resolve("flush-delay");
    setFlushDelay(Duration.ZERO);
    run(
        "mkdir memory disk; mount -t tmpfs tmpfs memory;"
            + (" mkfs.ext4 -q -m 0 -b 4096 -N 1024 -J size=4 memory/image " + SIZE + ";")
            + " mount -o loop memory/image disk");
  }

  public static boolean isAvailable() {
    return NetworkNamespace.isRunningAsRoot()
        && Files.exists(Path.of("/dev/loop-control"))
        && ExternalCommand.findExecutable("mkfs.ext4").isPresent()
        && SLOW_FLUSH.compileError().isEmpty();
  }

  /** Returns the command prefix that enters the network and mount namespaces. */
  public List<String> commandPrefix() {
    return List.of("nsenter", "-t", namespacePid, "-n", "-m", "--");
  }

  /** Returns the environment variables that subject a process to {@link #setFlushDelay}. */
  public Map<String, String> environmentVariables() {
    return SLOW_FLUSH.environment("SSYNCD_TEST_FLUSH", flushDelay);
  }

  /** Returns the root of the file system for processes that run with {@link #commandPrefix}. */
  public Path mountPoint() {
    return home.resolve("disk");
  }

  /** Returns the root of the file system for all other processes, including this one. */
  public Path root() {
    return Path.of("/proc", namespacePid, "root", mountPoint().toString());
  }

  public void setFlushDelay(Duration delay) {
    PreloadLibrary.writeNanos(flushDelay, delay);
  }

  /** Takes all free blocks. fallocate fails, but keeps the blocks that it got. */
  public void fill() {
    run("fallocate -l " + SIZE + " disk/filler || test -s disk/filler");
  }

  /** Undoes {@link #fill}. ext4 reuses the blocks only after a commit of its journal. */
  public void free() {
    run("rm disk/filler; sync disk");
  }

  /**
   * Discards all data and metadata that has not reached the device, and mounts the file system
   * again. The processes that use it must have been killed.
   */
  public void cutPower() throws IOException {
    int fd = LibC.CALLS.open(root().toString(), 0);
    int result = LibC.CALLS.ioctl(fd, EXT4_IOC_SHUTDOWN, new int[] {EXT4_GOING_FLAGS_NOLOGFLUSH});
    LibC.CALLS.close(fd);
    if (result != 0) {
      throw new IOException("Cannot shut down the file system at " + root());
    }
    // A child process that another thread is starting holds a copy of the descriptor for a moment.
    run("until umount disk; do sleep 0.1; done; mount -o loop memory/image disk");
  }

  private void run(String script) {
    List<String> command = new ArrayList<>(commandPrefix());
    command.addAll(List.of("sh", "-ec", "cd \"$0\"; " + script, home.toString()));
    ExternalCommand.run(command).assertSuccess();
  }
}
