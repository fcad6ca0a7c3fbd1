package io.ssyncd.data.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.ssyncd.data.DatasetSnapshot;
import io.ssyncd.data.GenerationName;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ZfsOrBtrfsCommandRunnerTest {
  @TempDir Path dir;

  private ZfsOrBtrfsCommandRunner script(String permissions, String body) throws IOException {
    Path file = Files.writeString(dir.resolve("btrfs"), "#!/bin/sh\n" + body + "\n");
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(permissions));
    return new ZfsOrBtrfsCommandRunner(List.of(file.toString()));
  }

  @Test
  void refusesAProgramThatEveryUserCanChange() throws IOException {
    ZfsOrBtrfsCommandRunner program = script("rwxrwxrwx", "touch \"$0.ran\"");

    assertThatThrownBy(() -> program.run("version")).hasMessageContaining("chmod o-w");
    assertThat(dir.resolve("btrfs.ran")).doesNotExist();
  }

  @Test
  void killsTheChildrenOfAnAbortedCommand() throws IOException {
    ZfsOrBtrfsCommandRunner program = script("rwx------", "(sleep 600 & echo $!); exec sleep 600");
    AtomicLong orphan = new AtomicLong();

    assertThatThrownBy(
            () ->
                program.runAndParseOutput(
                    List.of("send"),
                    from -> {
                      byte[] line = new byte[32];
                      String pid = new String(line, 0, from.read(line), StandardCharsets.UTF_8);
                      orphan.set(Long.parseLong(pid.strip()));
                      throw new IOException("the connection broke");
                    }))
        .hasMessage("the connection broke");

    // Check /proc/PID/exe, which disappears when the process exits even if init has not yet reaped
    // it.
    await().until(() -> !Files.exists(Path.of("/proc/" + orphan.get(), "exe")));
  }

  @Test
  void refusesToDeleteDataThatIsNotProvenSafeToDelete() throws IOException {
    ZfsOrBtrfsCommandRunner program = script("rwx------", "touch \"$0.ran\"");
    DatasetSnapshot first = new DatasetSnapshot(new GenerationName(7, 1), "a", 0);
    DatasetSnapshot second = new DatasetSnapshot(new GenerationName(7, 2), "b", 0);
    DatasetSnapshot twin = new DatasetSnapshot(second.name(), first.id(), 0);
    DatasetSnapshot uncommitted = new DatasetSnapshot(new GenerationName(0, 2), "c", 0);

    assertThatIllegalArgumentException().isThrownBy(() -> program.run("subvolume", "delete", "x"));
    for (DeletionSafetyProof failing :
        List.of(
            DeletionSafetyProof.forSupersededSnapshot(second.name(), List.of(first, second)),
            DeletionSafetyProof.forSupersededSnapshot(first.name(), List.of(first, twin)),
            DeletionSafetyProof.forSupersededSnapshot(first.name(), List.of(first, uncommitted)),
            DeletionSafetyProof.forDataUnchangedSinceSnapshot("x", true),
            DeletionSafetyProof.forIncompleteTransferOrSnapshot("x")
                .forbidDeletionIf(true, "it is in use"),
            DeletionSafetyProof.forDropCommand(new PreservedCopyNames("www"), "www"))) {
      assertThatThrownBy(() -> program.destroy(failing, "subvolume", "delete", "x"))
          .hasMessageContaining("is kept because");
    }
    assertThat(dir.resolve("btrfs.ran")).doesNotExist();

    DeletionSafetyProof proof =
        DeletionSafetyProof.forSupersededSnapshot(first.name(), List.of(first, second));
    program.destroy(proof, "subvolume", "delete", "x");
    assertThat(dir.resolve("btrfs.ran")).exists();
  }
}
