package io.ssyncd.log.net;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.Security;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;
import org.junit.jupiter.api.io.TempDir;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;

/**
 * Runs a test method in a new JVM whose only source of host names is {@link #publish}. A JVM
 * chooses its resolver and its cache times once, so a shared JVM cannot do that. The test's class
 * needs one {@link TempDir} field. Of its other callbacks, only {@link AfterEach} runs there.
 */
public final class OwnHostsFile implements InvocationInterceptor {
  private static final String PROPERTY = "jdk.net.hosts.file";

  /** Replaces all lines of the hosts file. */
  public static void publish(List<String> lines) throws IOException {
    Path file = Path.of(System.getProperty(PROPERTY));
    Files.move(
        Files.write(file.resolveSibling("hosts.new"), lines), file, StandardCopyOption.ATOMIC_MOVE);
  }

  @Override
  public void interceptTestMethod(
      Invocation<Void> invocation,
      ReflectiveInvocationContext<Method> test,
      ExtensionContext context)
      throws Exception {
    invocation.skip();
    Path directory =
        (Path) directoryField(test.getTargetClass()).get(test.getTarget().orElseThrow());
    Path output = directory.resolve("output");
    Process jvm =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-ea",
                "-XX:TieredStopAtLevel=1",
                "-D" + PROPERTY + "=" + directory.resolve("hosts"),
                "-cp",
                System.getProperty("java.class.path"),
                OwnHostsFile.class.getName(),
                test.getTargetClass().getName(),
                test.getExecutable().getName(),
                directory.toString())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      boolean passed = jvm.waitFor(3, TimeUnit.MINUTES) && jvm.exitValue() == 0;
      assertThat(passed).as("the test's JVM printed:%n%s", Files.readString(output)).isTrue();
    } finally {
      jvm.destroyForcibly().waitFor();
    }
  }

  private static Field directoryField(Class<?> type) {
    Field field = AnnotationSupport.findAnnotatedFields(type, TempDir.class).get(0);
    field.setAccessible(true);
    return field;
  }

  /** The arguments are the test's class, its method and its directory. */
  public static void main(String[] args) throws ReflectiveOperationException {
    // These are the settings that the manual recommends to programs.
    Security.setProperty("networkaddress.cache.ttl", "1");
    Security.setProperty("networkaddress.cache.negative.ttl", "1");
    Class<?> type = Class.forName(args[0]);
    Object test = ReflectionSupport.newInstance(type);
    directoryField(type).set(test, Path.of(args[2]));
    try {
      ReflectionSupport.invokeMethod(type.getDeclaredMethod(args[1]), test);
    } finally {
      AnnotationSupport.findAnnotatedMethods(
              type, AfterEach.class, HierarchyTraversalMode.BOTTOM_UP)
          .forEach(method -> ReflectionSupport.invokeMethod(method, test));
    }
    System.exit(0);
  }
}
