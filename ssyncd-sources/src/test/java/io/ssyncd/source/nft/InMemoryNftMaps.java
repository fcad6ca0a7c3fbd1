package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/** An in-memory fake of the kernel's nftables maps from client address to mark. Thread-safe. */
final class InMemoryNftMaps implements NftMaps {
  static final String MAP = "inet shop clients";
  static final long TIMEOUT_MS = 120_000;

  private final Map<String, MapShape> shapes = new HashMap<>();
  private final Map<String, Map<Bytes, Element>> elements = new HashMap<>();
  private final Set<Bytes> hidden = new HashSet<>();
  private int made;
  private boolean broken;

  /** Creates an empty map, replacing any existing map of that name. */
  synchronized void createMap(String name, int size) {
    FieldTypes address = new FieldTypes(List.of(FieldType.IPV4_ADDR));
    FieldTypes mark = new FieldTypes(List.of(FieldType.MARK));
    String identity = "1." + ++made;
    shapes.put(
        name,
        new MapShape(name, identity, address, mark, TIMEOUT_MS, size, Optional.empty(), false));
    elements.put(name, new LinkedHashMap<>());
  }

  synchronized void drop(String name) {
    shapes.remove(name);
    elements.remove(name);
  }

  synchronized MapShape shape(String name) {
    return shapes.get(name);
  }

  /** Adds or replaces an element, as a packet or an operator would. */
  synchronized void put(String name, Element element) {
    elements.get(name).put(element.key(), element);
  }

  synchronized void remove(String name, Bytes key) {
    elements.get(name).remove(key);
  }

  /** Removes all elements, as {@code nft flush map} does. */
  synchronized void flush(String name) {
    elements.get(name).clear();
  }

  /** Sets whether listings omit the element. Lookups by key still find it. */
  synchronized void setHidden(Bytes key, boolean now) {
    boolean unused = now ? hidden.add(key) : hidden.remove(key);
  }

  /** Sets whether all reads fail with an {@code IOException}. */
  synchronized void setBroken(boolean now) {
    broken = now;
  }

  private void throwIfBroken() throws IOException {
    if (broken) {
      throw new IOException("the right CAP_NET_ADMIN is missing");
    }
  }

  private Map<Bytes, Element> elementsOf(MapShape map) throws IOException {
    throwIfBroken();
    Map<Bytes, Element> all = elements.get(map.name());
    if (all == null) {
      throw new NoSuchFileException(map.name());
    }
    return all;
  }

  @Override
  public synchronized List<MapShape> all() throws IOException {
    throwIfBroken();
    return List.copyOf(shapes.values());
  }

  @Override
  public synchronized Optional<MapShape> find(String name) throws IOException {
    throwIfBroken();
    return Optional.ofNullable(shapes.get(name));
  }

  @Override
  public void list(MapShape map, Consumer<Element> each) throws IOException {
    List<Element> shown;
    synchronized (this) {
      shown = new ArrayList<>(elementsOf(map).values());
      shown.removeIf(element -> hidden.contains(element.key()));
    }
    shown.forEach(each);
  }

  @Override
  public synchronized List<Element> get(MapShape map, Collection<Bytes> keys) throws IOException {
    Map<Bytes, Element> all = elementsOf(map);
    return keys.stream().filter(all::containsKey).map(all::get).toList();
  }

  @Override
  public List<Refusal> write(MapShape map, Collection<Bytes> delete, Collection<Element> add) {
    throw new UnsupportedOperationException("a source writes nothing");
  }

  @Override
  public void close() {}
}
