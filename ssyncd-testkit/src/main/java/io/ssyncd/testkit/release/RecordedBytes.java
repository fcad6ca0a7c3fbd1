package io.ssyncd.testkit.release;

import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;

/** Reads and writes the files of a baseline that consist of {@code NAME = HEXADECIMAL} lines. */
public final class RecordedBytes {
  private static final String SEPARATOR = " = ";

  private RecordedBytes() {}

  /** Returns the samples in a file of the current module's baseline, in their recorded order. */
  public static Map<String, Bytes> read(String release, String file) throws IOException {
    Map<String, Bytes> samples = new LinkedHashMap<>();
    for (String line : Files.readAllLines(Path.of("src/test/resources/released", release, file))) {
      String[] fields = line.split(SEPARATOR, 2);
      samples.put(fields[0], Bytes.of(HexFormat.of().parseHex(fields[1])));
    }
    return samples;
  }

  public static void write(Path file, Map<String, Bytes> samples) throws IOException {
    Files.write(
        file,
        samples.entrySet().stream()
            .map(sample -> sample.getKey() + SEPARATOR + sample.getValue().hex())
            .toList());
  }
}
