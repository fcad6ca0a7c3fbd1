package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.util.Arrays;

/**
 * A compact open-addressing hash table of nftables elements. An element with an IPv4 address and a
 * mark takes about 40 bytes, which matters because a map may have a million. An element's index is
 * valid until the next removal. Not thread-safe.
 */
final class NftElementCache {
  private static final int MIN_CAPACITY = 8;

  private final int keyBytes;
  private final int stride;
  private int size;

  /**
   * Hash slots with linear probing. Each slot holds an element's index plus 1, or 0 if the slot is
   * free.
   */
  private int[] slots;

  /** The key of each element, followed by its data. */
  private byte[] bytes;

  private long[] expiriesMs;
  private long[] reportedExpiriesMs;
  private byte[] flags;

  /**
   * @param keyBytes the length of every key
   * @param dataBytes the length of every value
   */
  NftElementCache(int keyBytes, int dataBytes) {
    this.keyBytes = keyBytes;
    this.stride = keyBytes + dataBytes;
    this.slots = new int[0];
    this.bytes = new byte[0];
    this.expiriesMs = new long[0];
    this.reportedExpiriesMs = new long[0];
    this.flags = new byte[0];
    resize(MIN_CAPACITY);
  }

  int size() {
    return size;
  }

  /** Returns the index of the element with the given key, or -1 if there is none. */
  int find(Bytes key) {
    for (int slot = homeSlot(key); slots[slot] != 0; slot = nextSlot(slot)) {
      if (bytesEqualAt((slots[slot] - 1) * stride, key)) {
        return slots[slot] - 1;
      }
    }
    return -1;
  }

  /**
   * Adds an element and returns its index. The element starts with no flags. Its expiry time and
   * its last replicated expiry time are 0. The key must not be in the cache yet.
   */
  int add(Bytes key, Bytes data) {
    if (key.length() != keyBytes) {
      throw new IllegalArgumentException(
          "the key has " + key.length() + " bytes, but the map's keys have " + keyBytes + " bytes");
    }
    if (size == expiriesMs.length) {
      resize(size + size / 2);
    }
    int index = size++;
    writeBytesAt(index * stride, key);
    setValue(index, data);
    insertIntoSlot(index, homeSlot(key));
    expiriesMs[index] = 0;
    reportedExpiriesMs[index] = 0;
    flags[index] = 0;
    return index;
  }

  /** Removes an element and moves the last element to the freed index. */
  void remove(int index) {
    freeSlot(findHashSlotOfElement(index));
    int last = --size;
    if (index < last) {
      slots[findHashSlotOfElement(last)] = index + 1;
      System.arraycopy(bytes, last * stride, bytes, index * stride, stride);
      expiriesMs[index] = expiriesMs[last];
      reportedExpiriesMs[index] = reportedExpiriesMs[last];
      flags[index] = flags[last];
    }
    if (size < expiriesMs.length / 4 && expiriesMs.length > MIN_CAPACITY) {
      resize(Math.max(MIN_CAPACITY, expiriesMs.length / 2));
    }
  }

  Bytes key(int index) {
    return Bytes.of(bytes, index * stride, keyBytes);
  }

  boolean valueEquals(int index, Bytes value) {
    return bytesEqualAt(index * stride + keyBytes, value);
  }

  void setValue(int index, Bytes value) {
    if (value.length() != stride - keyBytes) {
      throw new IllegalArgumentException(
          "the value has "
              + value.length()
              + " bytes, but the map's values have "
              + (stride - keyBytes)
              + " bytes");
    }
    writeBytesAt(index * stride + keyBytes, value);
  }

  long expiryMs(int index) {
    return expiriesMs[index];
  }

  void setExpiryMs(int index, long ms) {
    expiriesMs[index] = ms;
  }

  long lastReplicatedExpiryMs(int index) {
    return reportedExpiriesMs[index];
  }

  void setLastReplicatedExpiryMs(int index, long ms) {
    reportedExpiriesMs[index] = ms;
  }

  boolean hasFlag(int index, int flag) {
    return (flags[index] & flag) != 0;
  }

  void setFlag(int index, int flag, boolean enabled) {
    flags[index] = (byte) (enabled ? flags[index] | flag : flags[index] & ~flag);
  }

  void setFlag(int index, int flag) {
    flags[index] = (byte) (flags[index] | flag);
  }

  void clearFlag(int index, int flag) {
    flags[index] = (byte) (flags[index] & ~flag);
  }

  private boolean bytesEqualAt(int offset, Bytes value) {
    for (int i = 0; i < value.length(); i++) {
      if (bytes[offset + i] != value.at(i)) {
        return false;
      }
    }
    return true;
  }

  private void writeBytesAt(int offset, Bytes value) {
    for (int i = 0; i < value.length(); i++) {
      bytes[offset + i] = value.at(i);
    }
  }

  private int homeSlot(Bytes key) {
    return (int) ((key.hashCode() & 0xFFFF_FFFFL) * slots.length >>> Integer.SIZE);
  }

  private int nextSlot(int slot) {
    return slot + 1 == slots.length ? 0 : slot + 1;
  }

  private void insertIntoSlot(int index, int preferredSlot) {
    int slot = preferredSlot;
    while (slots[slot] != 0) {
      slot = nextSlot(slot);
    }
    slots[slot] = index + 1;
  }

  private int findHashSlotOfElement(int index) {
    int slot = homeSlot(key(index));
    while (slots[slot] != index + 1) {
      slot = nextSlot(slot);
    }
    return slot;
  }

  /** Frees a slot and shifts later entries back, so that linear probing still finds them. */
  private void freeSlot(int slot) {
    int free = slot;
    for (int next = nextSlot(free); slots[next] != 0; next = nextSlot(next)) {
      int home = homeSlot(key(slots[next] - 1));
      if (forwardSlotDistance(home, next) >= forwardSlotDistance(free, next)) {
        slots[free] = slots[next];
        free = next;
      }
    }
    slots[free] = 0;
  }

  private int forwardSlotDistance(int from, int to) {
    return from <= to ? to - from : to - from + slots.length;
  }

  private void resize(int capacity) {
    bytes = Arrays.copyOf(bytes, Math.multiplyExact(capacity, stride));
    expiriesMs = Arrays.copyOf(expiriesMs, capacity);
    reportedExpiriesMs = Arrays.copyOf(reportedExpiriesMs, capacity);
    flags = Arrays.copyOf(flags, capacity);
    slots = new int[capacity + capacity / 2];
    for (int index = 0; index < size; index++) {
      insertIntoSlot(index, homeSlot(key(index)));
    }
  }
}
