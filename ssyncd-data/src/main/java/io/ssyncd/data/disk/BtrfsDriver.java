package io.ssyncd.data.disk;

import io.ssyncd.data.DataDriver;
import io.ssyncd.data.DataException;
import io.ssyncd.data.Dataset;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.Offer;
import io.ssyncd.data.Snapshot;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A set that is a subvolume. All else lies side by side in {@code copies}, for a read-only
 * subvolume cannot be moved to another directory:
 *
 * <pre>
 * www@ssyncd-7-812           a generation
 * www@ssyncd-7-813.partial   an empty file: that one is not on the disk whole
 * www.down                   the live set, on its way there or back
 * www.lost-7                 set aside; its earlier generations are www.lost-7@ssyncd-...
 * </pre>
 */
final class BtrfsDriver implements DataDriver {
  private static final Logger log = LoggerFactory.getLogger(BtrfsDriver.class);
  private static final String PARTIAL = ".partial";
  private static final Long SUBVOLUME_INODE = 256L;

  private final Program btrfs;
  private final String prefix;
  private final Aside aside;
  private final Path live;
  private final Path copies;
  private final Path down;

  /** Snapshots do not change, and asking costs a process for each. */
  private final Map<GenerationName, Subvolume> shown = new HashMap<>();

  /** The live set's transaction when it was last found equal to a generation. */
  private Map<GenerationName, Long> equalAt = Map.of();

  /**
   * @param number larger for each new one
   * @param id that of its original, if it was received
   * @param created and {@code changed}: in which transaction
   */
  private record Subvolume(long number, String id, long created, long changed) {}

