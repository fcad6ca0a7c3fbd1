package io.ssyncd.session;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Generates random records and mutations, with a bias towards boundary values. The seed is logged
 * and returned by {@link #toString}; {@code -Dssyncd.seed=N} repeats a run.
 */
public final class RandomRecords {
  private static final Logger log = LoggerFactory.getLogger(RandomRecords.class);
  private static final long[] IDS = {
    0, 1, 255, 256, 300, 65_535, 65_536, 0x7FFF_FFFFL, 0xFFFF_FFFFL
  };

  private final long seed;
  private final SplittableRandom random;
  private final List<Scope> scopes = new ArrayList<>();
  private final int keys;

  private RandomRecords(long seed, int keys) {
    this.seed = seed;
    this.random = new SplittableRandom(seed);
    this.keys = keys;
    for (int i = 0; i < 3; i++) {
      scopes.add(Scope.farm("f" + i));
      scopes.add(Scope.table("_farm_0x" + i + "_sessions"));
    }
    scopes.add(Scope.farm("ä".repeat(13)));
    scopes.add(Scope.table("t".repeat(Scope.MAX_TABLE_BYTES)));
    scopes.add(Scope.table("f1"));
    scopes.add(new Scope(Kind.CUSTOM, "f1"));
    scopes.add(new Scope(Kind.CUSTOM, "ip/filter/" + "m".repeat(245)));
  }

  /** Returns a generator whose keys rarely repeat. */
  public static RandomRecords withDistinctKeys() {
    return new RandomRecords(seedOfThisRun(), Integer.MAX_VALUE);
  }

  /** Returns a generator that reuses the given number of keys in each scope. */
  public static RandomRecords withRepeatingKeys(int keys) {
    return new RandomRecords(seedOfThisRun(), keys);
  }

  /** Like {@link #withRepeatingKeys(int)}, but with an explicit seed. */
  public static RandomRecords withRepeatingKeys(int keys, long seed) {
    return new RandomRecords(seed, keys);
  }

  /**
   * Logs and returns the seed from the system property {@code ssyncd.seed}, or a new seed if the
   * property is not set.
   */
  public static long seedOfThisRun() {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    log.info("-Dssyncd.seed={}", seed);
    return seed;
  }

  public int nextInt(int bound) {
    return random.nextInt(bound);
  }

  public long nextLong() {
    return random.nextLong();
  }

  public UUID uuid() {
    return new UUID(random.nextLong(), random.nextLong());
  }

  public Scope scope() {
    return scopes.get(nextInt(scopes.size()));
  }

  public List<Scope> scopes() {
    return List.copyOf(scopes);
  }

  public long id() {
    return nextInt(2) == 0 ? IDS[nextInt(IDS.length)] : random.nextLong(HttpKey.MAX_ID + 1);
  }

  public Bytes bytes(int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    return Bytes.of(bytes);
  }

  public SessionKey key(Scope scope) {
    if (keys < Integer.MAX_VALUE) {
      return key(scope, nextInt(keys));
    }
    if (scope.kind() == Kind.RECENT) {
      return new RecentKey(scope.name(), bytes(nextInt(2) == 0 ? 4 : 16));
    }
    int length = nextInt(8) == 0 ? HttpKey.MAX_KEY_BYTES : 1 + nextInt(40);
    return scope.kind() == Kind.HTTP
        ? new HttpKey(scope.name(), id(), id(), bytes(length))
        : new OpaqueKey(scope, bytes(length));
  }

  private static SessionKey key(Scope scope, int number) {
    Bytes bytes =
        Bytes.of((byte) (number >> 24), (byte) (number >> 16), (byte) (number >> 8), (byte) number);
    return switch (scope.kind()) {
      case HTTP -> new HttpKey(scope.name(), number & 1, number & 6, bytes);
      case RECENT -> new RecentKey(scope.name(), bytes);
      default -> new OpaqueKey(scope, bytes);
    };
  }

  public SessionRecord record(Scope scope) {
    return record(key(scope));
  }

  public SessionRecord record(SessionKey key) {
    if (key instanceof HttpKey http) {
      int length = nextInt(8) == 0 ? HttpSession.MAX_ADDRESS_BYTES : nextInt(16);
      return new HttpSession(http, id(), bytes(length), random.nextLong());
    }
    if (key instanceof OpaqueKey opaque) {
      int length = nextInt(50) == 0 ? OpaqueRecord.MAX_VALUE_BYTES : nextInt(40);
      return new OpaqueRecord(opaque, random.nextLong(), bytes(length));
    }
    long[] stamps = new long[nextInt(50) == 0 ? RecentEntry.MAX_STAMPS : 1 + nextInt(20)];
    for (int i = 0; i < stamps.length; i++) {
      stamps[i] = random.nextLong();
    }
    return new RecentEntry((RecentKey) key, nextInt(256), stamps);
  }

  /**
   * Returns a random mutation: usually a put, sometimes a delete, and rarely the clearing of a
   * scope.
   */
  public Mutation mutation() {
    Scope scope = scope();
    int what = nextInt(200);
    if (what == 0) {
      return new Mutation.ClearScope(scope);
    }
    return what < 50 ? new Mutation.Delete(key(scope)) : new Mutation.Put(record(scope));
  }

  @Override
  public String toString() {
    return "-Dssyncd.seed=" + seed;
  }
}
