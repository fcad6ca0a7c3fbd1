package io.ssyncd.directories.merge;

import io.ssyncd.session.Bytes;
import java.io.DataInput;
import java.io.DataOutput;
import java.io.IOException;

/**
 * What a path holds: everything that is replicated about a file, directory or symbolic link.
 *
 * @param data the SHA-256 hash of a file, or the target of a link. It is empty for a directory, and
 *     for a kept file whose hash is unknown.
 * @param size the size of a file; otherwise 0
 * @param modifiedNanos the modification time. For a directory or link, it only decides conflicts.
 * @param mode the permission, setgid and sticky bits; 0 for a link
 * @param owner the user's name, or its number if it has no name
 * @param acl the POSIX ACLs in the form that {@code Acls} defines, or empty
 */
public record Content(
    Type type,
    Bytes data,
    long size,
    long modifiedNanos,
    int mode,
    String owner,
    String group,
    String acl) {

  /** In a conflict, a later constant wins. The ordinals are stored and sent. */
  public enum Type {
    LINK,
    FILE,
    DIRECTORY
  }

  private static final Type[] TYPES = Type.values();

  /** An ACL is stored and sent after the group's name and this text, which no group's name has. */
  private static final String BEFORE_ACL = " with ACL: ";

  public Content(
      Type type, Bytes data, long size, long modifiedNanos, int mode, String owner, String group) {
    this(type, data, size, modifiedNanos, mode, owner, group, "");
  }

  public Content withAcl(String newAcl) {
    return new Content(type, data, size, modifiedNanos, mode, owner, group, newAcl);
  }

  public Content withMode(int newMode) {
    return new Content(type, data, size, modifiedNanos, newMode, owner, group, acl);
  }

  public Content withData(Bytes newData, long newSize, long newModifiedNanos) {
    return new Content(type, newData, newSize, newModifiedNanos, mode, owner, group, acl);
  }

  public boolean isDirectory() {
    return type == Type.DIRECTORY;
  }

  public boolean isFile() {
    return type == Type.FILE;
  }

  /** Returns whether the two differ at most in their attributes. */
  public boolean hasSameData(Content other) {
    return type == other.type && size == other.size && data.equals(other.data);
  }

  /** Returns whether an entry with this content also has the other one. */
  public boolean isEquivalentTo(Content other) {
    return hasSameData(other)
        && hasSameAccess(other)
        && (!isFile() || modifiedNanos == other.modifiedNanos);
  }

  public boolean hasSameAccess(Content other) {
    return mode == other.mode
        && owner.equals(other.owner)
        && group.equals(other.group)
        && acl.equals(other.acl);
  }

  /** Returns whether an entry keeps its owner and group, but may admit more users. */
  public boolean widensAccessOf(Content old) {
    return owner.equals(old.owner)
        && group.equals(old.group)
        && ((mode & ~old.mode) != 0 || !acl.equals(old.acl));
  }

  /** Returns 64 bits that equal data has in common, for looking it up. */
  public long shortHash() {
    long hash = 0;
    for (int i = 0; i < data.length(); i++) {
      hash = hash * 1_000_003 + data.at(i);
    }
    return hash;
  }

  public void writeTo(DataOutput out) throws IOException {
    out.writeByte(type.ordinal());
    out.writeShort(data.length());
    out.write(data.toArray());
    out.writeLong(size);
    out.writeLong(modifiedNanos);
    out.writeShort(mode);
    out.writeUTF(owner);
    out.writeUTF(acl.isEmpty() ? group : group + BEFORE_ACL + acl);
  }

  public static Content readFrom(DataInput in) throws IOException {
    int type = in.readUnsignedByte();
    if (type >= TYPES.length) {
      throw new IOException("an entry has the unknown type " + type);
    }
    byte[] data = new byte[in.readUnsignedShort()];
    in.readFully(data);
    long size = in.readLong();
    long modifiedNanos = in.readLong();
    int mode = in.readUnsignedShort();
    String owner = in.readUTF();
    String group = in.readUTF();
    int end = group.indexOf(BEFORE_ACL);
    return new Content(
        TYPES[type],
        Bytes.of(data),
        size,
        modifiedNanos,
        mode,
        owner,
        end < 0 ? group : group.substring(0, end),
        end < 0 ? "" : group.substring(end + BEFORE_ACL.length()));
  }
}
