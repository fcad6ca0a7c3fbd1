package io.ssyncd.node;

import io.ssyncd.node.runtime.VirtualTime;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.extension.AnnotatedElementContext;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDirFactory;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Keeps the temporary directories of tests on {@link VirtualTime} in memory. Each member replaces
 * its heartbeat file several times per virtual second, which on a disk takes half of a test's time.
 * {@code junit-platform.properties} installs this factory.
 */
final class VirtualTimeDirectories implements TempDirFactory {
  private static final Path MEMORY = Path.of("/dev/shm");

  @Override
  public Path createTempDirectory(AnnotatedElementContext element, ExtensionContext test)
      throws IOException {
    boolean virtual =
        AnnotationSupport.findAnnotatedFields(test.getRequiredTestClass(), RegisterExtension.class)
            .stream()
            .anyMatch(field -> field.getType().equals(VirtualTime.class));
    return virtual && Files.isWritable(MEMORY)
        ? Files.createTempDirectory(MEMORY, "junit-")
        : Files.createTempDirectory("junit-");
  }
}
