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

/** Tests which files count as the response to a request. */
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
