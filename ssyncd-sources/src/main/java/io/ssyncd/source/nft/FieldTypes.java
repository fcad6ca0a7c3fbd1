package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/**
 * The type of an nftables map's key or data: one field, or a concatenation of fields. As in the
 * kernel, each field of a concatenation is padded to four bytes. The kernel stores packet marks in
 * host byte order, but records store them big-endian.
 *
 * @param fields the fields in order; empty for the data of a set
 */
public record FieldTypes(List<FieldType> fields) {
  /**
   * An empty list of fields, used as the value type of an nftables set. Unlike a map, a set has
   * only keys.
   */
  public static final FieldTypes NONE = new FieldTypes(List.of());

  /**
   * The number of bits per field in a concatenated type code. The last field occupies the lowest
   * bits.
   */
  private static final int CODE_BITS = 6;

  private static final int CODE_MASK = (1 << CODE_BITS) - 1;

  /**
   * Caches the field types of each numeric nftables type ID. A million records share only a few
   * types.
   */
  private static final Map<Integer, FieldTypes> CACHE = new ConcurrentHashMap<>();

  private static final int MAX_CACHED = 1_000;

  public FieldTypes {
    fields = List.copyOf(fields);
  }

  /** Decodes the type code of a map declaration. Returns empty if a field type is unsupported. */
  public static Optional<FieldTypes> of(int code) {
    FieldTypes cached = CACHE.get(code);
    if (cached != null) {
      return Optional.of(cached);
    }
    Optional<FieldTypes> read = decode(code);
    if (read.isPresent() && CACHE.size() < MAX_CACHED) {
      CACHE.put(code, read.get());
    }
    return read;
  }

  private static Optional<FieldTypes> decode(int code) {
    List<FieldType> fields = new ArrayList<>();
    for (int rest = code; rest != 0; rest >>>= CODE_BITS) {
      Optional<FieldType> field = FieldType.fromCode(rest & CODE_MASK);
      if (field.isEmpty()) {
        return Optional.empty();
      }
      fields.add(field.get());
    }
    Collections.reverse(fields);
    return Optional.of(new FieldTypes(fields));
  }

  /** Returns the type code that a map declaration uses for these fields. */
  public int code() {
    int code = 0;
    for (FieldType field : fields) {
      code = code << CODE_BITS | field.code();
    }
    return code;
  }

  /** Returns the length of a value in bytes, including padding. */
  public int bytes() {
    return fields.size() == 1
        ? fields.get(0).bytes()
        : fields.stream().mapToInt(FieldTypes::paddedLength).sum();
  }

  private static int paddedLength(FieldType field) {
    return field.bytes() + 3 & ~3;
  }

  /**
   * Converts the firewall mark fields of an nftables key or value between the kernel's host byte
   * order and the big-endian order of replicated records. The same call converts in either
   * direction.
   *
   * @param registers the raw bytes of the key or value
   */
  public Bytes swapMarks(Bytes registers) {
    if (ByteOrder.nativeOrder() == ByteOrder.BIG_ENDIAN || !fields.contains(FieldType.MARK)) {
      return registers;
    }
    byte[] swapped = registers.toArray();
    int at = 0;
    for (FieldType field : fields) {
      if (field == FieldType.MARK) {
        for (int i = 0; i < 2; i++) {
          byte low = swapped[at + i];
          swapped[at + i] = swapped[at + 3 - i];
          swapped[at + 3 - i] = low;
        }
      }
      at += paddedLength(field);
    }
    return Bytes.of(swapped);
  }

  /**
   * Formats each field of a record's key or data in nft syntax. A value of the wrong length is
   * returned in hexadecimal.
   *
   * @param registers the raw bytes of the key or data, as stored in a record
   */
  public List<String> texts(Bytes registers) {
    if (registers.length() != bytes()) {
      return List.of(registers.hex());
    }
    byte[] all = registers.toArray();
    List<String> texts = new ArrayList<>();
    int at = 0;
    for (FieldType field : fields) {
      texts.add(field.format(Arrays.copyOfRange(all, at, at + field.bytes())));
      at += paddedLength(field);
    }
    return texts;
  }

  /**
   * Formats a record's key or data in nft syntax, such as {@code 10.0.0.1 . 80}.
   *
   * @param registers the raw bytes of the key or data, as stored in a record
   */
  public String text(Bytes registers) {
    return String.join(" . ", texts(registers));
  }

  /** Returns the type in nft syntax, such as {@code ipv4_addr . inet_service}. */
  @Override
  public String toString() {
    return fields.stream().map(FieldType::word).collect(Collectors.joining(" . "));
  }
}
