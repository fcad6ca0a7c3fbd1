package io.ssyncd.bench;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.util.List;

/** Measures a daemon's heap usage after a full garbage collection. */
final class LiveHeapMeter {
  private LiveHeapMeter() {}

  static long measureBytes(TestClusterMember member) {
    String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    String pid = Long.toString(member.daemonProcess().pid());
    // The class histogram forces a full garbage collection. Its last line is "Total OBJECTS BYTES".
    String last =
        ExternalCommand.run(List.of(jcmd, pid, "GC.class_histogram"))
            .assertSuccess()
            .stdout()
            .lines()
            .filter(line -> line.startsWith("Total "))
            .findFirst()
            .orElseThrow(() -> new IllegalStateException("jcmd tells no total"));
    return Long.parseLong(last.strip().split(" +")[2]);
  }
}
