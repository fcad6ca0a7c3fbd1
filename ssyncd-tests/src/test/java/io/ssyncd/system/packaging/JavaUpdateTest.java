package io.ssyncd.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * A daemon runs on a private copy of the JDK, which is then deleted. That is stricter than a
 * package update: it exposes the spawn helper and every library or file that the JVM loads lazily.
 */
@Tag("packaging")
@ExtendWith(ShowsLogsOnFailure.class)
class JavaUpdateTest {
  private static final List<String> PROGRAMS = List.of("hook", "check", "reload", "zfs");

  @TempDir Path dir;

  @Test
  void hooksStillRunAfterDaemonsJdkIsDeleted() throws IOException {
    assumeTrue(
        NetworkNamespace.isRunningAsRoot(), "the check of a file set needs a mount namespace");
    Path jdk = copyJdk();
    Path set = Files.createDirectory(dir.resolve("web"));
    Path bin = Files.createDirectory(dir.resolve("bin"));
    for (String name : PROGRAMS) {
      String script =
          "#!/bin/sh\nenv >%1$s.$$ && mv %1$s.$$ %1$s\n[ %2$s != zfs ]\n"
              .formatted(environmentFile(name), name);
      Files.setPosixFilePermissions(
          Files.writeString(bin.resolve(name), script),
          PosixFilePermissions.fromString("rwxr-xr-x"));
    }
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1", "w")
            .markAsWitness("w")
            .enableTls()
            .addConfigLine("files.sets.web { path = \"%s\", collect = by-hand }".formatted(set))
            .addConfigLine(
                "files.sets.web { check = [\"%1$s/check\"], reload = [\"%1$s/reload\"] }"
                    .formatted(bin))
            .addConfigLine("data.sets.www { zfs = tank/www, copies = tank/ssyncd }")
            .addMemberConfigLine("lb1", "hooks.any = \"%s/hook\"".formatted(bin))
            .addMemberConfigLine("lb1", "metrics.listen = off # until the reload")
            .setMemberEnvironmentVariable("lb1", "JAVA_HOME", jdk.toString())
            .setMemberEnvironmentVariable("lb1", "PATH", bin + ":" + System.getenv("PATH"))
            .setMemberEnvironmentVariable("lb1", "NOTIFY_SOCKET", dir.resolve("notify").toString())
            .setMemberEnvironmentVariable("lb1", "WATCHDOG_USEC", "30000000")
            .setMemberEnvironmentVariable("lb1", "WATCHDOG_PID", "1");
    try (DaemonCluster cluster = spec.build()) {
      TestClusterMember member = cluster.member("lb1").start();
      cluster.awaitThat("lb1 has started", () -> member.status().isPresent());

      ExternalCommand.run(List.of("rm", "-r", jdk.toString())).assertSuccess();
      for (String name : PROGRAMS) {
        Files.deleteIfExists(environmentFile(name));
      }

      cluster.start("w");
      Files.writeString(set.resolve("main"), "text");
      cluster.awaitThat(
          "there is a quorum",
          () -> member.status().filter(status -> status.path("quorum").asBoolean()).isPresent());
      cluster.awaitThat(
          "a version is live", () -> member.runCtl("files", "write", "web").exitCode() == 0);
      assertThat(member.runCtl("data", "start", "www").exitCode()).as("this zfs fails").isNotZero();
      for (String name : PROGRAMS) {
        cluster.awaitThat(name + " has run", () -> Files.exists(environmentFile(name)));
        assertThat(environmentFile(name)).content().doesNotContain("NOTIFY_SOCKET", "WATCHDOG_");
      }

      String metrics = member.host().address() + ":7780";
      member.replaceInConfigFile("off # until the reload", "\"" + metrics + "\"");
      member.runCtl("reload").assertSuccess();
      assertThat(get("http://" + metrics + "/metrics")).contains("ssyncd_applied_index");
      assertThat(member.readDaemonLog())
          .doesNotContain("LinkError", "NoClassDefFound", "spawn helper");
    }
  }

  /** Returns the file into which the named test script writes its environment variables. */
  private Path environmentFile(String program) {
    return dir.resolve(program + ".env");
  }

  /**
   * Copies the running JDK. Symbolic links are dereferenced, so that the copy does not use the
   * installed JDK's configuration.
   */
  private Path copyJdk() throws IOException {
    Path copy = Files.createDirectory(dir.resolve("jdk"));
    String script =
        "tar -C \"$0\" -ch --ignore-failed-read --exclude=src.zip --exclude=ct.sym"
            + " bin conf lib release | tar -C \"$1\" -x";
    ExternalCommand.run(
            List.of("sh", "-c", script, System.getProperty("java.home"), copy.toString()))
        .assertSuccess();
    return copy;
  }

  private static String get(String url) throws IOException {
    try (InputStream in = URI.create(url).toURL().openConnection(Proxy.NO_PROXY).getInputStream()) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
  }
}
