package io.ssyncd.node.vip;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/** Gives access to the keepalived of this network namespace, so that tests can replace it. */
public interface KeepalivedDumpSource {
  /**
   * Returns the inode numbers of the open VRRP sockets. keepalived opens new sockets at each start
   * and reload, so its configuration is unchanged while this set is.
   */
  Set<String> vrrpSockets() throws IOException;

  /**
   * Makes keepalived write its dump, and waits a few seconds for it. keepalived logs each request.
   *
   * @param extraDirectories where to look for the dump besides the usual directories. The first one
   *     also keeps the record of a crash.
   * @throws IOException with a message for operators, if the dump is unavailable
   */
  KeepalivedDump requestDump(List<Path> extraDirectories) throws IOException, InterruptedException;
}
