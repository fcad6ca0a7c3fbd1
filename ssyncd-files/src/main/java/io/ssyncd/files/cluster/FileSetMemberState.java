package io.ssyncd.files.cluster;

import io.ssyncd.files.DirectoryAccess;
import io.ssyncd.files.Hash;
import io.ssyncd.log.io.DataEncoder;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The state of one file set on one member, as that member reports it. The response to {@link
 * FileSetPeerRequest.FileSetRequestType#STATES} encodes all of the member's file sets:
 *
 * <pre>
 * response: n u8, each: name | liveVersion i64 | matchesVersion u8 | digest | read | lastScanMs i64
 *           | prepared progress | reloaded progress | settingsDigest | problem
 *           then, for each set in the same order: displaced | withheld
 *           then, from level 6, for each set: top
 * top: 0 u8 if absent, otherwise 1 u8 | owner | group | mode u16 | named | restrictedHere u8
 * named: n u8, each: name | permissions u8
 * digest, read: 0 u8 if absent, otherwise 1 u8 | hash[32]
 * progress: version i64 | state u8 | done i32 | reason
 * </pre>
 *
 * <p>In this layout, "read" is {@code fullScanManifestHash}, "displaced" is {@code conflictCopies},
 * and "withheld" is {@code unreplicatedFilesText}.
 *
 * @param liveVersion the version installed on the member; 0 for none
 * @param matchesVersion whether the last scan found exactly the files of the installed version
 * @param digest the digest of the files at the last scan; null before the first scan
 * @param fullScanManifestHash the hash of the manifest from the last full scan, which other members
 *     can fetch
 * @param lastScanMs the time of the last full scan by the member's clock; 0 for never
 * @param preparationProgress the progress of the newest version that the member had to stage and
 *     check
 * @param reloadProgress the progress of the newest version that the member's service had to reload
 * @param settingsDigest a digest of the member's settings for the file set
 * @param problem why the member differs from the cluster; empty if there is no problem
 * @param conflictCopies the conflict copies that are neither in a version nor dismissed
 * @param unreplicatedFilesText a description of the files that the member does not replicate; empty
 *     if there are none
 * @param topDirectory the permissions of the file set's directory; null if they are unknown
 */
record FileSetMemberState(
    long liveVersion,
    boolean matchesVersion,
    @Nullable Hash digest,
    @Nullable Hash fullScanManifestHash,
    long lastScanMs,
    MemberRolloutProgress preparationProgress,
    MemberRolloutProgress reloadProgress,
    FileSetSettingsDigest settingsDigest,
    String problem,
    ConflictCopyReport conflictCopies,
    String unreplicatedFilesText,
    @Nullable DirectoryAccess topDirectory) {

  /** Keeps the response within the message limit. It suffices for about 100 ACL entries. */
  private static final int MAX_NAMED_BYTES = 2_000;

  /** The prefix of {@link #problem} that reports unpublished edits. Other members test for it. */
  static final String UNPUBLISHED_PREFIX = "edits of this host are not published";

  /** The prefix of {@link #problem} when some of the member's files are left out of replication. */
  static final String WITHHELD_PREFIX = "not replicated: ";

  /**
   * Returns whether {@link #problem} prevents the member from installing a version. Every problem
   * does, except unpublished edits and files that are left out of replication.
   */
  boolean isBlockedFromApplyingVersions() {
    return !problem.isEmpty()
        && !problem.startsWith(UNPUBLISHED_PREFIX)
        && !problem.startsWith(WITHHELD_PREFIX);
  }

  private FileSetMemberState withTrailers(
      ConflictCopyReport report,
      String unreplicatedFilesDescription,
      @Nullable DirectoryAccess top) {
    return new FileSetMemberState(
        liveVersion,
        matchesVersion,
        digest,
        fullScanManifestHash,
        lastScanMs,
        preparationProgress,
        reloadProgress,
        settingsDigest,
        problem,
        report,
        unreplicatedFilesDescription,
        top);
  }

  FileSetMemberState withTopDirectory(@Nullable DirectoryAccess top) {
    return withTrailers(conflictCopies, unreplicatedFilesText, top);
  }

  static byte[] encode(SortedMap<String, FileSetMemberState> sets) {
    return DataEncoder.encode(
        out -> {
          out.writeByte(sets.size());
          for (SortedMap.Entry<String, FileSetMemberState> each : sets.entrySet()) {
            out.writeUTF(each.getKey());
            each.getValue().write(out);
          }
          for (FileSetMemberState each : sets.values()) {
            each.conflictCopies.write(out);
            out.writeUTF(each.unreplicatedFilesText);
          }
          for (FileSetMemberState each : sets.values()) {
            writeAccess(out, each.topDirectory);
          }
        });
  }

  static SortedMap<String, FileSetMemberState> decode(byte[] response) throws IOException {
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(response));
    SortedMap<String, FileSetMemberState> sets = new TreeMap<>();
    for (int left = in.readUnsignedByte(); left > 0; left--) {
      sets.put(in.readUTF(), read(in));
    }
    for (SortedMap.Entry<String, FileSetMemberState> each : sets.entrySet()) {
      each.setValue(each.getValue().withTrailers(ConflictCopyReport.read(in), in.readUTF(), null));
    }
    if (in.available() > 0) {
      for (SortedMap.Entry<String, FileSetMemberState> each : sets.entrySet()) {
        each.setValue(each.getValue().withTopDirectory(readAccess(in)));
      }
    }
    return sets;
  }

  private void write(DataOutputStream out) throws IOException {
    out.writeLong(liveVersion);
    out.writeBoolean(matchesVersion);
    writeHash(out, digest);
    writeHash(out, fullScanManifestHash);
    out.writeLong(lastScanMs);
    preparationProgress.write(out);
    reloadProgress.write(out);
    settingsDigest.write(out);
    out.writeUTF(problem);
  }

  private static FileSetMemberState read(DataInputStream in) throws IOException {
    return new FileSetMemberState(
        in.readLong(),
        in.readBoolean(),
        in.readBoolean() ? Hash.read(in) : null,
        in.readBoolean() ? Hash.read(in) : null,
        in.readLong(),
        MemberRolloutProgress.read(in),
        MemberRolloutProgress.read(in),
        FileSetSettingsDigest.read(in),
        in.readUTF(),
        ConflictCopyReport.NONE,
        "",
        null);
  }

  private static void writeAccess(DataOutputStream out, @Nullable DirectoryAccess access)
      throws IOException {
    out.writeBoolean(access != null);
    if (access != null) {
      out.writeUTF(access.owner());
      out.writeUTF(access.group());
      Map<String, Integer> named = new TreeMap<>();
      int bytes = 0;
      for (Map.Entry<String, Integer> entry : new TreeMap<>(access.named()).entrySet()) {
        bytes += entry.getKey().getBytes(StandardCharsets.UTF_8).length + 3;
        if (bytes <= MAX_NAMED_BYTES) {
          named.put(entry.getKey(), entry.getValue());
        }
      }
      out.writeShort(access.keepingOnly(named).mode());
      out.writeByte(named.size());
      for (Map.Entry<String, Integer> entry : named.entrySet()) {
        out.writeUTF(entry.getKey());
        out.writeByte(entry.getValue());
      }
      out.writeBoolean(access.restrictedHere());
    }
  }

  private static @Nullable DirectoryAccess readAccess(DataInputStream in) throws IOException {
    return in.readBoolean()
        ? new DirectoryAccess(
            in.readUTF(),
            in.readUTF(),
            in.readUnsignedShort() & 0777,
            readNamedEntries(in),
            in.readBoolean())
        : null;
  }

  private static Map<String, Integer> readNamedEntries(DataInputStream in) throws IOException {
    Map<String, Integer> named = new TreeMap<>();
    for (int left = in.readUnsignedByte(); left > 0; left--) {
      named.put(in.readUTF(), in.readUnsignedByte() & 7);
    }
    return named;
  }

  private static void writeHash(DataOutputStream out, @Nullable Hash hash) throws IOException {
    out.writeBoolean(hash != null);
    if (hash != null) {
      out.write(hash.bytes().toArray());
    }
  }
}
