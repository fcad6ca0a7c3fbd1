package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.vip.KeepalivedDump.Link;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests where the dump is expected, and which files count as the response to a request. */
class KeepalivedDumpReaderTest {
  private static final String TEXT = RecordedKeepalived.text();
  private static final KeepalivedDump DUMP = KeepalivedDump.parse(TEXT).orElseThrow();

  @TempDir Path directory;
  private Map<Path, Map<String, Object>> before = Map.of();
  private Set<Link> links = DUMP.links();
  private List<KeepalivedDump.Instance> known = List.of();

  private KeepalivedDump read() throws IOException, InterruptedException {
    return KeepalivedDumpReader.awaitDump(
        MemberRuntime.system(), Set.of(directory), before, links, known, Duration.ZERO);
  }

  private Path write(String name, String text) throws IOException {
    return Files.writeString(directory.resolve(name), text);
  }

  @Test
  void expectsTheDumpInTheShippedDirectoryIfTheEnvironmentIsHidden() throws IOException {
    Path shipped = Files.createDirectory(directory.resolve("shm"));
    assertThat(expectedDirectory(shipped)).as("without an earlier dump").hasToString("/tmp");
    write("shm/keepalived.data", TEXT);
    assertThat(expectedDirectory(shipped)).isEqualTo(shipped);

    write("environ", "LANG=C\0");
    assertThat(expectedDirectory(shipped)).hasToString("/tmp");
    write("environ", "LANG=C\0TMPDIR=/var/tmp\0");
    assertThat(expectedDirectory(shipped)).hasToString("/var/tmp");
  }

  private Path expectedDirectory(Path shipped) throws IOException {
    return KeepalivedDumpReader.findDumpDirectories(directory, shipped).iterator().next();
  }

  @Test
  void dropInLetsNoOtherUserWriteToRun() throws Exception {
    List<String> unit = Files.readAllLines(Path.of("../deploy/systemd/keepalived.conf"));
    assertThat(unit).contains("Environment=TMPDIR=" + KeepalivedDumpReader.SHIPPED_TMPDIR);
    String command =
        unit.stream()
            .filter(line -> line.startsWith("ExecStartPre="))
            .map(line -> line.replace("ExecStartPre=", "").replace(" /run/", " run/"))
            .findFirst()
            .orElseThrow();

    ProcessBuilder shell = new ProcessBuilder("/bin/sh", "-c", "umask 022; " + command);
    assertThat(shell.directory(directory.toFile()).start().waitFor()).isZero();

    assertThat(KeepalivedDumpReader.SHIPPED_TMPDIR.startsWith("/run")).isFalse();
    assertThat(directory.resolve("run/ssyncd")).isEmptyDirectory();
    assertThat(modeOf(directory.resolve("run/ssyncd"))).isEqualTo("755");
  }

  private static String modeOf(Path file) throws IOException {
    return Integer.toOctalString((int) Files.getAttribute(file, "unix:mode") & 01777);
  }

  @Test
  void ignoresAnOldDumpAndFindsANewOneWithAnInstanceSuffix() throws Exception {
    write("keepalived.data", TEXT);
    before = KeepalivedDumpReader.listDumps(Set.of(directory));
    assertThatIOException().isThrownBy(this::read).withMessageContaining("wrote no");
    write("keepalived.blue_lb.data", TEXT);
    assertThat(read()).isEqualTo(DUMP);
  }

  @Test
  void rejectsTheDumpOfAnotherNamespaceOrDaemon() throws IOException {
    write("keepalived.data", TEXT);
    known = DUMP.instances();
    assertThatIOException().isThrownBy(this::read).withMessageContaining("another keepalived");
    known = List.of();
    links = Set.of(new Link("eth0", 3, "02:00:00:00:99:99"));
    assertThatIOException().isThrownBy(this::read).withMessageContaining("another keepalived");
  }

  @Test
  void rejectsAnIncompleteDumpWithoutQuotingIt() throws IOException {
    write("keepalived.data", TEXT.substring(0, TEXT.indexOf("hunter2") + 20));
    assertThatIOException()
        .isThrownBy(this::read)
        .withMessageContaining("incomplete")
        .withMessageNotContaining("hunter2");
  }

  @Test
  void ignoresSymbolicLinksAndFilesOfOtherUsers() throws IOException {
    assumeTrue(Files.getAttribute(directory, "unix:uid").equals(0), "root changes a file's owner");
    Files.createSymbolicLink(directory.resolve("keepalived.link.data"), write("target", TEXT));
    Files.setAttribute(write("keepalived.data", TEXT), "unix:uid", 65_534);
    assertThatIOException().isThrownBy(this::read).withMessageContaining("wrote no");
  }
}
