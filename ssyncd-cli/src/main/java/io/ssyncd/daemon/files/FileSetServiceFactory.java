package io.ssyncd.daemon.files;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.cluster.FileSetClusterService;
import io.ssyncd.files.tree.DiskBlobStore;
import io.ssyncd.files.tree.DiskFileSetTree;
import io.ssyncd.log.LogConfig;
import io.ssyncd.node.ClusterService;
import java.nio.file.Path;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates the service that stores the configured file sets on this host's disk. */
public final class FileSetServiceFactory {
  private static final Logger log = LoggerFactory.getLogger(FileSetServiceFactory.class);

  private FileSetServiceFactory() {}

  /**
   * Creates the file set service without starting it. This method does not write to the disk,
   * because another daemon may still own the data directory. Every member runs the service, even a
   * member that stores no file set.
   */
  public static ClusterService create(Settings settings, List<FileSet> sets) {
    LogConfig cluster = settings.node().log();
    List<FileSet> held =
        sets.stream()
            .filter(set -> set.isReplicatedTo(cluster.member(), cluster.self().witness()))
            .toList();
    SystemdSandboxCheck sandbox = SystemdSandboxCheck.forCurrentProcess();
    held.forEach(
        set ->
            sandbox.checkForMissingPrivileges(set).ifPresent(each -> log.warn("{}", each.text())));
    Path directory = settings.node().dataDirectory().resolve("files");
    DiskBlobStore blobs =
        new DiskBlobStore(directory.resolve("blobs"), 2 * settings.minFreeBytes());
    return new FileSetClusterService(
        held, set -> new DiskFileSetTree(set, blobs), blobs, directory);
  }
}
