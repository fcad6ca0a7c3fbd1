package io.ssyncd.data.disk;

import static io.ssyncd.data.disk.Subvolumes.isSubvolume;

import io.ssyncd.data.DataDriver;
import io.ssyncd.data.DataException;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.Offer;
import io.ssyncd.data.Snapshot;
import io.ssyncd.data.disk.Subvolumes.Subvolume;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The driver for a dataset that is a btrfs subvolume. Everything except the live subvolume is
 * stored directly in {@code copies}, because a read-only subvolume cannot be moved to another
 * directory:
 *
 * <ul>
 *   <li>{@code www@ssyncd-7-812}: a generation
 *   <li>{@code www@ssyncd-7-813.partial}: an empty file that marks that generation as incomplete
 *   <li>{@code www.down}: the live subvolume while it is offline
 *   <li>{@code www.retired-4711}: the former live subvolume; see {@link RetiredSubvolume}
 *   <li>{@code www.lost-7}: a preserved copy; its earlier generations are {@code
 *       www.lost-7@ssyncd-...}
 * </ul>
 */
final class BtrfsDriver implements DataDriver {
  private static final Logger log = LoggerFactory.getLogger(BtrfsDriver.class);
  private static final String PARTIAL = ".partial";

  private final Dataset set;
  private final Program btrfs;
  private final Subvolumes subvolumes;
  private final BtrfsAside aside;
  private final RetiredSubvolume retired;
  private final Path nfsExports;
  private final String prefix;
  private final Path live;
  private final Path copies;
  private final Path down;

  /**
   * Caches the output of {@code btrfs subvolume show}, because snapshots are immutable and each
   * query starts a process.
   */
  private final Map<GenerationName, Subvolume> shown = new HashMap<>();

  /** The latest snapshot of the live subvolume that this driver took; null if there is none. */
  private @Nullable Capture capture;

  /**
   * The result of {@link #snapshot}.
   *
   * @param equalTo the snapshot's base if it has no changes, else the snapshot itself
   */
  private record Capture(GenerationName name, GenerationName equalTo, long transaction) {}

  BtrfsDriver(Dataset set, Program btrfs) {
    this(set, btrfs, RetiredSubvolume.QUARANTINE, KernelUsers.NFS_EXPORTS);
  }

  BtrfsDriver(Dataset set, Program btrfs, Duration quarantine, Path nfsExports) {
    this.set = set;
    this.btrfs = btrfs;
    this.subvolumes = new Subvolumes(btrfs);
    this.aside = new BtrfsAside(set, subvolumes);
    this.retired = new RetiredSubvolume(set, subvolumes, aside, quarantine);
    this.nfsExports = nfsExports;
    this.prefix = set.name() + "@";
    this.live = Path.of(set.live());
    this.copies = Path.of(set.copies());
    this.down = copies.resolve(set.name() + ".down");
  }

  @Override
  public void check() throws IOException {
    Path above = Objects.requireNonNull(live.getParent());
    Path beside = Files.exists(copies) ? copies : Objects.requireNonNull(copies.getParent());
    String mount = Mounts.of(above);
    if (!mount.equals(Mounts.of(beside))) {
      throw DataException.refused(live + " and " + copies + " must be on the same btrfs mount");
    }
    if (isSubvolume(live) && !mount.equals(Mounts.of(live))) {
      throw DataException.refused(
          live
              + " is a mount point, which ssyncd cannot rename. Mount its parent subvolume"
              + " instead");
    }
    btrfs.run(
        "filesystem",
        "df",
        above.toString()); // This command fails unless the file system is btrfs.
  }

