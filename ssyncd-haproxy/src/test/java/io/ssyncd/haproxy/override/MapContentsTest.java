package io.ssyncd.haproxy.override;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class MapContentsTest {
  /** Release 1.3.0 stores this for an entry between the file's entries a and z. */
  private static final Map<String, List<Occurrence>> INSERTED =
      Map.of(
          "new",
          List.of(
              new Occurrence(
                  "x",
                  new Occurrence.Anchor("z", 0, 1),
                  new Occurrence.Anchor("a", 0, 1),
                  1,
                  1 << 20)));

  private static List<String> texts(List<MapEntry> entries) {
    return entries.stream().map(each -> each.key() + " " + each.value()).toList();
  }

  private static List<String> mergeInto(String text) {
    MapContents file = MapContents.parseFile(text, /* acl= */ false);
    return texts(file.merge(file.entries(), INSERTED));
  }

  @Test
  void readsFilesAsHaproxyDoes() {
    String text = "# comment\r\n\r\n  a\t 1  2 \r\nlone\n #b 2\nc 3\0ignored\nlast x";
    assertThat(texts(MapContents.parseFile(text, /* acl= */ false).entries()))
        .containsExactly("a 1  2", "lone ", "#b 2", "c 3", "last x");
    assertThat(MapContents.parseFile(text, /* acl= */ true).entries())
        .extracting(MapEntry::key)
        .containsExactly("a\t 1  2 ", "lone", "#b 2", "c 3", "last x");
    assertThat(MapContents.parseFile("k " + "v".repeat(20_000), /* acl= */ false)).isNull();
  }

  @Test
  void findsAllDuplicatesOfExactlyOneKey() {
    MapContents file = MapContents.parseFile("ab 1\na 2\nab 3\n", /* acl= */ false);
    assertThat(file.valuesOf("ab")).containsExactly("1", "3");
    assertThat(file.valuesOf("a")).containsExactly("2");
    assertThat(file.valuesOf("abc")).isEmpty();
  }

  @Test
  void anInsertedEntryKeepsItsPlaceInAnEditedFile() {
    assertThat(mergeInto("y 0\nz 2\na 1")).containsExactly("y 0", "new x", "z 2", "a 1");
    assertThat(mergeInto("y 0\na 1\nb 2")).containsExactly("y 0", "a 1", "new x", "b 2");
    assertThat(mergeInto("b 2\nc 3")).containsExactly("b 2", "new x", "c 3");
  }
}
