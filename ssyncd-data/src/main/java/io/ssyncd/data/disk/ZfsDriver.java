package io.ssyncd.data.disk;

import io.ssyncd.data.DataDriver;
import io.ssyncd.data.DataException;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.Offer;
import io.ssyncd.data.Snapshot;
import io.ssyncd.data.disk.ZfsPart.Mark;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A set that is a ZFS dataset with all below it: one tree, renamed from copy to live and back. */
final class ZfsDriver implements DataDriver {
  /** A stream of a begin and an end record alone. */
  private static final long EMPTY_STREAM = 624;

  /** Less than this may be ZFS's own bookkeeping. */
  private static final long SURELY_CHANGED = 1 << 20;

  private static final Comparator<ZfsPart> MOUNT_ORDER =
      Comparator.comparing(part -> part.value("mountpoint"));

  private final ZfsPool pool;
  private final Program zfs;
  private final ZfsLayout layout;

  ZfsDriver(Dataset set, Program zfs) {
    this.pool = new ZfsPool(set, zfs);
    this.zfs = zfs;
    this.layout = new ZfsLayout(pool);
  }

  @Override
  public void beginStep() {
    zfs.listings.beginStep();
  }

  @Override
  public void check() throws IOException {
    if (Mounts.areHidden()) {
      throw DataException.refused(
          "no other program would see what the daemon mounts: its unit needs data-zfs.conf,"
              + " and no ReadWritePaths in another drop-in");
    }
    String above = parent(pool.live);
    for (String needed : List.of(above, parent(pool.copies))) {
      if (!pool.exists(needed)) {
        throw DataException.refused(needed + " does not exist: is its pool imported?");
      }
    }
    boolean made = pool.exists(pool.copies);
    if (made && !pool.get("mountpoint", pool.copies).equals("none")) {
      throw DataException.refused(
          "copies would be mounted: zfs set mountpoint=none readonly=on " + pool.copies);
    }
    if (pool.isOpenZfs()
        && !pool.get("encryptionroot", pool.exists(pool.live) ? pool.live : above)
            .equals(pool.get("encryptionroot", made ? pool.copies : parent(pool.copies)))) {
      throw DataException.refused(
          pool.live + " and " + pool.copies + " are not below one encryption root");
    }
  }

  @Override
  public void recover(long epoch) throws IOException {
    if (pool.names().isEmpty() && !pool.exists(pool.copies)) {
      zfs.run("create", "-o", "readonly=on", "-o", "mountpoint=none", pool.copies);
    }
    layout.finish(epoch);
  }

  @Override
  public @Nullable String liveId() throws IOException {
    return pool.guid(pool.live);
  }

  @Override
  public List<Snapshot> snapshots() throws IOException {
    List<ZfsPart> tree = tree();
    List<Snapshot> all = new ArrayList<>();
    for (Mark top : tree.isEmpty() ? List.<Mark>of() : tree.get(0).ours()) {
      GenerationName name = top.generation().orElseThrow();
      String parts =
          tree.stream()
              .flatMap(
                  part -> part.snapshot(name).map(its -> part.path() + "@" + its.guid()).stream())
              .collect(Collectors.joining("\n"));
      all.add(
          new Snapshot(
              name,
              top.guid(),
              UUID.nameUUIDFromBytes(parts.getBytes(StandardCharsets.UTF_8))
                  .getLeastSignificantBits()));
    }
    return all;
  }

  @Override
  public String adopt(long epoch) throws IOException {
    String guid = liveParts().get(0).guid();
    rewind(null, epoch);
    return guid;
  }

  @Override
  public boolean mayHaveChanged(GenerationName since) throws IOException {
    // Plain "written" counts from the last snapshot of anybody.
    return !pool.isOpenZfs()
        || !pool
            .listing(
                "get",
                "-Hpr",
                "-t",
                "filesystem,volume",
                "-o",
                "value",
                "written@" + since.snapshot(),
                pool.live)
            .stream()
            .allMatch("0"::equals);
  }

  @Override
  public long snapshot(GenerationName name, @Nullable GenerationName base) throws IOException {
    List<ZfsPart> parts = liveParts();
    mountByUsAlone(parts);
    zfs.run("snapshot", "-r", pool.live + "@" + name.snapshot());
    long bytes = 0;
    for (ZfsPart part : parts) {
      bytes +=
          base == null || part.snapshot(base).isEmpty()
              ? Long.parseLong(pool.get("referenced", part.at(name)))
              : difference(part, base, name);
    }
    return bytes;
  }

  private long difference(ZfsPart part, GenerationName base, GenerationName name)
      throws IOException {
    if (pool.isOpenZfs()) {
      long written = Long.parseLong(pool.get("written@" + base.snapshot(), part.at(name)));
      if (written == 0 || written > SURELY_CHANGED) {
        return written;
      }
    }
    return zfs.copy(
            List.of("send", "-i", part.at(base), part.at(name)), OutputStream.nullOutputStream())
        - EMPTY_STREAM;
  }

