package io.ssyncd.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that the launchers use matching class data sharing (CDS) archives, and still work if the
 * archives are missing or corrupt.
 */
@Tag("packaging")
class ClassArchiveTest {
  /** The daemon's main class is not archived, because verifying it needs picocli. */
  private static final String DAEMON_CLASS = "io.ssyncd.log.LogRefusedException";

  @TempDir Path dir;
  private Path home;

  @BeforeEach
  void install() throws Exception {
    // The training run creates Unix sockets below this directory, whose path is too long for them.
    home = dir.resolve("installed-" + "x".repeat(100));
    run(
        List.of("cp", "-r", UnpackedDistribution.currentBuild().home().toString(), home.toString()),
        0);
  }

  @Test
  void firstRunCreatesCdsArchivesForInstalledJvm() throws Exception {
    assertThat(archives()).as("those of the build came along, and are of its place").hasSize(2);
    run(List.of("rm", "-r", home.resolve("lib/cds").toString()), 0);
    assertProgramsPrintVersion();
    // The launcher creates the CDS archives in the background at the lowest priority, so allow
    // several minutes.
    await()
        .atMost(Duration.ofMinutes(5))
        .until(() -> archives().size() == 2 && !isArchiveCreationRunning());
    assertThat(classLoadLogLine("ssyncdctl", "io.ssyncd.ctl.Main")).contains("shared objects file");
    assertThat(classLoadLogLine("ssyncd", DAEMON_CLASS)).contains("shared objects file");
  }

