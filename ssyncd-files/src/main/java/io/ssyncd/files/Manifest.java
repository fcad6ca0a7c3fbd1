package io.ssyncd.files;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A whole tree, without its contents: what a version of a set is. Travels beside the log, and is
 * known there by the hash of its bytes.
 *
 * @param entries ordered by path, as unsigned bytes of UTF-8; a directory before what is in it
 */
public record Manifest(List<TreeEntry> entries) {
  public static final Manifest EMPTY = new Manifest(List.of());

  public Manifest {
    entries = List.copyOf(entries);
  }

  /** Of entries in any order, no path twice. */
  public static Manifest of(Collection<TreeEntry> some) {
    List<TreeEntry> ordered = new ArrayList<>(some);
    ordered.sort((one, other) -> order(one.path(), other.path()));
    return new Manifest(ordered);
  }

  /** Compares paths by their code points, which is as their UTF-8 compares. */
  static int order(String one, String other) {
    int common = Math.min(one.length(), other.length());
    for (int at = 0; at < common; at++) {
      if (one.charAt(at) != other.charAt(at)) {
        return Integer.compare(one.codePointAt(at), other.codePointAt(at));
      }
    }
    return Integer.compare(one.length(), other.length());
  }

  /** The contents of its files, each once, in their order. */
  public Set<Hash> contents() {
    Set<Hash> all = new LinkedHashSet<>();
    for (TreeEntry entry : entries) {
      if (entry.hash() != null) {
        all.add(entry.hash());
      }
    }
    return all;
  }

  /** The entries by their paths, in their order. */
  public Map<String, TreeEntry> byPath() {
    Map<String, TreeEntry> all = new LinkedHashMap<>();
    entries.forEach(entry -> all.put(entry.path(), entry));
    return all;
  }
}
