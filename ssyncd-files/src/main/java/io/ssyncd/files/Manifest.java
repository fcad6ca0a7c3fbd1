package io.ssyncd.files;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The file list of one version of a file set, with metadata and hashes but no contents. It is
 * transferred outside the Raft log, which refers to it by the hash of its encoding.
 *
 * @param entries ordered by the unsigned UTF-8 bytes of their paths, so that a directory precedes
 *     its contents
 */
public record Manifest(List<TreeEntry> entries) {
  public static final Manifest EMPTY = new Manifest(List.of());

  public Manifest {
    entries = List.copyOf(entries);
  }

  /** Creates a manifest from entries in any order. The paths must be unique. */
  public static Manifest of(Collection<TreeEntry> unordered) {
    List<TreeEntry> ordered = new ArrayList<>(unordered);
    ordered.sort((one, other) -> comparePaths(one.path(), other.path()));
    return new Manifest(ordered);
  }

  /** Compares paths by code point, which gives the same order as comparing their UTF-8 bytes. */
  static int comparePaths(String one, String other) {
    int common = Math.min(one.length(), other.length());
    for (int at = 0; at < common; at++) {
      if (one.charAt(at) != other.charAt(at)) {
        return Integer.compare(one.codePointAt(at), other.codePointAt(at));
      }
    }
    return Integer.compare(one.length(), other.length());
  }

  /** Returns the distinct content hashes of the files, in path order. */
  public Set<Hash> contentHashes() {
    Set<Hash> all = new LinkedHashSet<>();
    for (TreeEntry entry : entries) {
      if (entry.hash() != null) {
        all.add(entry.hash());
      }
    }
    return all;
  }

  /** Returns the entries keyed by path, in path order. */
  public Map<String, TreeEntry> byPath() {
    Map<String, TreeEntry> all = new LinkedHashMap<>();
    entries.forEach(entry -> all.put(entry.path(), entry));
    return all;
  }
}
