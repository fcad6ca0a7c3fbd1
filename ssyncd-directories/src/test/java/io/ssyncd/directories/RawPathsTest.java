package io.ssyncd.directories;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RawPathsTest {
  @Test
  void splitsAndJoinsPaths() {
    assertThat(RawPaths.parent("a/b/c")).isEqualTo("a/b");
    assertThat(RawPaths.parent("a")).isEmpty();
    assertThat(RawPaths.name("a/b/c")).isEqualTo("c");
    assertThat(RawPaths.name("a")).isEqualTo("a");
    assertThat(RawPaths.child("", "a")).isEqualTo("a");
    assertThat(RawPaths.child("a/b", "c")).isEqualTo("a/b/c");
  }

  @Test
  void acceptsOnlyPathsInsideTheTree() {
    String longest = ("n".repeat(255) + "/").repeat(15) + "n".repeat(255);
    assertThat(List.of("a", "a/b", "...", "..a", " ", "\n", "a/.ssyncd", ".ssyncd2", longest))
        .allMatch(RawPaths::isValid);
    assertThat(List.of("", "/a", "a/", "a//b", ".", "..", "../a", "a/../b", "a/.", "a\0b"))
        .noneMatch(RawPaths::isValid);
    assertThat(List.of(".ssyncd", ".ssyncd/trash", "n".repeat(256), "a/".repeat(2047) + "ab"))
        .noneMatch(RawPaths::isValid);
  }

  @Test
  void displaysPrintableTextUnchanged() {
    String text = "größe/日本 😀 $1.txt";
    assertThat(RawPaths.display(RawPaths.fromText(text))).isEqualTo(text);
    assertThat(RawPaths.parse(text)).isEqualTo(RawPaths.fromText(text));
  }

  @Test
  void escapesInvisibleCharactersBackslashesAndInvalidBytes() {
    assertThat(RawPaths.display("a\n\033[2J\177")).isEqualTo("a\\x0a\\x1b[2J\\x7f");
    assertThat(RawPaths.display("\\x41")).isEqualTo("\\x5cx41");
    String rightToLeftOverride = RawPaths.fromText(Character.toString(0x202e));
    assertThat(RawPaths.display(rightToLeftOverride)).isEqualTo("\\xe2\\x80\\xae");
    assertThat(RawPaths.display("\377a\342\200")).isEqualTo("\\xffa\\xe2\\x80");
  }

  @Test
  void parseReversesDisplayForAnyBytes() {
    Random random = new Random(1);
    byte[] tricky = RawPaths.bytes(RawPaths.fromText("\\x5c$ä日😀"));
    for (int round = 0; round < 20_000; round++) {
      byte[] name = new byte[random.nextInt(12)];
      for (int i = 0; i < name.length; i++) {
        name[i] =
            round % 2 == 0 ? tricky[random.nextInt(tricky.length)] : (byte) random.nextInt(256);
      }
      String shown = RawPaths.display(RawPaths.of(name));
      assertThat(shown.chars().noneMatch(Character::isISOControl)).as(shown).isTrue();
      assertThat(RawPaths.bytes(RawPaths.parse(shown))).as(shown).isEqualTo(name);
    }
  }
}
