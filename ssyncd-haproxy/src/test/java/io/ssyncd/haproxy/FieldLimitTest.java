package io.ssyncd.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A class with many fields has several jobs, and no reader can keep its invariants in mind. */
class FieldLimitTest {
  private static final int MAX_FIELDS = 20;

  @Test
  void noClassHasMoreThan20Fields() throws Exception {
    Path root =
        Path.of(HaproxyEndpoint.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    List<String> names;
    try (Stream<Path> files = Files.walk(root)) {
      names =
          files
              .map(file -> root.relativize(file).toString().replace(File.separatorChar, '.'))
              .filter(name -> name.endsWith(".class") && !name.endsWith("-info.class"))
              .map(name -> name.substring(0, name.length() - ".class".length()))
              .toList();
    }
    assertThat(names).contains(HaproxyEndpoint.class.getName());

    Map<String, Long> tooLarge = new TreeMap<>();
    for (String name : names) {
      Class<?> type = Class.forName(name, /* initialize= */ false, getClass().getClassLoader());
      long fields =
          Arrays.stream(type.getDeclaredFields())
              .filter(field -> !field.isSynthetic() && !field.isEnumConstant())
              .count();
      if (fields > MAX_FIELDS) {
        tooLarge.put(name, fields);
      }
    }
    assertThat(tooLarge).as("classes with more than %d fields", MAX_FIELDS).isEmpty();
  }
}
