package io.ssyncd.data;

import java.io.IOException;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One set on this host's disk. Used by one thread.
 *
 * <pre>
 * copy --prepare--> --goLive--> live --takeDown--> (a last snapshot) --shelve--> copy
 * </pre>
 *
 * <p>The process may die between any two commands: after {@link #recover} the generation that was
 * whole still is, or a later one. What is in the way is never destroyed but set aside, under a name
 * with the {@code epoch} that the call was given.
 */
public interface DataDriver {
  /**
   * A turn or a request begins. Until the next, the driver may rely on what it has listed a moment
   * ago, if it has changed nothing since; before the first, it looks each time.
   */
  default void beginStep() {}

  /** Fails, with the reason, if this host cannot keep the set. Only looks. */
  void check() throws IOException;

  /** Makes the place for copies, and finishes or undoes what was interrupted. */
  void recover(long epoch) throws IOException;

  /**
   * The guid or uuid of what is at the live place, or on its way there or back; null if nothing.
   */
  @Nullable String liveId() throws IOException;

  /** Ours, of the copy or the live set, oldest first. */
  List<Snapshot> snapshots() throws IOException;

  /** What is at the live place is the set from now on, whatever copy there is; returns its id. */
  String adopt(long epoch) throws IOException;

  /** A cheap look at the live set, which may be some seconds late. */
  boolean mayHaveChanged(GenerationName since) throws IOException;

  /**
   * Takes a snapshot of the live set, be it taken down.
   *
   * @return about how many bytes it differs by from {@code base}; 0 only if it is the same
   */
  long snapshot(GenerationName name, @Nullable GenerationName base) throws IOException;

  /**
   * Takes the live set out of programs' reach, or aside if it cannot be this set; {@link
   * DataException.Reason#BUSY} if it is in use.
   */
  void takeDown(long epoch) throws IOException;

  /** What was taken down becomes the copy. Its newest snapshot must hold all of it. */
  void shelve(long epoch) throws IOException;

  /**
   * Sets aside all of the copy that came after a generation.
   *
   * @param to null for the whole copy
   */
  void rewind(@Nullable GenerationName to, long epoch) throws IOException;

  /** Readies the copy's newest snapshot to go live; returns what {@link #liveId} will be. */
  String prepare(GenerationName newest, long epoch) throws IOException;

  /** Brings what was prepared or taken down to the live place, and sees that it is there. */
  void goLive(long epoch) throws IOException;

  /** A generation that is whole here, for another member. */
  Offer offer(GenerationName name) throws IOException;

  /** Brings the copy to the generation that another member offers. */
  void pull(GenerationName name, Offer from, long epoch) throws IOException;

  /**
   * Destroys superseded generations, or the snapshot that {@link #snapshot} has just found equal to
   * its base. Any other snapshot is set aside. Those that something set aside needs are kept.
   *
   * @param bases of other members: where the file system can, differences to them remain possible
   */
  void prune(Set<GenerationName> gone, Set<GenerationName> bases) throws IOException;

  /** What else there is to know of the disk. */
  Facts facts() throws IOException;

  /** Destroys one of {@link Facts#aside}; returns all its datasets, snapshots and subvolumes. */
  List<String> drop(String aside, boolean dryRun) throws IOException;

  /**
   * The state of the disk.
   *
   * @param aside names in {@link Dataset#copies}
   * @param unreplicated the subvolumes and mount points below the live set, whose contents no
   *     snapshot has; without those in {@link Dataset#unreplicated}
   * @param bookmarks whether differences can start at a snapshot that was destroyed
   * @param strays the paths whose files {@link #goLive} would set aside
   * @param obstacles the reasons why {@link #goLive} would fail
   */
  record Facts(
      long freeBytes,
      long totalBytes,
      List<String> aside,
      List<String> unreplicated,
      boolean bookmarks,
      List<String> strays,
      List<String> obstacles) {
    /** Before the first look. */
    public static final Facts UNKNOWN =
        new Facts(-1, 0, List.of(), List.of(), /* bookmarks= */ false, List.of(), List.of());
  }
}
