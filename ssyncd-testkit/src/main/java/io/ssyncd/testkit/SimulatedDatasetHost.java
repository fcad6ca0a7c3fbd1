package io.ssyncd.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * A simulated host with an empty file system that supports snapshots: btrfs on a loop device, or
 * the pool {@value #POOL} in a private zfs-fuse. A shell process holds the mount namespace and
 * cleans up when its standard input closes, even if this JVM is killed. Requires root; see {@link
 * #unavailableReason}.
 */
public final class SimulatedDatasetHost implements AutoCloseable {
  public static final String POOL = "tank";

  private static final long BYTES = 512L << 20;
  private static final String PATH = "/usr/sbin:/sbin:" + System.getenv("PATH");

  /**
   * Script that mounts the btrfs image. The kernel releases the loop device on the last unmount.
   * Discards are disabled, because with them a full disk stays full for half a minute after files
   * are deleted.
   */
  private static final String MOUNT_BTRFS =
      """
      mount -o loop,nodiscard "$disk" "$mount"
      trap 'umount -l "$mount"; rm -f "$disk"' EXIT
      """;

  private static final String BTRFS = "mkfs.btrfs -q -m single \"$disk\" >&2\n" + MOUNT_BTRFS;

  /**
   * Script that gives a copied btrfs image a new UUID and mounts it, because the kernel cannot
   * mount two file systems with the same UUID. The UUIDs of the subvolumes do not change.
   */
  private static final String BTRFS_IMAGE = "btrfstune -f -u \"$disk\" >&2\n" + MOUNT_BTRFS;

  /**
   * Script that starts zfs-fuse. It mounts a private /run and /var/lib because the socket, lock and
   * pool list of zfs-fuse have fixed paths.
   */
  private static final String ZFS =
      """
      mount -t tmpfs own /run
      mount -t tmpfs own /var/lib
      mkdir /run/zfs /run/lock /var/lib/zfs
      zfs-fuse -n --no-kstat-mount </dev/null >&2 &
      fuse=$!
      trap 'set +e; kill -9 $fuse; wait; rm -f "$disk"' EXIT
      until [ -S /run/zfs/zfs_socket ] && zpool list >&2; do kill -0 $fuse; sleep 0.05; done
      zpool create -m "$mount" %s "$disk" >&2
      """
          .formatted(POOL);

  private static final String HOLDER =
      """
      set -eu
      disk=$1 mount=$2
      trap exit HUP INT PIPE TERM
      truncate -s "$3" "$disk"
      %s
      echo ready
      read -r _ || :
      """;

  private final Process holder;
  private final Path mount;

  private SimulatedDatasetHost(Process holder, Path mount) {
    this.holder = holder;
    this.mount = mount;
  }

  /** Returns why this machine cannot run the btrfs and ZFS tests, or empty if it can. */
  public static Optional<String> unavailableReason() {
    if (!NetworkNamespace.isRunningAsRoot()) {
      return Optional.of("mounting needs root");
    }
    if (Files.exists(Path.of("/dev/zfs"))) {
      return Optional.of("this machine has a ZFS of its own, which tests leave alone");
    }
    return Stream.concat(
            Stream.of("mkfs.btrfs", "zfs-fuse")
                .filter(each -> ExternalCommand.findExecutable(each).isEmpty()),
            Stream.of("/dev/loop-control", "/dev/fuse")
                .filter(each -> !Files.exists(Path.of(each))))
        .findFirst()
        .map(what -> "there is no " + what + ": see scripts/install-packages long-tests");
  }

  /**
   * Creates a simulated host with a 512 MiB btrfs file system. The directory is created if
   * necessary, and no other host may use it.
   */
  public static SimulatedDatasetHost createWithBtrfs(Path dir) {
    return createWithBtrfs(dir, BYTES);
  }

  /**
   * Creates a host with a btrfs file system of the given size, at least 128 MiB, in a sparse file.
   */
  public static SimulatedDatasetHost createWithBtrfs(Path dir, long sizeBytes) {
    return createInNewMountNamespace(dir.toAbsolutePath(), sizeBytes, BTRFS);
  }

  /** Creates a host from a copy of a disk image that {@link #saveBtrfsImage} wrote. */
  public static SimulatedDatasetHost createFromBtrfsImage(Path dir, Path image) {
    try {
      copySparse(image, Files.createDirectories(dir).resolve("disk"));
      return createInNewMountNamespace(dir.toAbsolutePath(), Files.size(image), BTRFS_IMAGE);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Makes the btrfs file system read-only and copies its disk to a sparse file. */
  public void saveBtrfsImage(Path image) {
    run("btrfs", "filesystem", "sync", mount.toString()).assertSuccess();
    // Run fstrim to zero the unused blocks, so that the disk image compresses well.
    run("fstrim", mount.toString()).assertSuccess();
    run("mount", "-o", "remount,ro", mount.toString()).assertSuccess();
    copySparse(mount.resolveSibling("disk"), image);
  }

  private static void copySparse(Path from, Path to) {
    ExternalCommand.run(List.of("cp", "--sparse=always", from.toString(), to.toString()))
        .assertSuccess();
  }

  /**
   * Creates a simulated host with a 512 MiB ZFS pool. The directory is created if necessary, and no
   * other host may use it.
   */
  public static SimulatedDatasetHost createWithZfs(Path dir) {
    return createWithZfs(dir, BYTES);
  }

  /** Creates a host with a ZFS pool of the given size, at least 128 MiB, in a sparse file. */
  public static SimulatedDatasetHost createWithZfs(Path dir, long sizeBytes) {
    return createInNewMountNamespace(dir.toAbsolutePath(), sizeBytes, ZFS);
  }

  private static SimulatedDatasetHost createInNewMountNamespace(
      Path dir, long sizeBytes, String mountScript) {
    try {
      Path mount = Files.createDirectories(dir.resolve("mnt"));
      Path log = dir.resolve("host.log");
      ProcessBuilder builder =
          new ProcessBuilder(
              "unshare", "-m", "sh", "-c", HOLDER.formatted(mountScript), "data-host");
      builder
          .command()
          .addAll(
              List.of(dir.resolve("disk").toString(), mount.toString(), Long.toString(sizeBytes)));
      builder.environment().put("PATH", PATH);
      Process holder = builder.redirectError(log.toFile()).start();
      if (holder.inputReader(StandardCharsets.UTF_8).readLine() == null) {
        throw new IOException("no file system at " + mount + ": " + Files.readString(log));
      }
      return new SimulatedDatasetHost(holder, mount);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Returns the prefix that runs a command in this host's mount namespace, with {@code zfs} and
   * {@code btrfs} on the PATH.
   */
  public List<String> commandPrefixToEnterMountNamespace() {
    return List.of("nsenter", "-t", Long.toString(holder.pid()), "-m", "--", "env", "PATH=" + PATH);
  }

  /** Returns the file system's mount point inside the host's mount namespace. */
  public Path mountPoint() {
    return mount;
  }

  /**
   * Converts an absolute path in the host's mount namespace to a path that this process can open.
   */
  public Path toPathOutsideMountNamespace(Path pathInNamespace) {
    return Path.of("/proc/" + holder.pid() + "/root", pathInNamespace.toString());
  }

  /** Runs a program in the host's mount namespace. */
  public ExternalCommand.ExitCodeAndOutput run(String... command) {
    return ExternalCommand.run(
        Stream.concat(commandPrefixToEnterMountNamespace().stream(), Stream.of(command)).toList());
  }

  /**
   * Unmounts and deletes the file system. The caller must first stop any programs that it started
   * on this host.
   */
  @Override
  public void close() {
    try {
      holder.getOutputStream().close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    holder.onExit().orTimeout(ExternalCommand.DEFAULT_TIMEOUT.toSeconds(), TimeUnit.SECONDS).join();
  }
}