  @Override
  public void takeDown(long epoch) throws IOException {
    List<ZfsPart> parts = pool.tree(pool.live);
    mountByUsAlone(parts);
    Deque<ZfsPart> unmounted = new ArrayDeque<>();
    try {
      for (ZfsPart part :
          parts.stream().filter(ZfsPart::isMounted).sorted(MOUNT_ORDER.reversed()).toList()) {
        zfs.run("unmount", part.name());
        unmounted.push(part);
      }
    } catch (DataException e) {
      for (ZfsPart part : unmounted) { // else its files would be written into its parent
        zfs.run("mount", part.name());
      }
      throw e;
    }
    if (pool.exists(pool.copy)) { // the set is there: this is another
      pool.setAside(pool.live, epoch);
    }
  }

  @Override
  public void shelve(long epoch) throws IOException {
    zfs.run("rename", pool.live, pool.copy);
  }

  @Override
  public void rewind(@Nullable GenerationName to, long epoch) throws IOException {
    ZfsPull.dropPartial(pool);
    if (to != null) {
      layout.rewind(to, epoch);
    } else if (pool.exists(pool.copy)) {
      pool.setAside(pool.copy, epoch);
    }
  }

  @Override
  public String prepare(GenerationName newest, long epoch) throws IOException {
    pool.listAnew();
    ZfsPull.dropPartial(pool);
    for (ZfsPart part : pool.tree(pool.copy)) {
      List<Mark> ahead = part.snapshot(newest).map(part::after).orElse(List.of());
      long ours = ahead.stream().filter(each -> each.generation().isPresent()).count();
      if (ours > 0 && ours < ahead.size()) { // a rollback would destroy snapshots of others
        layout.rewind(newest, epoch);
        break;
      }
      if (ours > 0) {
        zfs.run("rollback", "-r", part.at(newest));
      }
    }
    String guid = pool.guid(pool.copy);
    if (guid == null) {
      throw new IOException(pool.copy + " is gone");
    }
    return guid;
  }

  @Override
  public void goLive(long epoch) throws IOException {
    if (pool.exists(pool.copy)) {
      takeDownStranger(epoch);
      zfs.run("rename", pool.copy, pool.live);
    }
    for (ZfsPart part : unmounted()) {
      zfs.run("mount", part.name());
    }
    if (!unmounted().isEmpty()) {
      throw new IOException("not all of " + pool.live + " is mounted");
    }
  }

  private void takeDownStranger(long epoch) throws IOException {
    if (pool.exists(pool.live)) {
      takeDown(epoch);
    }
  }

  private List<ZfsPart> unmounted() throws IOException {
    return pool.tree(pool.live).stream()
        .filter(part -> part.isMountable() && !part.isMounted())
        .sorted(MOUNT_ORDER)
        .toList();
  }

  @Override
  public Offer offer(GenerationName name) throws IOException {
    return new ZfsOffer(pool, name, tree());
  }

  @Override
  public void pull(GenerationName name, Offer from, long epoch) throws IOException {
    new ZfsPull(pool, name, from, epoch).run();
  }

  @Override
  public void prune(Set<GenerationName> gone, Set<GenerationName> bases) throws IOException {
    new ZfsPruning(pool, tree()).run(gone, bases);
  }

  @Override
  public Facts facts() throws IOException {
    List<String> space = pool.listing("get", "-Hp", "-o", "value", "available,used", pool.name());
    long free = Long.parseLong(space.get(0));
    List<String> aside = new ArrayList<>();
    for (String name : pool.names()) {
      if (pool.aside.matches(name)
          && !(pool.aside.isGone(name)
              && ZfsPruning.isAllOurs(pool.tree(pool.copies + "/" + name)))) {
        aside.add(name);
      }
    }
    return new Facts(
        free,
        free + Long.parseLong(space.get(1)),
        aside,
        List.of(),
        pool.isOpenZfs(),
        List.of(),
        List.of());
  }

  @Override
  public List<String> drop(String aside, boolean dryRun) throws IOException {
    String top = pool.copies + "/" + aside;
    List<String> all = pool.tree(top).stream().map(ZfsPart::name).toList();
    if (!dryRun) {
      zfs.run("destroy", "-r", top);
    }
    return all;
  }

  /** The set, wherever it is. */
  private List<ZfsPart> tree() throws IOException {
    List<ZfsPart> copy = pool.tree(pool.copy);
    return copy.isEmpty() ? pool.tree(pool.live) : copy;
  }

  /** Refuses what could not be copied. */
  private List<ZfsPart> liveParts() throws IOException {
    List<ZfsPart> parts = pool.tree(pool.live);
    if (parts.isEmpty()) {
      throw DataException.refused(pool.live + " does not exist on this member");
    }
    if (parts.size() > Dataset.MOST_PARTS) {
      throw DataException.refused(
          pool.live
              + " has "
              + parts.size()
              + " datasets; a set has at most "
              + Dataset.MOST_PARTS);
    }
    for (ZfsPart part : parts) {
      if (!part.value("type").equals("filesystem") || part.value("mountpoint").equals("legacy")) {
        throw DataException.refused(
            part.name() + " is a volume or has mountpoint=legacy, and could not go live elsewhere");
      }
    }
    return parts;
  }

  /** A host that boots is to mount nothing before the log has spoken. */
  private void mountByUsAlone(List<ZfsPart> parts) throws IOException {
    for (ZfsPart part : parts) {
      if (part.value("canmount").equals("on")) {
        zfs.run("set", "canmount=noauto", part.name());
      }
    }
  }

  private static String parent(String dataset) {
    return dataset.replaceFirst("/[^/]*$", "");
  }
}
