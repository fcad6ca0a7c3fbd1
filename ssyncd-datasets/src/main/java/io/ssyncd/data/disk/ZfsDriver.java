package io.ssyncd.data.disk;

import io.ssyncd.data.DataDriver;
import io.ssyncd.data.DataException;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.Offer;
import io.ssyncd.data.Snapshot;
import io.ssyncd.data.disk.ZfsPart.Mark;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The driver for a ZFS dataset and its descendants. The same dataset tree serves as replica and as
 * live dataset, and is renamed between the two locations.
 */
final class ZfsDriver implements DataDriver {
  private static final Comparator<ZfsPart> MOUNT_ORDER =
      Comparator.comparing(part -> part.value("mountpoint"));

  private final Dataset set;
  private final ZfsPool pool;
  private final Program zfs;
  private final ZfsLayout layout;

  /** The latest snapshot that this driver took, if it equals its base; else null. */
  private ZfsPruning.@Nullable Duplicate duplicate;

  ZfsDriver(Dataset set, Program zfs) {
    this(set, zfs, ZfsMountTable.OWN);
  }

  ZfsDriver(Dataset set, Program zfs, ZfsMountTable mounts) {
    this.set = set;
    this.pool = new ZfsPool(set, zfs, mounts);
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
          "the daemon runs in a private mount namespace, so other programs would not see its"
              + " mounts. Install the systemd drop-in data-zfs.conf, and remove ReadWritePaths from"
              + " other drop-ins");
    }
    String above = ZfsPool.parent(pool.live);
    for (String needed : List.of(above, ZfsPool.parent(pool.copies))) {
      if (!pool.exists(needed)) {
        throw DataException.refused(
            needed + " does not exist. Check that its ZFS pool is imported");
      }
    }
    boolean made = pool.exists(pool.copies);
    if (made && !pool.get("mountpoint", pool.copies).equals("none")) {
      throw DataException.refused(
          "the replicas must not be mounted. Run zfs set mountpoint=none readonly=on "
              + pool.copies);
    }
    if (pool.isOpenZfs()
        && !pool.get("encryptionroot", pool.exists(pool.live) ? pool.live : above)
            .equals(pool.get("encryptionroot", made ? pool.copies : ZfsPool.parent(pool.copies)))) {
      throw DataException.refused(
          pool.live + " and " + pool.copies + " must have the same encryption root");
    }
  }

  @Override
  public void recover(long epoch) throws IOException {
    if (pool.names().isEmpty() && !pool.exists(pool.copies)) {
      zfs.run("create", "-o", "readonly=on", "-o", "mountpoint=none", pool.copies);
    }
    pool.intentLogs.unmountLeftovers();
    layout.finish(epoch);
  }

  @Override
  public @Nullable String liveId() throws IOException {
    return pool.guid(pool.live);
  }

  @Override
  public List<Snapshot> snapshots() throws IOException {
    List<ZfsPart> tree = pool.set();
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
    ZfsPull.dropPartial(pool, epoch);
    if (pool.exists(pool.copy)) {
      pool.setAside(pool.copy, epoch);
    }
    return guid;
  }

  @Override
  public boolean mayHaveChanged(GenerationName since) throws IOException {
    // Use "written@SNAPSHOT", because plain "written" counts from the latest snapshot of any tool.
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
    duplicate = null;
    zfs.run("snapshot", "-r", pool.live + "@" + name.snapshot());
    long bytes = 0;
    for (ZfsPart part : parts) {
      bytes +=
          base == null || part.snapshot(base).isEmpty()
              ? Long.parseLong(pool.get("referenced", part.at(name)))
              : pool.difference(part.at(base), part.at(name));
    }
    if (bytes == 0 && base != null) {
      duplicate = new ZfsPruning.Duplicate(name, base);
    }
    return bytes;
  }

  @Override
  public void takeDown(long epoch) throws IOException {
    List<ZfsPart> parts = pool.tree(pool.live);
    mountByUsAlone(parts);
    Optional<String> overlay = pool.mounts.overlayOn(pool.live);
    if (overlay.isPresent()) {
      throw new DataException(
          DataException.Reason.BUSY, pool.live + " is in use by " + overlay.get());
    }
    boolean stranger =
        pool.exists(
            pool.copy); // If the replica exists, the dataset at the live location must be an
                        // unrelated one.
    if (!stranger) {
      for (ZfsPart part :
          parts) { // Replay the intent log, so that the final snapshot contains every write that
                   // fsync
        // acknowledged.
        pool.intentLogs.replay(part);
      }
    }
    Deque<ZfsPart> unmounted = new ArrayDeque<>();
    try {
      for (ZfsPart part :
          parts.stream().filter(ZfsPart::isMounted).sorted(MOUNT_ORDER.reversed()).toList()) {
        zfs.run("unmount", part.name());
        unmounted.push(part);
      }
    } catch (DataException e) {
      for (ZfsPart part :
          unmounted) { // Mount the child again, because its files would otherwise be written into
                       // its parent
        // dataset.
        zfs.run("mount", part.name());
      }
      throw e;
    }
    if (stranger) {
      pool.setAside(pool.live, epoch);
    }
  }

  @Override
  public void shelve(long epoch) throws IOException {
    zfs.run("rename", pool.live, pool.copy);
  }

  @Override
  public void rewind(@Nullable GenerationName to, long epoch) throws IOException {
    ZfsPull.dropPartial(pool, epoch);
    if (to != null) {
      layout.rewind(to, epoch);
    } else if (pool.exists(pool.copy)) {
      layout.setCopyAside(epoch);
    }
  }

  @Override
  public String prepare(GenerationName newest, long epoch) throws IOException {
    pool.listAnew();
    ZfsPull.dropPartial(pool, epoch);
    for (ZfsPart part : pool.tree(pool.copy)) {
      Mark whole = part.snapshot(newest).orElse(null);
      if (whole != null
          && part.after(whole).stream().anyMatch(each -> each.generation().isPresent())
          && !new ZfsDeletion(pool).rollBack(part.name(), whole)) {
        layout.rewind(newest, epoch);
        break;
      }
    }
    new ZfsMountPoints(set, pool)
        .clear(
            epoch); // Clear the mount points now, so that a failure occurs before the takeover is
                    // committed to the
    // Raft log.
    String guid = pool.guid(pool.copy);
    if (guid == null) {
      throw new IOException("the replica " + pool.copy + " no longer exists");
    }
    return guid;
  }

  @Override
  public void goLive(long epoch) throws IOException {
    if (pool.exists(pool.copy)) {
      takeDownStranger(epoch);
      new ZfsMountPoints(set, pool).clear(epoch);
      zfs.run("rename", pool.copy, pool.live);
    } else if (!unmounted().isEmpty()) {
      new ZfsMountPoints(set, pool).clear(epoch);
    }
    for (ZfsPart part : unmounted()) {
      zfs.run("mount", part.name());
    }
    if (!unmounted().isEmpty()) {
      throw new IOException(pool.live + " or one of its child datasets is not mounted");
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
    return new ZfsOffer(pool, name, pool.set());
  }

  @Override
  public void pull(GenerationName name, Offer from, long epoch) throws IOException {
    new ZfsPull(pool, name, from, epoch).run();
  }

  @Override
  public void prune(Set<GenerationName> gone, Set<GenerationName> bases) throws IOException {
    pool.listAnew();
    new ZfsPruning(pool, snapshots(), duplicate).run(gone, bases);
  }

  @Override
  public Facts facts() throws IOException {
    List<String> space = pool.listing("get", "-Hp", "-o", "value", "available,used", pool.name());
    long free = Long.parseLong(space.get(0));
    ZfsMountPoints points = new ZfsMountPoints(set, pool);
    return new Facts(
        free,
        free + Long.parseLong(space.get(1)),
        new ZfsAside(pool).names(),
        points.unreplicated(),
        pool.isOpenZfs(),
        points.strays(),
        points.obstacles());
  }

  @Override
  public List<String> drop(String aside, boolean dryRun) throws IOException {
    return new ZfsAside(pool).drop(aside, dryRun);
  }

  /**
   * Returns the live dataset and its descendants. Throws if the dataset is missing or cannot be
   * replicated, such as a volume.
   */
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
              + " ZFS datasets, but the limit is "
              + Dataset.MOST_PARTS);
    }
    for (ZfsPart part : parts) {
      if (!part.value("type").equals("filesystem") || part.value("mountpoint").equals("legacy")) {
        throw DataException.refused(
            part.name()
                + " is a volume or has mountpoint=legacy, which ssyncd cannot mount on another"
                + " member");
      }
    }
    return parts;
  }

  /**
   * Sets {@code canmount=noauto}, so that a booting host mounts nothing before the Raft log
   * confirms where the dataset is live.
   */
  private void mountByUsAlone(List<ZfsPart> parts) throws IOException {
    for (ZfsPart part : parts) {
      if (part.value("canmount").equals("on")) {
        zfs.run("set", "canmount=noauto", part.name());
      }
    }
  }
}
