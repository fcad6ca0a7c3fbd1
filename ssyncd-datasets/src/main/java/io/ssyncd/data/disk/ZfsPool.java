package io.ssyncd.data.disk;

import io.ssyncd.data.DataException;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.disk.ZfsPart.Mark;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Names and queries the ZFS datasets that belong to one replicated dataset:
 *
 * <ul>
 *   <li>{@code COPIES/www}: the replica
 *   <li>{@code COPIES/www.incoming/GUID}: received datasets that are not yet at their final path
 *   <li>{@code COPIES/www.to-ssyncd-7-812}: the replica while it is being rewound
 *   <li>{@code COPIES/www.lost-7}: a preserved copy
 *   <li>{@code COPIES/www.gone-7}: a child that was removed from the live dataset
 * </ul>
 */
final class ZfsPool {
  /** The snapshot property that stores {@link Mark#place}, prefixed with a dot. */
  static final String PLACE = "ssyncd:place";

  /** The property of the {@link #incoming} dataset that names a completely received generation. */
  static final String COMPLETE = "ssyncd:complete";

  /** The name of a snapshot that exists only for a comparison. No listing includes it. */
  static final String PROBE = "ssyncd-probe";

  /** The size of a ZFS send stream that has only a begin and an end record. */
  private static final long EMPTY_STREAM = 624;

  /**
   * A {@code written} value up to this size may be only ZFS's own bookkeeping rather than a real
   * change.
   */
  private static final long SURELY_CHANGED = 1 << 20;

  private static final Logger log = LoggerFactory.getLogger(ZfsPool.class);

  final Program zfs;
  final String live;
  final String copies;
  final String copy;
  final String incoming;
  final Aside aside;
  final ZfsMountTable mounts;
  final ZfsIntentLogs intentLogs;
  private volatile @Nullable Boolean openZfs;

  ZfsPool(Dataset set, Program zfs, ZfsMountTable mounts) {
    this.mounts = mounts;
    this.zfs = zfs;
    this.live = set.live();
    this.copies = set.copies();
    this.copy = copies + "/" + set.name();
    this.incoming = copy + ".incoming";
    this.aside = new Aside(set.name());
    this.intentLogs = new ZfsIntentLogs(this);
  }

  static String parent(String dataset) {
    return dataset.replaceFirst("/[^/]*$", "");
  }

  /**
   * Returns whether a ZFS dataset belongs to the live dataset, its replica or one of its preserved
   * copies.
   */
  boolean isOfSet(String dataset) {
    return (dataset + "/").startsWith(live + "/")
        || (dataset + "/").startsWith(copy + "/")
        || dataset.startsWith(copy + ".");
  }

  String name() {
    return live.substring(0, live.indexOf('/'));
  }

  /**
   * Returns whether the pool supports bookmarks, resumable streams and the {@code written}
   * property. zfs-fuse does not.
   */
  boolean isOpenZfs() throws IOException {
    Boolean known = openZfs;
    if (known == null) {
      known = listing("get", "-H", "-o", "property", "all", name()).contains("written");
      openZfs = known;
    }
    return known;
  }

  String get(String property, String of) throws IOException {
    return listing("get", "-Hp", "-o", "value", property, of).get(0);
  }

  /** Returns the output of a read-only {@code zfs} command, from the cache if possible. */
  List<String> listing(String... command) throws IOException {
    return zfs.listings.of(List.of(command), zfs::look);
  }

  /**
   * Discards the cached listings. Call this before a destructive command, because another tool may
   * have taken snapshots since the last listing.
   */
  void listAnew() {
    zfs.listings.forget();
  }

  /** Returns a dataset's GUID, or null if the dataset does not exist. */
  @Nullable String guid(String dataset) throws IOException {
    return listed(List.of("get", "-Hp", "-o", "value", "guid", dataset)).stream()
        .findAny()
        .orElse(null);
  }

  boolean exists(String dataset) throws IOException {
    return guid(dataset) != null;
  }

  /** Returns the names of the direct children of {@link #copies}. */
  List<String> names() throws IOException {
    return listed(List.of("list", "-H", "-o", "name", "-t", "filesystem", "-d", "1", copies))
        .stream()
        .filter(name -> !name.equals(copies))
        .map(name -> name.substring(copies.length() + 1))
        .toList();
  }

  void setAside(String dataset, long epoch) throws IOException {
    zfs.run("rename", dataset, copies + "/" + aside.lost(epoch, takenNames()));
  }

  /**
   * Returns the names that a new preserved copy must not use: the children of {@link #copies}, and
   * the preserved snapshots.
   */
  List<String> takenNames() throws IOException {
    Stream<String> snapshots =
        set().stream()
            .flatMap(part -> part.snapshots().stream())
            .map(each -> each.name().substring(each.name().indexOf('@') + 1))
            .filter(aside::matches);
    return Stream.concat(names().stream(), snapshots).distinct().toList();
  }

