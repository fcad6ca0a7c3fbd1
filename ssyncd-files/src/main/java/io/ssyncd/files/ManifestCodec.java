package io.ssyncd.files;

import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;

/**
 * Encodes and decodes manifests. Equal manifests produce the same bytes on every host. Numbers are
 * big-endian, and text is encoded as by {@link DataOutputStream#writeUTF}:
 *
 * <pre>
 * manifest: version u8 = 1 | n u32 | entry[n]
 * entry:    type u8 (1 directory, 2 file, 3 link) | path | mode u16 | owner | group
 *           | modifiedMs i64 | file: size i64, hash[32]; link: target
 * </pre>
 */
public final class ManifestCodec {
  /** The maximum total number of files, links and directories in a manifest. */
  public static final int MAX_ENTRIES =
      FileSetContentValidator.MAX_FILES + FileSetContentValidator.MAX_DIRECTORIES;

  /** An upper bound on the size of an encoded manifest. */
  public static final int MAX_BYTES = 32 * 1024 * 1024;

  private static final int VERSION = 1;

  private ManifestCodec() {}

  public static byte[] encode(Manifest manifest) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    write(manifest, TreeEntry::modifiedMs, bytes);
    return bytes.toByteArray();
  }

  /**
   * Returns a hash of the manifest that ignores modification times. Two directories count as equal
   * if these hashes match.
   */
  public static Hash digestIgnoringTimes(Manifest manifest) {
    MessageDigest digest = Hash.newDigest();
    write(manifest, entry -> 0, new DigestOutputStream(OutputStream.nullOutputStream(), digest));
    return Hash.finish(digest);
  }

  private static void write(
      Manifest manifest, ToLongFunction<TreeEntry> modifiedMs, OutputStream to) {
    DataOutputStream out = new DataOutputStream(new BufferedOutputStream(to));
    try {
      out.writeByte(VERSION);
      out.writeInt(manifest.entries().size());
      for (TreeEntry entry : manifest.entries()) {
        out.writeByte(entry.type().ordinal() + 1);
        out.writeUTF(entry.path());
        out.writeShort(entry.mode());
        out.writeUTF(entry.owner());
        out.writeUTF(entry.group());
        out.writeLong(modifiedMs.applyAsLong(entry));
        if (entry.hash() != null) {
          out.writeLong(entry.size());
          out.write(entry.hash().bytes().toArray());
        } else if (entry.target() != null) {
          out.writeUTF(entry.target());
        }
      }
      out.flush();
    } catch (IOException e) {
      // Encoding fails only if a string is too long for writeUTF, which is far beyond the path
      // length limit.
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Decodes and validates a manifest, which may come from another member.
   *
   * @throws IOException if the data is corrupt or violates {@link FileSetContentValidator}
   */
  public static Manifest decode(byte[] bytes) throws IOException {
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes));
    int version = in.readUnsignedByte();
    if (version != VERSION) {
      throw new IOException(
          "the file list has format "
              + version
              + ", but this release reads only format "
              + VERSION);
    }
    int count = in.readInt();
    if (count < 0 || count > MAX_ENTRIES) {
      throw new IOException(
          "the file list has " + count + " entries, but the limit is " + MAX_ENTRIES);
    }
    List<TreeEntry> entries = new ArrayList<>();
    // Deduplicates owner and group names, because thousands of files share a few of them.
    Map<String, String> names = new HashMap<>();
    for (int i = 0; i < count; i++) {
      entries.add(readEntry(in, names));
    }
    if (in.available() > 0) {
      throw new IOException(
          "the file list is corrupt: it has " + in.available() + " trailing bytes");
    }
    try {
      FileSetContentValidator.validateEntries(entries);
    } catch (FileSetRefusedException e) {
      throw new IOException("the file list is invalid: " + e.getMessage(), e);
    }
    return new Manifest(entries);
  }

  private static TreeEntry readEntry(DataInputStream in, Map<String, String> internedAccountNames)
      throws IOException {
    int code = in.readUnsignedByte();
    if (code < 1 || code > TreeEntry.Type.values().length) {
      throw new IOException("the file list has an entry of unknown type " + code);
    }
    TreeEntry.Type type = TreeEntry.Type.values()[code - 1];
    String path = in.readUTF();
    int mode = in.readUnsignedShort();
    String owner = internedAccountNames.computeIfAbsent(in.readUTF(), name -> name);
    String group = internedAccountNames.computeIfAbsent(in.readUTF(), name -> name);
    long modifiedMs = in.readLong();
    long size = 0;
    Hash hash = null;
    String target = null;
    if (type == TreeEntry.Type.FILE) {
      size = in.readLong();
      hash = Hash.read(in);
    } else if (type == TreeEntry.Type.LINK) {
      target = in.readUTF();
    }
    return new TreeEntry(path, type, mode, owner, group, modifiedMs, size, hash, target);
  }
}
