package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.util.Arrays;

/**
 * A compact open-addressing hash table of nftables elements. An element with an IPv4 address and a
 * mark takes about 40 bytes, which matters because a map may have a million. An element's index is
 * valid until the next removal. Not thread-safe.
 */
final class ElementTable {
  private static final int LEAST_ROOM = 8;

  private final int keyBytes;
  private final int stride;
  private int size;

  /**
   * Hash slots with linear probing. Each slot holds an element's index plus 1, or 0 if the slot is
   * free.
   */
  private int[] places;

  /** The key of each element, followed by its data. */
  private byte[] bytes;

  private long[] ends;
  private long[] told;
  private byte[] notes;

  /**
   * Creates an empty cache.
   *
   * @param keyBytes the length of every key
   * @param dataBytes the length of every value
   */
  ElementTable(int keyBytes, int dataBytes) {
    this.keyBytes = keyBytes;
    this.stride = keyBytes + dataBytes;
    this.places = new int[0];
    this.bytes = new byte[0];
    this.ends = new long[0];
    this.told = new long[0];
    this.notes = new byte[0];
    resize(LEAST_ROOM);
  }

  int size() {
    return size;
  }

  /** Returns the index of the element with the given key, or -1 if there is none. */
  int find(Bytes key) {
    for (int place = home(key); places[place] != 0; place = after(place)) {
      if (holds((places[place] - 1) * stride, key)) {
        return places[place] - 1;
      }
    }
    return -1;
  }

  /**
   * Adds an element with zero times and no flags, and returns its index. The key must not be
   * present.
   */
  int add(Bytes key, Bytes data) {
    if (key.length() != keyBytes) {
      throw new IllegalArgumentException(
          "the key has " + key.length() + " bytes, but the map's keys have " + keyBytes + " bytes");
    }
    if (size == ends.length) {
      resize(size + size / 2);
    }
    int index = size++;
    write(index * stride, key);
    data(index, data);
    settle(index, home(key));
    ends[index] = 0;
    told[index] = 0;
    notes[index] = 0;
    return index;
  }

  /** Removes an element and moves the last element to the freed index. */
  void remove(int index) {
    free(place(index));
    int last = --size;
    if (index < last) {
      places[place(last)] = index + 1;
      System.arraycopy(bytes, last * stride, bytes, index * stride, stride);
      ends[index] = ends[last];
      told[index] = told[last];
      notes[index] = notes[last];
    }
    if (size < ends.length / 4 && ends.length > LEAST_ROOM) {
      resize(Math.max(LEAST_ROOM, ends.length / 2));
    }
  }

  Bytes key(int index) {
    return Bytes.of(bytes, index * stride, keyBytes);
  }

  boolean hasData(int index, Bytes data) {
    return holds(index * stride + keyBytes, data);
  }

  void data(int index, Bytes data) {
    if (data.length() != stride - keyBytes) {
      throw new IllegalArgumentException(
          "the value has "
              + data.length()
              + " bytes, but the map's values have "
              + (stride - keyBytes)
              + " bytes");
    }
    write(index * stride + keyBytes, data);
  }

  long end(int index) {
    return ends[index];
  }

  void end(int index, long ms) {
    ends[index] = ms;
  }

  long told(int index) {
    return told[index];
  }

  void told(int index, long ms) {
    told[index] = ms;
  }

  boolean is(int index, int note) {
    return (notes[index] & note) != 0;
  }

  void note(int index, int note, boolean set) {
    notes[index] = (byte) (set ? notes[index] | note : notes[index] & ~note);
  }

  void setFlag(int index, int flag) {
    notes[index] = (byte) (notes[index] | flag);
  }

  void clearFlag(int index, int flag) {
    notes[index] = (byte) (notes[index] & ~flag);
  }

  private boolean holds(int at, Bytes value) {
    for (int i = 0; i < value.length(); i++) {
      if (bytes[at + i] != value.at(i)) {
        return false;
      }
    }
    return true;
  }

  private void write(int at, Bytes value) {
    for (int i = 0; i < value.length(); i++) {
      bytes[at + i] = value.at(i);
    }
  }

  private int home(Bytes key) {
    return (int) ((key.hashCode() & 0xFFFF_FFFFL) * places.length >>> Integer.SIZE);
  }

  private int after(int place) {
    return place + 1 == places.length ? 0 : place + 1;
  }

  private void settle(int index, int home) {
    int place = home;
    while (places[place] != 0) {
      place = after(place);
    }
    places[place] = index + 1;
  }

  private int place(int index) {
    int place = home(key(index));
    while (places[place] != index + 1) {
      place = after(place);
    }
    return place;
  }

  /** Frees a slot and shifts later entries back, so that linear probing still finds them. */
  private void free(int place) {
    int free = place;
    for (int next = after(free); places[next] != 0; next = after(next)) {
      int home = home(key(places[next] - 1));
      if (distance(home, next) >= distance(free, next)) {
        places[free] = places[next];
        free = next;
      }
    }
    places[free] = 0;
  }

  private int distance(int from, int to) {
    return from <= to ? to - from : to - from + places.length;
  }

  private void resize(int room) {
    bytes = Arrays.copyOf(bytes, Math.multiplyExact(room, stride));
    ends = Arrays.copyOf(ends, room);
    told = Arrays.copyOf(told, room);
    notes = Arrays.copyOf(notes, room);
    places = new int[room + room / 2];
    for (int index = 0; index < size; index++) {
      settle(index, home(key(index)));
    }
  }
}