  /** Returns the dataset tree of the replica, or of the live dataset if there is no replica. */
  List<ZfsPart> set() throws IOException {
    List<ZfsPart> parts = tree(copy);
    return parts.isEmpty() ? tree(live) : parts;
  }

  /** Returns the snapshots in the pool that have clones. */
  Set<String> origins() throws IOException {
    return new HashSet<>(listing("list", "-Hr", "-t", "filesystem", "-o", "origin", name()));
  }

  /** Returns the bytes written to a dataset or snapshot since a snapshot. OpenZFS only. */
  long written(String since, String of) throws IOException {
    return Long.parseLong(get("written" + since.substring(since.indexOf('@')), of));
  }

  /**
   * Returns the approximate number of bytes by which two snapshots differ; 0 only if they are
   * identical.
   */
  long difference(String older, String newer) throws IOException {
    List<String> send = new ArrayList<>(List.of("send", "-i", older, newer));
    if (isOpenZfs()) {
      long written = written(older, newer);
      if (written == 0 || written > SURELY_CHANGED) {
        return written;
      }
      send.add(1, "-L"); // OpenZFS 2.3 requires -L once the feature large_microzap is active.
    }
    return zfs.copy(send, OutputStream.nullOutputStream()) - EMPTY_STREAM;
  }

  /**
   * Returns a dataset and its descendants, parents first. The list is empty if the dataset does not
   * exist.
   */
  List<ZfsPart> tree(String top) throws IOException {
    List<String> get =
        new ArrayList<>(List.of("get", "-Hpr", "guid,createtxg,userrefs," + PLACE, top));
    if (isOpenZfs()) {
      get.addAll(2, List.of("-t", "all"));
    }
    SortedMap<String, Properties> all = properties(listed(get));
    List<String> datasets =
        all.keySet().stream().filter(name -> !name.contains("@") && !name.contains("#")).toList();
    if (datasets.isEmpty()) {
      return List.of();
    }
    List<String> wanted = new ArrayList<>(List.of("guid", "type", "mounted", "canmount"));
    wanted.addAll(ZfsPart.CARRIED);
    if (isOpenZfs()) {
      wanted.addAll(ZfsPart.CARRIED_BY_OPENZFS);
      wanted.addAll(List.of("receive_resume_token", "encryptionroot", "keystatus"));
    }
    List<String> describe = new ArrayList<>(List.of("get", "-Hp", String.join(",", wanted)));
    describe.addAll(datasets);
    List<ZfsPart> parts = new ArrayList<>();
    properties(zfs.listings.of(describe, zfs::look))
        .forEach(
            (name, its) ->
                parts.add(
                    new ZfsPart(
                        name,
                        name.substring(top.length()),
                        its.required("guid"),
                        its.values(),
                        its.own(),
                        marks(all, name + "@"),
                        marks(all, name + "#"))));
    return parts;
  }

  private record Properties(Map<String, String> values, Set<String> own) {
    String required(String name) {
      return Objects.requireNonNull(values.get(name), name);
    }
  }

  /**
   * Parses the output of {@code zfs get}, whose lines contain the name, property, value and source.
   */
  private static SortedMap<String, Properties> properties(List<String> lines) {
    SortedMap<String, Properties> all = new TreeMap<>();
    for (String line : lines) {
      String[] fields = line.split("\t", -1);
      Properties its =
          all.computeIfAbsent(fields[0], name -> new Properties(new HashMap<>(), new HashSet<>()));
      if (!fields[2].equals("-")) {
        its.values().put(fields[1], fields[2]);
      }
      if (fields[3].equals("local") || fields[3].equals("received")) {
        its.own().add(fields[1]);
      }
    }
    return all;
  }

  private static List<Mark> marks(SortedMap<String, Properties> all, String prefix) {
    List<Mark> marks = new ArrayList<>();
    all.subMap(prefix, prefix + Character.MAX_VALUE)
        .forEach(
            (name, its) -> {
              String place = its.values().get(PLACE);
              marks.add(
                  new Mark(
                      name,
                      its.required("guid"),
                      Long.parseLong(its.required("createtxg")),
                      place == null ? null : place.substring(1),
                      !its.values().getOrDefault("userrefs", "0").equals("0")));
            });
    marks.removeIf(each -> each.name().endsWith("@" + PROBE));
    marks.sort(Comparator.comparingLong(Mark::transaction));
    return marks;
  }

  /**
   * Returns a command's cached output, or an empty list if the dataset in its last argument does
   * not exist.
   */
  private List<String> listed(List<String> command) throws IOException {
    return zfs.listings.of(command, this::lookIfThere);
  }

  private List<String> lookIfThere(List<String> command) throws IOException {
    try {
      return zfs.look(command);
    } catch (DataException e) {
      if (!String.valueOf(e.getMessage())
          .contains("'" + command.get(command.size() - 1) + "': dataset does not exist")) {
        throw e;
      }
      log.trace("The ZFS dataset does not exist.", e);
      return List.of();
    }
  }
}