  @Override
  public void recover(long epoch) throws IOException {
    if (!Files.exists(copies)) {
      check();
      Files.createDirectory(
          copies,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }
    deletePartial();
    setAsideInherited(epoch);
    retired.review(epoch);
  }

  /**
   * Turns snapshots with an inherited received UUID into preserved copies. Release 1.0.0 gave all
   * snapshots of a received subvolume the same ID. They can be neither sent nor distinguished, so
   * no other member is known to have their data.
   */
  private void setAsideInherited(long epoch) throws IOException {
    List<GenerationName> inherited =
        snapshots().stream()
            .map(Snapshot::name)
            .filter(name -> Objects.requireNonNull(shown.get(name)).inherited())
            .toList();
    if (!inherited.isEmpty()) {
      log.warn(
          "The snapshots {} of {} share a received UUID. They cannot be replicated, so ssyncd keeps"
              + " them as preserved copies.",
          inherited,
          live);
      setAside(inherited, epoch);
    }
  }

  private void deletePartial() throws IOException {
    for (String name : names()) {
      if (name.startsWith(prefix) && name.endsWith(PARTIAL)) {
        Path partial = copies.resolve(name.substring(0, name.length() - PARTIAL.length()));
        if (Files.exists(partial)) {
          subvolumes.delete(partial, DeletionProof.incomplete(partial.toString()));
        }
        Files.delete(copies.resolve(name));
      }
    }
  }

  @Override
  public @Nullable String liveId() throws IOException {
    return isSubvolume(writable()) ? show(writable()).id() : null;
  }

  @Override
  public List<Snapshot> snapshots() throws IOException {
    List<GenerationName> there =
        names().stream()
            .filter(name -> name.startsWith(prefix))
            .flatMap(name -> GenerationName.ofSnapshot(name.substring(prefix.length())).stream())
            .toList();
    shown.keySet().retainAll(there);
    for (GenerationName name : there) {
      if (!shown.containsKey(name)) {
        shown.put(name, show(path(name)));
      }
    }
    return shown.entrySet().stream()
        .sorted(Comparator.comparingLong(each -> each.getValue().number()))
        .map(each -> new Snapshot(each.getKey(), each.getValue().id(), 0))
        .toList();
  }

  @Override
  public String adopt(long epoch) throws IOException {
    if (!isSubvolume(live)) {
      throw DataException.refused(
          live
              + (Files.exists(live)
                  ? " is not a btrfs subvolume. Rename it, run btrfs subvolume create, and move the"
                      + " data in"
                  : " does not exist on this member. Start the dataset on the member that has the"
                      + " data, or run btrfs subvolume create"));
    }
    capture = null;
    aside.keep(down, epoch);
    rewind(null, epoch);
    return show(live).id();
  }

  @Override
  public boolean mayHaveChanged(GenerationName since) throws IOException {
    sync();
    return capture == null
        || !capture.equalTo().equals(since)
        || show(writable()).changed() > capture.transaction();
  }

  @Override
  public long snapshot(GenerationName name, @Nullable GenerationName base) throws IOException {
    shown.remove(name);
    capture = null;
    if (show(writable()).hasReceivedUuid()) {
      // A read-only snapshot would inherit the received UUID, so take a writable snapshot and then
      // make it read-only.
      createAtomically(
          name,
          () -> {
            btrfs.run("subvolume", "snapshot", writable().toString(), path(name).toString());
            subvolumes.makeReadOnly(path(name));
          });
    } else {
      btrfs.run("subvolume", "snapshot", "-r", writable().toString(), path(name).toString());
    }
    List<String> send = send(name, base);
    send.add(1, "--no-data");
    long bytes = btrfs.read(send, BtrfsStream::changedBytes);
    Subvolume taken = show(path(name));
    shown.put(name, taken);
    capture = new Capture(name, bytes == 0 && base != null ? base : name, taken.created());
    return bytes;
  }

  @Override
  public void takeDown(long epoch) throws IOException {
    long number = show(writable()).number();
    if (!Files.exists(down)) {
      SubvolumeUsers.requireNone(live, number);
      move(live, down);
    }
    SubvolumeUsers.requireNone(
        down,
        number); // Check again, because a process may have opened the subvolume between the first
                 // check and the
    // move.
  }

  @Override
  public void shelve(long epoch) throws IOException {
    retired.retire(down, capture == null ? 0 : capture.transaction(), nfsExports, epoch);
    capture = null;
  }

  @Override
  public void rewind(@Nullable GenerationName to, long epoch) throws IOException {
    List<GenerationName> all = snapshots().stream().map(Snapshot::name).toList();
    setAside(all.subList(to == null ? 0 : all.indexOf(to) + 1, all.size()), epoch);
  }

  @Override
  public String prepare(GenerationName newest, long epoch) throws IOException {
    clearLivePlace(
        epoch); // Clear the live location now, so that a failure occurs before the takeover is
                // committed to the
    // Raft log.
    aside.keep(down, epoch);
    capture = null;
    btrfs.run("subvolume", "snapshot", path(newest).toString(), down.toString());
    return show(down).id();
  }

  @Override
  public void goLive(long epoch) throws IOException {
    if (Files.exists(down)) {
      clearLivePlace(epoch);
      move(down, live);
    }
    if (!isSubvolume(live) || !Files.isWritable(live)) {
      throw new IOException(live + " is not a writable btrfs subvolume");
    }
  }

  @Override
  public Offer offer(GenerationName name) throws IOException {
    Map<String, GenerationName> bases = new HashMap<>();
    snapshots().forEach(each -> bases.put(each.id(), each.name()));
    Offer.Part part =
        new Offer.Part("", show(path(name)).id(), List.copyOf(bases.keySet()), Map.of());
    return new Offer() {
      @Override
      public List<Part> parts() {
        return List.of(part);
      }

      @Override
      public void send(Request request, OutputStream to) throws IOException {
        btrfs.copy(BtrfsDriver.this.send(name, bases.get(request.base())), to);
      }
    };
  }

  @Override
  public void pull(GenerationName name, Offer from, long epoch) throws IOException {
    Offer.Part part = from.parts().get(0);
    String base =
        snapshots().stream()
            .map(Snapshot::id)
            .filter(part::follows)
            .reduce("", (older, newer) -> newer);
    if (base.equals(part.id())) {
      return;
    }
    aside.keep(
        path(name), epoch); // An existing snapshot with this name comes from an earlier cluster.
    shown.remove(name);
    try {
      receive(name, from, base);
    } catch (DataException e) {
      if (base.isEmpty() || DataException.reasonOf(e) != DataException.Reason.BASE_DIFFERS) {
        throw e;
      }
      // On Debian 12, btrfs receive cannot find the source of a reflink when replicating back to a
      // former leader.
      log.warn(
          "The incremental btrfs transfer failed. Pulling a full copy instead: {}", e.getMessage());
      receive(name, from, "");
    }
  }

  private void receive(GenerationName name, Offer from, String base) throws IOException {
    createAtomically(
        name,
        () ->
            btrfs.feed(
                List.of("receive", "-q", copies.toString()),
                to -> from.send(new Offer.Request("", base, ""), to)));
  }

  private interface Creation {
    void run() throws IOException;
  }

  /**
   * Creates a snapshot while a marker file flags it as incomplete. A received UUID does not prove
   * completeness, because it reaches the disk before the data.
   */
  private void createAtomically(GenerationName name, Creation creation) throws IOException {
    if (Files.exists(
        path(name),
        LinkOption
            .NOFOLLOW_LINKS)) { // Creating the marker file would cause the existing snapshot to be
                                // deleted as incomplete.
      throw new FileAlreadyExistsException(path(name).toString());
    }
    Path marker = Files.createFile(Path.of(path(name) + PARTIAL));
    try {
      creation.run();
      sync();
      Files.delete(marker);
      sync();
    } finally {
      deletePartial();
    }
  }

  @Override
  public void prune(Set<GenerationName> gone, Set<GenerationName> bases) throws IOException {
    List<Snapshot> held = snapshots();
    for (GenerationName name : gone) {
      DeletionProof proof =
          capture != null && capture.name().equals(name) && !capture.equalTo().equals(name)
              ? DeletionProof.duplicate(name.snapshot(), !Files.exists(path(capture.equalTo())))
              : DeletionProof.superseded(name, held);
      if (proof.holds()) {
        subvolumes.delete(path(name), proof);
      } else {
        aside.keep(path(name), proof, name.epoch());
      }
    }
  }

  @Override
  public Facts facts() throws IOException {
    File disk = copies.toFile();
    boolean isLive = isSubvolume(live);
    boolean stray = !isLive && Files.exists(live, LinkOption.NOFOLLOW_LINKS) && !isEmptyDirectory();
    return new Facts(
        disk.getUsableSpace(),
        disk.getTotalSpace(),
        aside.names(),
        isLive ? unreplicated() : List.of(),
        /* bookmarks= */ false,
        stray ? List.of(live.toString()) : List.of(),
        obstacles());
  }

  private List<String> unreplicated() throws IOException {
    String directory = Mounts.real(live).toString();
    List<String> all = new ArrayList<>(Mounts.within(live));
    for (String nested : subvolumes.nested(live)) {
      all.add(directory + "/" + nested);
    }
    all.removeIf(path -> set.isKnownUnreplicated(directory, path));
    return all;
  }

  private List<String> obstacles() throws IOException {
    Path above = Objects.requireNonNull(live.getParent());
    if (!Files.isWritable(above)) {
      return List.of(above + " is missing, read-only or immutable");
    }
    if (Mounts.within(live).contains(Mounts.real(live).toString())) {
      return List.of(live + " is a mount point, which ssyncd cannot rename");
    }
    if (Files.exists(live) && !Files.isSymbolicLink(live) && !Files.isWritable(live)) {
      return List.of(live + " is read-only or immutable");
    }
    return List.of();
  }

  @Override
  public List<String> drop(String name, boolean dryRun) throws IOException {
    return aside.drop(name, dryRun);
  }

  private Path writable() {
    return Files.exists(down) ? down : live;
  }

  private Path path(GenerationName name) {
    return copies.resolve(prefix + name.snapshot());
  }

  private List<String> names() throws IOException {
    return BtrfsAside.entries(copies);
  }

  private List<String> send(GenerationName name, @Nullable GenerationName base) {
    List<String> send = new ArrayList<>(List.of("send", "-q", path(name).toString()));
    if (base != null) {
      send.addAll(2, List.of("-p", path(base).toString()));
    }
    return send;
  }

  private Subvolume show(Path subvolume) throws IOException {
    return subvolumes.show(subvolume);
  }

  /**
   * Moves existing data at the live path into a preserved copy. An empty directory, as installed by
   * packages, is deleted instead.
   */
  private void clearLivePlace(long epoch) throws IOException {
    if (isEmptyDirectory()) {
      Files.delete(live);
    }
    aside.keep(live, epoch);
  }

  private boolean isEmptyDirectory() throws IOException {
    String[] content =
        Files.isSymbolicLink(live) || isSubvolume(live) ? null : live.toFile().list();
    return content != null && content.length == 0;
  }

  private void setAside(List<GenerationName> names, long epoch) throws IOException {
    aside.keepSnapshots(names.stream().map(name -> Map.entry(name, path(name))).toList(), epoch);
  }

  private void sync() throws IOException {
    subvolumes.sync(copies);
  }

  private static void move(Path from, Path to) throws IOException {
    Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
  }
}
