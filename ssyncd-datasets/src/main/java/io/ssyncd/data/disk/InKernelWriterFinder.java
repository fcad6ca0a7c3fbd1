package io.ssyncd.data.disk;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.ssyncd.log.io.MountInfo;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds kernel components that write to files without any process having them open: loop devices,
 * overlay mounts and NFS exports.
 */
final class InKernelWriterFinder {
  /** The exports that exportfs(8) has activated. The kernel itself only caches those in use. */
  static final Path NFS_EXPORTS = Path.of("/var/lib/nfs/etab");

  private static final Logger log = LoggerFactory.getLogger(InKernelWriterFinder.class);
  private static final Path BLOCK_DEVICES = Path.of("/sys/block");

  /**
   * A kernel component, such as a loop device, and the file or directory that it writes to.
   *
   * @param path an absolute path in the mount namespace in which the component was set up
   */
  record KernelFileWriter(String name, String path) {}

  private InKernelWriterFinder() {}

  static List<KernelFileWriter> listLoopDevices() throws IOException {
    List<KernelFileWriter> users = new ArrayList<>();
    if (!Files.isDirectory(BLOCK_DEVICES)) {
      return users;
    }
    try (DirectoryStream<Path> devices = Files.newDirectoryStream(BLOCK_DEVICES, "loop*")) {
      for (Path device : devices) {
        try {
          String file = new String(Files.readAllBytes(device.resolve("loop/backing_file")), UTF_8);
          users.add(
              new KernelFileWriter(
                  "the loop device /dev/" + device.getFileName(), file.replaceAll("\n$", "")));
        } catch (IOException e) {
          log.trace("The loop device {} is not attached to a file.", device, e);
        }
      }
    }
    return users;
  }

  /** Returns the overlay mounts and their upper directories. */
  static List<KernelFileWriter> findOverlays(List<MountInfo> mounts) {
    List<KernelFileWriter> users = new ArrayList<>();
    for (MountInfo mount : mounts) {
      String upper = mount.option("upperdir").orElse("");
      if (mount.type().equals("overlay") && upper.startsWith("/")) {
        users.add(new KernelFileWriter("the overlay at " + mount.mountPoint(), upper));
      }
    }
    return users;
  }

  /**
   * Returns the NFS exports in the given export table that contain the directory or are located
   * below it.
   */
  static List<String> findOverlappingNfsExports(Path exportTableFile, Path directory)
      throws IOException {
    String text;
    try {
      text = new String(Files.readAllBytes(exportTableFile), UTF_8);
    } catch (NoSuchFileException e) {
      log.trace("This host has no NFS server.", e);
      return List.of();
    }
    List<String> own = literalAndResolvedPaths(directory.toString());
    Set<String> exports = new LinkedHashSet<>();
    for (String line : text.lines().filter(each -> each.startsWith("/")).toList()) {
      String export = MountInfo.unescape(line.split("\\s", -1)[0]);
      for (String root : literalAndResolvedPaths(export)) {
        if (own.stream().anyMatch(each -> each.startsWith(root) || root.startsWith(each))) {
          exports.add(export);
        }
      }
    }
    return List.copyOf(exports);
  }

  /**
   * Returns a directory's path as given and with symbolic links resolved, each with a trailing
   * slash.
   */
  private static List<String> literalAndResolvedPaths(String directory) throws IOException {
    return Stream.of(directory, ProcMountInfoReader.resolveAllLinks(directory))
        .map(each -> each.endsWith("/") ? each : each + "/")
        .toList();
  }
}
