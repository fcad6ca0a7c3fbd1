package io.ssyncd.source.nft;

import java.util.Optional;

/**
 * A map, or a set, as it is declared.
 *
 * @param name {@code FAMILY TABLE MAP}, as nft writes it
 * @param identity differs from that of any map which had the name before: rules that are loaded
 *     anew make another one, and emptying a map does not
 * @param key the type of its keys
 * @param data the type of its data; {@link FieldTypes#NONE} for a set
 * @param timeoutMs of elements that have none of their own; 0 if there is none
 * @param size the most elements that it takes; 0 if that is not declared
 * @param objection why its elements cannot be kept in the cluster; empty if they can
 * @param intervals whether its keys are ranges instead of single values
 */
public record MapShape(
    String name,
    String identity,
    FieldTypes key,
    FieldTypes data,
    long timeoutMs,
    int size,
    Optional<String> objection,
    boolean intervals) {

  /** Describes a map or set whose keys are single values. */
  public MapShape(
      String name,
      String identity,
      FieldTypes key,
      FieldTypes data,
      long timeoutMs,
      int size,
      Optional<String> objection) {
    this(name, identity, key, data, timeoutMs, size, objection, false);
  }
}