  BtrfsDriver(Dataset set, Program btrfs) {
    this.btrfs = btrfs;
    this.prefix = set.name() + "@";
    this.aside = new Aside(set.name());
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
      throw DataException.refused(live + " and " + copies + " are not within one mount");
    }
    if (isSubvolume(live) && !mount.equals(Mounts.of(live))) {
      throw DataException.refused(
          live + " is a mount point, which cannot be moved: mount the subvolume above it");
    }
    btrfs.run("filesystem", "df", above.toString()); // fails on all but btrfs
  }

  @Override
  public void recover(long epoch) throws IOException {
    if (!Files.exists(copies)) {
      check();
      Files.createDirectory(
          copies,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }
    for (String name : names()) {
      if (name.startsWith(prefix) && name.endsWith(PARTIAL)) {
        Path partial = copies.resolve(name.substring(0, name.length() - PARTIAL.length()));
        if (Files.exists(partial)) {
          delete(partial);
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
                  ? " is no subvolume: make one with btrfs subvolume create"
                  : " does not exist on this member"));
    }
    setAside(down, epoch);
    rewind(null, epoch);
    return show(live).id();
  }

  @Override
  public boolean mayHaveChanged(GenerationName since) throws IOException {
    sync();
    return show(writable()).changed() > equalAt.getOrDefault(since, -1L);
  }

  @Override
  public long snapshot(GenerationName name, @Nullable GenerationName base) throws IOException {
    shown.remove(name);
    btrfs.run("subvolume", "snapshot", "-r", writable().toString(), path(name).toString());
    List<String> send = send(name, base);
    send.add(1, "--no-data");
    long bytes = btrfs.read(send, BtrfsStream::changedBytes);
    equalAt = Map.of(bytes == 0 && base != null ? base : name, show(path(name)).created());
    return bytes;
  }

  @Override
  public void takeDown(long epoch) throws IOException {
    long number = show(writable()).number();
    if (!Files.exists(down)) {
      SubvolumeUsers.requireNone(live, number);
      move(live, down);
    }
    SubvolumeUsers.requireNone(down, number); // who came between the look and the move
  }

  @Override
  public void shelve(long epoch) throws IOException {
    boolean sure = SubvolumeUsers.areVisible();
    if (!sure) {
      log.warn(
          "{} is set aside, for somebody may still write into it: to tell that, the daemon needs"
              + " CAP_SYS_PTRACE",
          live);
    }
    if (sure && nested(down).isEmpty()) {
      delete(down);
    } else {
      setAside(down, epoch);
    }
  }

  @Override
  public void rewind(@Nullable GenerationName to, long epoch) throws IOException {
    List<GenerationName> all = snapshots().stream().map(Snapshot::name).toList();
    String lost = aside.lost(epoch, names());
    for (int i = to == null ? 0 : all.indexOf(to) + 1; i < all.size(); i++) {
      GenerationName name = all.get(i);
      move(path(name), copies.resolve(i == all.size() - 1 ? lost : lost + "@" + name.snapshot()));
    }
  }

  @Override
  public String prepare(GenerationName newest, long epoch) throws IOException {
    clearLivePlace(epoch); // if that fails, then before the log has spoken
    setAside(down, epoch);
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
      throw new IOException(live + " is no writable subvolume");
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
    setAside(path(name), epoch); // of an earlier cluster
    shown.remove(name);
    try {
      receive(name, from, base, epoch);
    } catch (DataException e) {
      if (base.isEmpty() || DataException.reasonOf(e) != DataException.Reason.BASE_DIFFERS) {
        throw e;
      }
      // Debian 12's btrfs-progs do not find the source of a reflink on the way back.
      log.warn("a full copy in place of the difference: {}", e.getMessage());
      receive(name, from, "", epoch);
    }
  }

  /** Its received uuid is no proof: that reaches the disk before its data does. */
  private void receive(GenerationName name, Offer from, String base, long epoch)
      throws IOException {
    Path partial = Files.createFile(Path.of(path(name) + PARTIAL));
    try {
      btrfs.feed(
          List.of("receive", "-q", copies.toString()),
          to -> from.send(new Offer.Request("", base, ""), to));
      sync();
      Files.delete(partial);
      sync();
    } finally {
      recover(epoch);
    }
  }

  @Override
  public void prune(Set<GenerationName> gone, Set<GenerationName> bases) throws IOException {
    for (GenerationName name : gone) {
      delete(path(name));
    }
  }

  @Override
  public Facts facts() throws IOException {
    File disk = copies.toFile();
    return new Facts(
        disk.getUsableSpace(),
        disk.getTotalSpace(),
        names().stream()
            .map(name -> name.split("@", -1)[0])
            .filter(aside::matches)
            .distinct()
            .toList(),
        isSubvolume(live) ? nested(live) : List.of(),
        false);
  }

  @Override
  public List<String> drop(String name, boolean dryRun) throws IOException {
    List<Path> all =
        names().stream()
            .filter(each -> each.equals(name) || each.startsWith(name + "@"))
            .map(copies::resolve)
            .toList();
    for (Path each : all) {
      if (!isSubvolume(each) || !nested(each).isEmpty()) {
        throw DataException.refused(each + " is no subvolume, or holds others: remove it by hand");
      }
      if (!dryRun) {
        delete(each);
      }
    }
    return all.stream().map(Path::toString).toList();
  }

  private Path writable() {
    return Files.exists(down) ? down : live;
  }

  private Path path(GenerationName name) {
    return copies.resolve(prefix + name.snapshot());
  }

  private List<String> names() throws IOException {
    try (Stream<Path> all = Files.list(copies)) {
      return all.map(each -> each.getFileName().toString()).sorted().toList();
    }
  }

  private List<String> send(GenerationName name, @Nullable GenerationName base) {
    List<String> send = new ArrayList<>(List.of("send", "-q", path(name).toString()));
    if (base != null) {
      send.addAll(2, List.of("-p", path(base).toString()));
    }
    return send;
  }

  private Subvolume show(Path subvolume) throws IOException {
    Map<String, String> fields = new HashMap<>();
    for (String line : btrfs.run("subvolume", "show", subvolume.toString())) {
      String[] field = line.split(":", 2);
      fields.putIfAbsent(field[0].strip(), field[field.length - 1].strip());
    }
    UnaryOperator<String> field = name -> Objects.requireNonNull(fields.get(name), name);
    String received = field.apply("Received UUID");
    return new Subvolume(
        Long.parseLong(field.apply("Subvolume ID")),
        received.equals("-") ? field.apply("UUID") : received,
        Long.parseLong(field.apply("Gen at creation")),
        Long.parseLong(field.apply("Generation")));
  }

  private List<String> nested(Path subvolume) throws IOException {
    return btrfs.run("subvolume", "list", "-o", subvolume.toString()).stream()
        .map(line -> line.replaceFirst(".*? path ", ""))
        .toList();
  }

  /** Packages make empty directories; these cannot be moved into another subvolume. */
  private void clearLivePlace(long epoch) throws IOException {
    String[] content =
        Files.isSymbolicLink(live) || isSubvolume(live) ? null : live.toFile().list();
    if (content != null && content.length == 0) {
      Files.delete(live);
    }
    setAside(live, epoch);
  }

  private void setAside(Path what, long epoch) throws IOException {
    if (Files.exists(what, LinkOption.NOFOLLOW_LINKS)) {
      move(what, copies.resolve(aside.lost(epoch, names())));
    }
  }

  private void delete(Path subvolume) throws IOException {
    btrfs.run("subvolume", "delete", subvolume.toString());
  }

  private void sync() throws IOException {
    btrfs.run("filesystem", "sync", copies.toString());
  }

  private static void move(Path from, Path to) throws IOException {
    Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
  }

  private static boolean isSubvolume(Path path) throws IOException {
    return Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)
        && SUBVOLUME_INODE.equals(Files.getAttribute(path, "unix:ino"));
  }
}