  /** Each package upgrade creates the archives beside the balancer's running keepalived. */
  @Test
  void archivesAreCreatedBesideARunningKeepalived() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    assumeTrue(KeepalivedProcess.isInstalled(), "there is a keepalived");
    run(List.of("rm", "-r", home.resolve("lib/cds").toString()), 0);
    try (BalancerNetwork network = BalancerNetwork.createWithBalancers(1);
        KeepalivedProcess keepalived =
            new KeepalivedProcess(network.namespaces().get(0), dir.resolve("keepalived"))) {
      keepalived
          .writeConfigFile(
              """
              vrrp_instance shop {
                interface eth0
                virtual_router_id 51
                virtual_ipaddress {
                  10.0.0.100/24
                }
              }
              """)
          .start();
      await()
          .atMost(Duration.ofSeconds(30))
          .until(() -> keepalived.readLog().contains("Entering BACKUP STATE"));

      List<String> command = new ArrayList<>(network.hosts().get(0).commandPrefix());
      command.addAll(List.of("sh", home.resolve("lib/archive.sh").toString()));
      run(command, 0);

      assertThat(archives()).hasSize(2);
      assertThat(keepalived.readLog()).doesNotContain("Printing VRRP data");
    }
  }

  /** JDK-8342303 crashes the JVM only with archived classes that are older than Java 6. */
  @Test
  @Tag("short")
  void daemonArchivesNoJarWithOldClasses() throws Exception {
    String script =
        "home=$0; . \"$home/lib/cds.sh\"; classes_of ssyncd; printf %s \"$archived_path\"";
    String[] jars =
        runExpectingExit(new ProcessBuilder("sh", "-c", script, home.toString()), 0).split(":", -1);
    assertThat(jars).hasSizeGreaterThan(40);
    for (String jar : jars) {
      try (ZipFile zip = new ZipFile(jar)) {
        for (ZipEntry entry :
            zip.stream().filter(each -> each.getName().endsWith(".class")).toList()) {
          try (InputStream in = zip.getInputStream(entry)) {
            int majorVersion = ByteBuffer.wrap(in.readNBytes(8)).getShort(6);
            assertThat(majorVersion)
                .as("the format of %s; list %s in lib/cds.sh", entry, jar)
                .isGreaterThanOrEqualTo(50);
          }
        }
      }
    }
  }

  @Test
  void daemonsSurviveHandoversDuringAFlightRecording() throws Exception {
    String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setEnvironmentVariable("SSYNCD_JAVA_OPTS", "-Djava.io.tmpdir=" + dir);
    run(List.of("sh", UnpackedDistribution.currentBuild().home() + "/lib/archive.sh"), 0);
    try (DaemonCluster cluster = spec.build().start()) {
      cluster.awaitLeader();
      for (TestClusterMember member : cluster.members()) {
        String pid = Long.toString(member.daemonProcess().pid());
        assertThat(Files.readString(Path.of("/proc", pid, "maps"))).contains("/cds/ssyncd-");
        assertThat(runExpectingExit(new ProcessBuilder(jcmd, pid, "JFR.start"), 0))
            .contains("Started recording");
      }
      for (TestClusterMember member : cluster.members()) {
        cluster.awaitThat("a handover", () -> member.runCtl("switch", "master").exitCode() == 0);
      }
      cluster.awaitReplicatedStateConvergence();
      assertThat(cluster.members()).allMatch(TestClusterMember::isAlive);
    }
  }

  @Test
  void failedBuildIsRetriedAfterAnHour() throws Exception {
    ProcessBuilder starved = new ProcessBuilder("sh", home.resolve("lib/archive.sh").toString());
    starved.environment().put("_JAVA_OPTIONS", "-Xmx1k");
    assertThat(runExpectingExit(starved, 1)).contains("tries again");
    assertThat(archives()).isEmpty();
    Path unfinished = home.resolve("lib/cds/unfinished-" + Runtime.version().feature());
    FileTime failedAt = Files.getLastModifiedTime(unfinished);
    assertProgramsPrintVersion();
    assertThat(Files.getLastModifiedTime(unfinished)).as("the last attempt").isEqualTo(failedAt);

    Files.setLastModifiedTime(
        unfinished, FileTime.from(failedAt.toInstant().minus(Duration.ofMinutes(62))));
    assertProgramsPrintVersion();

    await().atMost(Duration.ofMinutes(3)).until(() -> Files.notExists(unfinished));
    assertThat(classLoadLogLine("ssyncd", DAEMON_CLASS)).contains("shared objects file");
    assertThat(classLoadLogLine("ssyncd", " picocli.CommandLine ")).contains("/lib/picocli-");
  }

  private boolean isArchiveCreationRunning() throws IOException {
    try (Stream<Path> files = Files.list(home.resolve("lib/cds"))) {
      return files.anyMatch(file -> file.getFileName().toString().startsWith("making"));
    }
  }

  /** Regression test: JDK 25 crashed when the header of a CDS archive was corrupt. */
  @Test
  void programsRunWithMissingOrCorruptCdsArchive() throws Exception {
    run(List.of("sh", home.resolve("lib/archive.sh").toString()), 0);
    for (Path archive : archives()) {
      byte[] intact = Files.readAllBytes(archive);
      for (double fraction : new double[] {0, 0.00001, 0.2, 0.5, 0.99}) {
        int offset = (int) (intact.length * fraction);
        byte[] flipped = intact.clone();
        flipped[offset] ^= 0x5a;
        for (byte[] damaged : List.of(flipped, Arrays.copyOf(intact, offset))) {
          Files.write(archive, damaged);
          assertProgramsPrintVersion();
        }
      }
    }
    for (Path archive : archives()) {
      Files.delete(archive);
    }
    assertProgramsPrintVersion();
  }

  @Test
  void scriptReplacesOnlyADamagedArchive() throws Exception {
    List<String> script = List.of("sh", home.resolve("lib/archive.sh").toString());
    run(script, 0);
    List<Path> archives = archives().stream().sorted().toList();
    Path daemonArchive = archives.get(0);
    Path toolArchive = archives.get(1);
    FileTime toolArchiveTime = Files.getLastModifiedTime(toolArchive);
    Files.write(daemonArchive, Arrays.copyOf(Files.readAllBytes(daemonArchive), 1 << 20));

    run(script, 0);

    assertThat(classLoadLogLine("ssyncd", DAEMON_CLASS)).contains("shared objects file");
    assertThat(Files.getLastModifiedTime(toolArchive)).isEqualTo(toolArchiveTime);
  }

  private void assertProgramsPrintVersion() throws Exception {
    for (String program : List.of("ssyncdctl", "ssyncd")) {
      assertThat(runExpectingExit(builder(program), 0)).as(program).matches("ssyncd \\d\\S+\n");
    }
  }

  /** Runs the program and returns the JVM's log line that shows where the class was loaded from. */
  private String classLoadLogLine(String program, String type) throws Exception {
    Path log = dir.resolve("classes");
    ProcessBuilder builder = builder(program);
    String options = program.toUpperCase(Locale.ROOT) + "_JAVA_OPTS";
    builder.environment().put(options, "-Xlog:class+load:file=" + log);
    runExpectingExit(builder, 0);
    try (Stream<String> lines = Files.lines(log)) {
      return lines.filter(line -> line.contains(type)).findFirst().orElse("");
    }
  }

  private List<Path> archives() throws IOException {
    if (!Files.isDirectory(home.resolve("lib/cds"))) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(home.resolve("lib/cds"))) {
      return files.filter(file -> file.toString().endsWith(".jsa")).toList();
    }
  }

  /**
   * Prepares a {@code --version} run, at a raised priority if the test runs as root. The launcher
   * builds CDS archives at nice +19, which would take too long beside other tests.
   */
  private ProcessBuilder builder(String program) {
    String path = home.resolve("bin").resolve(program).toString();
    return "root".equals(System.getProperty("user.name"))
        ? new ProcessBuilder("nice", "-n", "-19", path, "--version")
        : new ProcessBuilder(path, "--version");
  }

  private void run(List<String> command, int exit) throws Exception {
    runExpectingExit(new ProcessBuilder(command), exit);
  }

  private static String runExpectingExit(ProcessBuilder builder, int exit) throws Exception {
    Process process = builder.redirectErrorStream(true).start();
    process.getOutputStream().close();
    String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor(90, TimeUnit.SECONDS)).isTrue();
    assertThat(process.exitValue()).as(out).isEqualTo(exit);
    return out;
  }
}
