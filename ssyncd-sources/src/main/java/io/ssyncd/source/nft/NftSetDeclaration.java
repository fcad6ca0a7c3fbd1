package io.ssyncd.source.nft;

import io.ssyncd.session.Scope;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/**
 * The declaration of an nftables map or set.
 *
 * @param handle the kernel's ID for the map, never reused within its table
 * @param flags see {@code enum nft_set_flags} in nf_tables.h
 * @param key the key type, or empty if the type is unsupported
 * @param data the data type, or empty if the type is unsupported
 * @param size the maximum number of elements, or 0 if not declared
 * @param limit the name of the limit or quota that each element carries, if any; see {@link
 *     NftElementLimits}
 */
record NftSetDeclaration(
    MapName name,
    long handle,
    int flags,
    Optional<FieldTypes> key,
    Optional<FieldTypes> data,
    long timeoutMs,
    int size,
    Optional<String> limit) {
  /** The flag of an anonymous set, which is written inline in a rule. */
  static final int ANONYMOUS = 0x1;

  static final int CONSTANT = 0x2;
  static final int INTERVAL = 0x4;
  static final int TIMEOUT = 0x10;
  static final int OBJECTS = 0x40;

  /** A pseudo-flag, unknown to the kernel, that marks a map whose values are verdicts. */
  static final int VERDICTS = 0x1000000;

  private static final int VERDICT_TYPE = 0xffffff00;

  /** Values of {@code enum nft_set_attributes} in nf_tables.h. */
  static final int TABLE_ATTRIBUTE = 1;

  static final int NAME_ATTRIBUTE = 2;

  static NftSetDeclaration read(int family, NetlinkAttributes from) {
    String table = "";
    String name = "";
    // Holds the key type, key length, data type and data length.
    int[] types = new int[4];
    int flags = 0;
    int size = 0;
    long timeoutMs = 0;
    long handle = 0;
    Optional<String> limit = Optional.empty();
    while (from.next()) {
      switch (from.type()) {
        case TABLE_ATTRIBUTE -> table = from.readString();
        case NAME_ATTRIBUTE -> name = from.readString();
        case 3 -> flags = (int) from.readNumber();
        case 4, 5, 6, 7 -> types[from.type() - 4] = (int) from.readNumber();
        case 9 -> size = (int) from.nestedAttributes().readNumber(1);
        case 11 -> timeoutMs = from.readNumber();
        case 16 -> handle = from.readNumber();
        case 17 -> limit = NftElementLimits.nameIfLimitsTraffic(from.nestedAttributes());
        case 18 -> limit = NftElementLimits.findTrafficLimitExpression(from.nestedAttributes());
        default -> {
          // Ignore all remaining attributes of the set declaration, because they do not affect the
          // set's elements.
        }
      }
    }
    return new NftSetDeclaration(
        new MapName(family, table, name),
        handle,
        types[2] == VERDICT_TYPE ? flags | VERDICTS : flags,
        decodeFieldTypes(types[0], types[1]),
        decodeFieldTypes(types[2], types[3]),
        timeoutMs,
        size,
        limit);
  }

  private static Optional<FieldTypes> decodeFieldTypes(int typeCode, int expectedLengthBytes) {
    return FieldTypes.of(typeCode).filter(types -> types.bytes() == expectedLengthBytes);
  }

  /**
   * Converts this declaration to a {@link MapShape}, which also says whether the map can be
   * replicated.
   *
   * @param tableHandle the kernel's ID for the table, which is never reused
   */
  MapShape toMapShape(long tableHandle) {
    return new MapShape(
        name.toString(),
        tableHandle + "." + handle,
        key.orElse(FieldTypes.NONE),
        data.orElse(FieldTypes.NONE),
        timeoutMs,
        size,
        whyNotReplicable(),
        (flags & INTERVAL) != 0);
  }

  private Optional<String> whyNotReplicable() {
    if (name.toString().getBytes(StandardCharsets.UTF_8).length > Scope.MAX_NAME_BYTES) {
      return Optional.of("the map's name is longer than " + Scope.MAX_NAME_BYTES + " bytes");
    }
    if (!MapName.parse(name.toString()).equals(Optional.of(name))) {
      return Optional.of("the name of the map's table contains a space");
    }
    if ((flags & CONSTANT) != 0) {
      return Optional.of("the map is declared constant");
    }
    if ((flags & INTERVAL) != 0) {
      return Optional.of("the map's keys are intervals");
    }
    if ((flags & OBJECTS) != 0) {
      return Optional.of("the map's values are stateful objects");
    }
    if ((flags & VERDICTS) != 0) {
      return Optional.of("the map's values are verdicts");
    }
    if (key.isEmpty() || data.isEmpty()) {
      return Optional.of(
          "the type of the map's " + (key.isEmpty() ? "keys" : "values") + " is not supported");
    }
    if ((flags & TIMEOUT) == 0) {
      return Optional.of("the map is declared without a timeout");
    }
    return limit.map(each -> "each element of the map has its own " + each);
  }
}
