package io.ssyncd.haproxy.override;

import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.log.io.Checksums;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.runtime.MemberRuntime;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the payloads of {@code set ssl cert} in private files, and passes them to other balancers.
 * <b>The log holds only their SHA-256 hashes</b>, so neither a witness nor a backup has a private
 * key. Thread-safe.
 *
 * <p>A bundle has one line for each payload: the extension of its file, such as {@code key}, or
 * nothing for the main file; a tab; and the text, escaped as in the {@link StartFile}.
 */
final class CertificateStore {
  /** The request is this byte and a hash. The response is the bundle, or empty. */
  static final int REQUEST_TYPE = 3;

  static final int MAX_BYTES = 192 << 10;

  /** An unused bundle stays this long, because its commit may still be on the way. */
  private static final Duration MIN_AGE = Duration.ofMinutes(1);

  private static final Duration TIMEOUT = Duration.ofSeconds(2);
  private static final int MAX_QUEUED = 64;
  private static final Pattern HASH = Pattern.compile("[0-9a-f]{64}");
  private static final Logger log = LoggerFactory.getLogger(CertificateStore.class);

  private final MemberRuntime runtime;
  private final Path directory;
  private final Supplier<PeerEndpoints> peers;
  private final ExecutorService reader;

  CertificateStore(MemberRuntime runtime, Path parent, Supplier<PeerEndpoints> peers) {
    this.runtime = runtime;
    this.directory = parent.resolve("certificates");
    this.peers = peers;
    this.reader = runtime.newPool("ssyncd-haproxy-keys", 1, MAX_QUEUED);
  }

  /** Returns whether the other balancers can receive a private key safely. */
  boolean canShare() {
    return peers.get().isEncrypted() || peers.get().otherBalancers().isEmpty();
  }

  static byte[] encode(SortedMap<String, String> parts) {
    StringBuilder text = new StringBuilder();
    parts.forEach(
        (extension, payload) ->
            text.append(extension).append('\t').append(StartFile.escape(payload)).append('\n'));
    return text.toString().getBytes(StandardCharsets.ISO_8859_1);
  }

  private static String hashOf(byte[] bundle) {
    return HexFormat.of().formatHex(Checksums.sha256().digest(bundle));
  }

  /** Stores a bundle durably, and returns its hash. */
  String add(byte[] bundle) throws IOException {
    String hash = hashOf(bundle);
    OwnFiles.makeDirectory(Objects.requireNonNull(directory.getParent()));
    OwnFiles.makeDirectory(directory);
    AtomicFile.replace(
        directory.resolve(hash),
        directory.resolve(hash + ".tmp"),
        bundle,
        AtomicFile.FsyncMode.CONTENT_AND_DIRECTORY);
    return hash;
  }

  /** Returns the payloads by extension, or null if no reachable balancer has them. */
  @Nullable SortedMap<String, String> find(String hash) throws InterruptedException {
    byte[] bundle = read(hash);
    if (bundle.length == 0) {
      bundle = fetch(hash);
    }
    if (bundle.length == 0) {
      return null;
    }
    SortedMap<String, String> parts = new TreeMap<>();
    for (String line : new String(bundle, StandardCharsets.ISO_8859_1).split("\n", -1)) {
      int tab = line.indexOf('\t');
      if (tab >= 0) {
        parts.put(line.substring(0, tab), StartFile.unescape(line.substring(tab + 1)));
      }
    }
    return parts;
  }

  private byte[] read(String hash) {
    try {
      byte[] bundle =
          HASH.matcher(hash).matches() ? Files.readAllBytes(directory.resolve(hash)) : new byte[0];
      return hashOf(bundle).equals(hash) ? bundle : new byte[0];
    } catch (IOException e) {
      log.debug("This balancer lacks a certificate: {}", e.toString());
      return new byte[0];
    }
  }

  private byte[] fetch(String hash) throws InterruptedException {
    byte[] request = new FieldWriter().writeU8(REQUEST_TYPE).writeUtf8(hash).toByteArray();
    CompletableFuture<byte[]> first = new CompletableFuture<>();
    CompletableFuture<?>[] requests =
        peers.get().reachableBalancers().stream()
            .map(
                member ->
                    peers
                        .get()
                        .request(member, request)
                        .thenApply(bundle -> hashOf(bundle).equals(hash) && first.complete(bundle)))
            .toArray(CompletableFuture[]::new);
    var unused =
        CompletableFuture.allOf(requests).handle((all, failure) -> first.complete(new byte[0]));
    byte[] bundle = runtime.join(runtime.completeOnTimeout(first, new byte[0], TIMEOUT));
    try {
      if (bundle.length > 0) {
        var unusedHash = add(bundle);
      }
    } catch (IOException e) {
      log.warn("A certificate cannot be saved, so each reload fetches it again: {}", e.toString());
    }
    return bundle;
  }

  /**
   * Never blocks.
   *
   * @param from the request after its type
   */
  CompletableFuture<byte[]> respond(String member, FieldReader from) {
    String hash = from.readUtf8();
    if (!peers.get().isEncrypted() || !peers.get().otherBalancers().contains(member)) {
      return CompletableFuture.completedFuture(new byte[0]);
    }
    try {
      return CompletableFuture.supplyAsync(() -> read(hash), reader);
    } catch (RejectedExecutionException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  boolean isUsed() {
    return Files.isDirectory(directory);
  }

  /** Deletes the other bundles, and returns whether some of them are too new for that. */
  boolean retainOnly(Set<String> hashes, long nowMs) {
    boolean remaining = false;
    try (DirectoryStream<Path> files =
        Files.newDirectoryStream(
            directory, file -> !hashes.contains(file.getFileName().toString()))) {
      for (Path file : files) {
        if (Math.abs(nowMs - Files.getLastModifiedTime(file).toMillis()) < MIN_AGE.toMillis()) {
          remaining = true;
        } else {
          Files.delete(file);
        }
      }
    } catch (NoSuchFileException e) {
      log.trace("No certificate has been stored yet.", e);
    } catch (IOException e) {
      log.warn("An unused private key cannot be deleted: {}", e.toString());
    }
    return remaining;
  }

  void close() {
    reader.shutdownNow();
  }
}
