package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests that output of the nft program is parsed, and that malformed output is rejected. */
class NftTextTest {
  private static final FieldTypes ADDRESS = FieldTypes.of(7).orElseThrow();
  private static final MapShape MAP =
      new MapShape("ip t m", "1.1", ADDRESS, ADDRESS, 0, 0, Optional.empty());

  private final NftElementSyntax text = new NftElementSyntax(MAP);
  private final List<Element> found = new ArrayList<>();

  @Test
  void ignoresElementSyntaxInsideNftComments() throws Exception {
    for (String line :
        List.of(
            "table ip t {",
            "\tmap m {",
            "\t\tcomment \"elements = { 9.9.9.9 : 9.9.9.9 }\"",
            "\t\telements = { 1.1.1.1 timeout 1d expires 23h59m59s999ms : 2.2.2.2,",
            "\t\t\t     1.1.1.2 comment \"}, 3 : 4\" : 2.2.2.3, * : 2.2.2.4 }",
            "\t}",
            "}")) {
      text.parseLine(line, 1_000, found::add);
    }
    assertThat(found)
        .containsExactly(
            new Element(address(1, 1), address(2, 2), 86_400_000, 86_400_999),
            new Element(address(1, 2), address(2, 3), 0, 0));
  }

  @Test
  void rejectsElementsWithAnInvalidAddress() {
    for (String element : List.of("gateway : 1.1.1.1", "1.1.1.1", "1.1.1.1 :", "1.1.1.1 : ::1")) {
      assertThatThrownBy(
              () ->
                  new NftElementSyntax(MAP)
                      .parseLine("\t\telements = { " + element + " }", 0, found::add))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("type ipv4_addr: [private] ");
    }
    assertThat(found).isEmpty();
  }

  @Test
  void ignoresLinesOutsideATableDeclaration() {
    NftDeclarationParser declarations = new NftDeclarationParser();
    for (String line : List.of("", "\t}", "\tmap m {", "\t\ttype ipv4_addr", "}", "# handle 7")) {
      declarations.parseLine(line);
    }
    assertThat(declarations.parsedMaps()).isEmpty();
  }

  private static Bytes address(int first, int last) {
    return Bytes.of(new byte[] {(byte) first, (byte) first, (byte) first, (byte) last});
  }
}
