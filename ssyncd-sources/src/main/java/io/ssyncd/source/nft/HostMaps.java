package io.ssyncd.source.nft;

import java.io.IOException;
import java.util.Optional;

/**
 * Opens the nftables maps of this host.
 *
 * @deprecated Internal to ssyncd. It stays public for compatibility.
 */
@Deprecated(since = "1.2.0")
public final class HostMaps {
  private static final Optional<String> NETLINK_LOAD_ERROR = loadNetlinkLibraryOrReturnError();

  private HostMaps() {}

  /**
   * Opens the maps in the calling thread's network namespace.
   *
   * @throws IOException if this process lacks permission, or the kernel has no nftables support
   */
  public static NftMaps open() throws IOException {
    return NETLINK_LOAD_ERROR.isEmpty() ? new NetlinkNftMaps() : new CommandLineNftMaps();
  }

  /**
   * Returns why the kernel's netlink interface to nftables is unavailable, or empty if netlink
   * works. Without netlink, ssyncd runs the nft program at ten times the CPU cost.
   */
  public static Optional<String> withoutNetlink() {
    return NETLINK_LOAD_ERROR;
  }

  /**
   * Loads the native library for netlink calls, and returns the error if that fails. The library is
   * first unpacked into the temporary directory.
   */
  private static Optional<String> loadNetlinkLibraryOrReturnError() {
    try {
      NetlinkSocket.loadNativeLibrary();
      return Optional.empty();
    } catch (LinkageError e) {
      Throwable cause = e.getCause() == null ? e : e.getCause();
      return Optional.of(String.valueOf(cause.getMessage()));
    }
  }
}
