package io.ssyncd.sink.nft;

import io.ssyncd.session.Bytes;
import io.ssyncd.source.nft.Element;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftMaps;
import io.ssyncd.source.nft.Refusal;
import io.ssyncd.source.nft.Refusal.Why;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Simulates nftables maps in memory, and rejects the same writes as the kernel. */
final class FakeNftMaps implements NftMaps {
  private final Map<String, MapShape> shapes = new TreeMap<>();
  private final Map<String, Map<Bytes, Element>> elements = new TreeMap<>();

  /** The number of elements that each write tried to add, in call order. */
  final List<Integer> writes = new ArrayList<>();

  int listCount;

  /**
   * Selects the elements to omit from map listings. The kernel's listings can omit live elements
   * while other elements expire.
   */
  Predicate<Element> omitted = element -> false;

  /** A hook that runs at the start of each write. */
  Runnable beforeWrite = () -> {};

  /** A hook that runs after each successful write, before the write returns. */
  Runnable afterWrite = () -> {};

  /**
   * Delays the next successful write by this many milliseconds. The written elements expire later
   * by the same amount.
   */
  long nextWriteDelayMs;

  /**
   * Whether the error for a rejected write identifies the offending element. Older kernels do not
   * identify it.
   */
  boolean namesRefusedElements = true;

  /** Selects the elements that the simulated kernel rejects as invalid. */
  Predicate<Element> invalid = element -> false;

  private List<Refusal> refusal(Bytes key, Why why) {
    return List.of(new Refusal(namesRefusedElements ? key : null, why));
  }

  void add(MapShape map) {
    shapes.put(map.name(), map);
    elements.put(map.name(), new LinkedHashMap<>());
  }

  void remove(String map) {
    shapes.remove(map);
    elements.remove(map);
  }

  /** Removes the expired elements from the named map and returns its mutable contents. */
  Map<Bytes, Element> liveElements(String map) {
    Map<Bytes, Element> mapElements = elements.get(map);
    mapElements
        .values()
        .removeIf(each -> each.endMs() != 0 && each.endMs() <= System.currentTimeMillis());
    return mapElements;
  }

  private Map<Bytes, Element> requireElements(MapShape map) throws NoSuchFileException {
    if (!shapes.containsKey(map.name())) {
      throw new NoSuchFileException(map.name());
    }
    return liveElements(map.name());
  }

  @Override
  public List<MapShape> all() {
    return List.copyOf(shapes.values());
  }

  @Override
  public Optional<MapShape> find(String name) {
    return Optional.ofNullable(shapes.get(name));
  }

  @Override
  public void list(MapShape map, Consumer<Element> each) throws IOException {
    listCount++;
    List.copyOf(requireElements(map).values()).stream().filter(omitted.negate()).forEach(each);
  }

  @Override
  public List<Element> get(MapShape map, Collection<Bytes> keys) throws IOException {
    Map<Bytes, Element> present = requireElements(map);
    return keys.stream().filter(present::containsKey).map(present::get).toList();
  }

  @Override
  public List<Refusal> write(MapShape map, Collection<Bytes> delete, Collection<Element> add)
      throws IOException {
    beforeWrite.run();
    writes.add(add.size());
    Map<Bytes, Element> next = new LinkedHashMap<>(requireElements(map));
    for (Bytes key : delete) {
      if (next.remove(key) == null) {
        return refusal(key, Why.GONE);
      }
    }
    for (Element each : add) {
      if (invalid.test(each)) {
        return refusal(each.key(), Why.OTHER);
      }
      if (next.containsKey(each.key())) {
        return refusal(each.key(), Why.THERE);
      }
      if (map.size() > 0 && next.size() == map.size()) {
        return refusal(each.key(), Why.FULL);
      }
      next.put(
          each.key(),
          new Element(each.key(), each.data(), each.timeoutMs(), each.endMs() + nextWriteDelayMs));
    }
    elements.put(map.name(), next);
    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(nextWriteDelayMs));
    nextWriteDelayMs = 0;
    afterWrite.run();
    return List.of();
  }

  @Override
  public void close() {
    // The in-memory maps hold no resources.
  }
}
