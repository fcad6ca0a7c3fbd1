package io.ssyncd.system.storage;

import static io.ssyncd.testkit.release.EmbeddedMapCluster.textMap;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.embed.ClusterMember;
import io.ssyncd.testkit.release.EmbeddedMapCluster;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;

/**
 * A member that runs on the jars of release 1.1.0, and may use only that release's API. For each
 * line of its input, it writes that key to the map {@code flags}, and then saves its local maps to
 * {@code KEY.json}.
 */
final class ReleasedMapMember {
  static final String NAME = "n3";
  static final String VALUE = "written by 1.1.0";

  private ReleasedMapMember() {}

  /** The argument is the parent of the data directory. */
  public static void main(String[] args) throws Exception {
    Path directory = Path.of(args[0]);
    try (ClusterMember member = EmbeddedMapCluster.startMember(directory, NAME)) {
      BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
      for (String key = input.readLine(); key != null; key = input.readLine()) {
        textMap(member, "flags").put(key, VALUE).join();
        Map<String, Map<String, String>> maps = new TreeMap<>();
        for (String name : new String[] {"flags", "größen"}) {
          Map<String, String> entries = maps.computeIfAbsent(name, unused -> new TreeMap<>());
          textMap(member, name).forEach(entry -> entries.put(entry.getKey(), entry.getValue()));
        }
        Path partial = directory.resolve("partial.json");
        new ObjectMapper().writeValue(partial.toFile(), maps);
        Files.move(partial, directory.resolve(key + ".json"));
      }
    }
  }
}
