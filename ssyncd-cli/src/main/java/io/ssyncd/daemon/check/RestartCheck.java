package io.ssyncd.daemon.check;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.log.LogConfig;
import io.ssyncd.node.warning.HostWarning;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds changes that are valid in a configuration file, but would fail on this host at startup.
 *
 * <p>It does not detect that another program uses a new port, or that the Raft log is damaged.
 */
public final class RestartCheck {
  private RestartCheck() {}

  /**
   * Returns one message for each such change, starting with its key. Changes nothing on the host.
   * Blocks for up to two seconds if this member's address has changed.
   */
  public static List<String> findProblems(Settings running, Settings next) {
    List<String> problems = new ArrayList<>();
    LogConfig before = running.node().log();
    LogConfig after = next.node().log();
    Path data = next.node().dataDirectory();
    if (!data.equals(running.node().dataDirectory())) {
      if (!canWriteOrCreateDirectory(data)) {
        problems.add("ssyncd.data-dir names " + data + ", which cannot be a writable directory");
      }
    } else if (!after.member().equals(before.member())) {
      problems.add("ssyncd.node has changed, but " + data + " belongs to " + before.member());
    } else if (!after.cluster().equals(before.cluster())) {
      problems.add(
          "ssyncd.cluster.name has changed, but " + data + " belongs to " + before.cluster());
    }
    Path socket = next.control().socket();
    if (!socket.equals(running.control().socket())
        && !canWriteOrCreateDirectory(socket.resolveSibling(""))) {
      problems.add("ssyncd.control.socket names " + socket + ", which cannot be created");
    }
    if (!after.listenAddress().host().equals(before.listenAddress().host())
        && new MemberAddressCheck(after)
            .warnings().stream().anyMatch(HostWarning.ADDRESS_NOT_LOCAL::matches)) {
      problems.add(
          "ssyncd.cluster.%s names %s, which is not an address of this host"
              .formatted(
                  after.listen().isPresent() ? "listen" : "members." + after.member() + ".address",
                  after.listenAddress().host()));
    }
    return problems;
  }

  private static boolean canWriteOrCreateDirectory(Path directory) {
    Path existing = directory.toAbsolutePath();
    while (existing != null && !Files.exists(existing)) {
      existing = existing.getParent();
    }
    return existing != null && Files.isDirectory(existing) && Files.isWritable(existing);
  }
}
