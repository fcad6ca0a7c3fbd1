package io.ssyncd.testkit.release;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Checks source and binary compatibility with programs that were written against an old release.
 * Their sources are the resources in {@code /released}.
 */
final class ApiCompatibilityCheck {
  /**
   * The name of the sample program that embeds a cluster member. It was written against the first
   * release (commit fdf1d37).
   */
  static final String EMBEDDING = "EmbeddingProgram";

  /**
   * The name of the sample plug-in that adds a record kind and a service to the daemon. It was
   * written against release 1.0.0.
   */
  static final String PLUG_IN = "PlugInProgram";

  /**
   * The name of the sample program that uses replicated maps. It was written against release 1.1.0.
   */
  static final String MAPS = "MapProgram";

  private final Path directory;
  private final List<String> programs;

  private ApiCompatibilityCheck(Path directory, List<String> programs) {
    this.directory = directory;
    this.programs = programs;
  }

  /**
   * Compiles the sample programs against the old and the new release, and runs both builds with the
   * new release.
   *
   * @param programNames the programs whose API the old release has
   * @throws AssertionError with the output of the compiler or program that failed
   */
  static void checkSampleProgramsRunOnNewRelease(
      Path directory,
      UnpackedDistribution oldRelease,
      UnpackedDistribution newRelease,
      List<String> programNames)
      throws IOException {
    ApiCompatibilityCheck programs =
        new ApiCompatibilityCheck(
            Files.createDirectories(directory.resolve("embedding")), programNames);
    programs.assertProgramsSucceedOnRelease(
        programs.compileProgramsAgainst(oldRelease, "old"), newRelease);
    programs.assertProgramsSucceedOnRelease(
        programs.compileProgramsAgainst(newRelease, "new"), newRelease);
    System.out.println("upgrade-drill: programs written for the old release run with the new one");
  }

  private Path compileProgramsAgainst(UnpackedDistribution release, String outputDirectoryName)
      throws IOException {
    Path classes = Files.createDirectory(directory.resolve(outputDirectoryName));
    String javac = Path.of(System.getProperty("java.home"), "bin", "javac").toString();
    List<String> command = new ArrayList<>(List.of(javac, "-J-XX:TieredStopAtLevel=1"));
    command.addAll(List.of("-d", classes.toString(), "-cp", classPath(release)));
    for (String program : programs) {
      Path source = classes.resolve(program + ".java");
      try (InputStream resource =
          getClass().getResourceAsStream("/released/" + program + ".java")) {
        command.add(Files.write(source, resource.readAllBytes()).toString());
      }
    }
    ExternalCommand.run(command).assertSuccess();
    return classes;
  }

  private void assertProgramsSucceedOnRelease(Path classes, UnpackedDistribution release)
      throws IOException {
    String script =
        ". '%s/lib/java.sh' && exec \"$java\" $java_flags -XX:TieredStopAtLevel=1 -cp '%s:%s' \"$@\""
            .formatted(release.home(), classes, classPath(release));
    for (String program : programs) {
      Path data = Files.createTempDirectory(directory, "data");
      ExternalCommand.run(List.of("sh", "-c", script, "sh", program, data.toString()))
          .assertSuccess();
    }
  }

  private static String classPath(UnpackedDistribution release) {
    return release.home().resolve("lib") + "/*";
  }
}
