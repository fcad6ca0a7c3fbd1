package io.ssyncd.system.storage;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The data that the three members of a release stored.
 *
 * @param directory the unpacked archive, with each member's data directory and a file from {@code
 *     snapshot save}
 * @param expected the state that the release last reported. Every release has {@code digest} and
 *     the counts in {@code sessions}. {@link io.ssyncd.testkit.release.UpgradeTestDataRecorder}
 *     adds the full contents.
 */
public record ReleasedDataArchive(Path directory, JsonNode expected) {
  /** Returns the path of a test resource that was recorded from the given release. */
  public static Path resource(String release, String file) {
    return Path.of("src/test/resources/released", release, file);
  }

  /** Unpacks a release's data into a new directory below {@code parent}. */
  public static ReleasedDataArchive unpack(String release, Path parent) throws IOException {
    Path directory = Files.createDirectory(parent.resolve(release));
    extract(release, "stored.tgz", directory);
    return new ReleasedDataArchive(
        directory, new ObjectMapper().readTree(resource(release, "expected.json").toFile()));
  }

  /** Extracts one of a release's archives into an existing directory. */
  static void extract(String release, String file, Path directory) {
    String archive = resource(release, file).toString();
    ExternalCommand.run(List.of("tar", "--xattrs", "-xzf", archive, "-C", directory.toString()))
        .assertSuccess();
  }

  /** A member's data directory. */
  public Path member(String name) {
    return directory.resolve(name);
  }

  /** The data directories of all members. */
  public List<Path> members() throws IOException {
    try (var entries = Files.list(directory)) {
      return entries.filter(entry -> Files.isDirectory(entry.resolve("log"))).sorted().toList();
    }
  }

  /** The file that {@code snapshot save} wrote, some time before the members stopped. */
  public Path savedTable() {
    return directory.resolve("saved.table");
  }
}
