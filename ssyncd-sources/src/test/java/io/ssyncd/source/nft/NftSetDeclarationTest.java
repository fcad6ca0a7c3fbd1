package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests that a table name that the kernel accepts, but that would make a map's full name ambiguous,
 * is rejected.
 */
class NftSetDeclarationTest {
  @Test
  void rejectsATableNameContainingASpace() {
    assertThat(objection("my shop", "clients")).get().asString().contains("space");
    assertThat(objection("shop", "my clients")).isEmpty();
  }

  private static Optional<String> objection(String table, String map) {
    MapName name = new MapName(1, table, map);
    Optional<FieldTypes> types = FieldTypes.of(7);
    return new NftSetDeclaration(
            name, 1, NftSetDeclaration.TIMEOUT, types, types, 0, 0, Optional.empty())
        .toMapShape(1)
        .objection();
  }
}
