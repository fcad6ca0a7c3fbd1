package io.ssyncd.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Evaluates the unit's system call filter with systemd's own groups, as systemd.exec(5) does. */
class UnitSystemCallsTest {
  /** The system calls of {@code ping -c1} from iputils 20221126, recorded with strace. */
  private static final String PING =
      "access brk capget capset close connect execve exit_group futex getpid getrandom getsockname"
          + " getsockopt getuid ioctl mmap mprotect munmap newfstatat openat prctl pread64"
          + " prlimit64 read recvmsg rseq rt_sigaction rt_sigprocmask sendto set_robust_list"
          + " set_tid_address setitimer setsockopt setuid socket write";

  @Test
  void systemdUnitAllowsHooksToPingButNotToChangeUser() throws IOException {
    assumeTrue(
        ExternalCommand.findExecutable("systemd-analyze").isPresent(),
        "systemd-analyze is installed");
    Set<String> allowed = new HashSet<>();
    for (String filter : values("SystemCallFilter=")) {
      Set<String> calls = expand(List.of(filter.replace("~", "").split(" ")));
      if (filter.startsWith("~")) {
        allowed.removeAll(calls);
      } else {
        allowed.addAll(calls);
      }
    }

    assertThat(allowed)
        .contains(PING.split(" "))
        .contains("vfork", "clone", "ftruncate")
        .doesNotContain("setresuid", "setgid", "mount");
    assertThat(String.join(" ", values("CapabilityBoundingSet=")))
        .contains("CAP_NET_RAW")
        .doesNotContain("CAP_SETUID", "CAP_SETPCAP");
  }

  private static List<String> values(String key) throws IOException {
    Path unit = UnpackedDistribution.currentBuild().home().resolve("deploy/systemd/ssyncd.service");
    return Files.readAllLines(unit).stream()
        .filter(line -> line.startsWith(key))
        .map(line -> line.substring(key.length()))
        .toList();
  }

  private static Set<String> expand(List<String> names) {
    Set<String> calls = new HashSet<>();
    for (String name : names) {
      if (name.startsWith("@")) {
        String listing =
            ExternalCommand.run(List.of("systemd-analyze", "syscall-filter", name))
                .assertSuccess()
                .stdout();
        List<String> members =
            listing.lines().skip(1).map(String::strip).filter(n -> n.matches("[@\\w-]+")).toList();
        calls.addAll(expand(members));
      } else {
        calls.add(name);
      }
    }
    return calls;
  }
}
