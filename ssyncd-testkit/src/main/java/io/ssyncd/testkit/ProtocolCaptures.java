package io.ssyncd.testkit;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.List;

/**
 * Protocol bytes captured from Pound 2.8a.15 (started with {@code -s}) and from the C++ ssyncd
 * 1.0.0, stored as resources {@code vectors/NAME.bin}. Each name starts with a number:
 *
 * <ul>
 *   <li>01 and 31: requests for a session dump
 *   <li>02 and 36: session dumps
 *   <li>10 to 28: session events
 *   <li>30 and 32 to 35: session writes, of which 34 and 35 crash Pound
 *   <li>50 and 51: messages between the members of a legacy pair
 * </ul>
 */
public final class ProtocolCaptures {
  /** The names of all binary captures, in numerical order. */
  public static final List<String> NAMES =
      List.of(
          "01_client_SYNC_REQUEST",
          "02_dump_after_SYNC_REQUEST",
          "10_SESS_ADD_parm",
          "11_SESS_UPDATE_parm",
          "12_SESS_ip",
          "13_SESS_ADD_cookie",
          "14_SESS_ADD_url",
          "15_SESS_ADD_basic",
          "16_SESS_ADD_header",
          "17_SESS_ADD_highbytes",
          "18_SESS_ADD_longkey300",
          "20_SESS_DELETE_ctl",
          "22_SESS_ADD_ctl",
          "23_SESS_ADD_ctl_dup",
          "25_SESS_ADD_127",
          "26_flush_backend",
          "28_SESS_DELETE_expiry",
          "30_original_write_http_first",
          "31_original_to_pound_after_start_http",
          "32_SESS_WRITE_nul_terminated",
          "33_SESS_WRITE_keylen24_no_nul",
          "34_SESS_WRITE_crash_empty_key",
          "35_SESS_WRITE_crash_bad_service",
          "36_dump_of_254_byte_key",
          "50_tcp_backup_hello",
          "51_tcp_master_clear_add_update_delete");

  /**
   * The name of the text capture with requests and responses on the control socket of the C++
   * ssyncd.
   */
  public static final String CONTROL_PROTOCOL = "40_ctl_protocol.txt";

  private ProtocolCaptures() {}

  /**
   * Returns the bytes of a capture, given its full name or its leading number, such as {@code
   * "10"}.
   */
  public static byte[] readCapture(String fullNameOrNumericPrefix) {
    for (String name : NAMES) {
      if (name.equals(fullNameOrNumericPrefix) || name.startsWith(fullNameOrNumericPrefix + "_")) {
        return readTestVectorFile(name + ".bin");
      }
    }
    throw new IllegalArgumentException("no capture " + fullNameOrNumericPrefix);
  }

  /** Returns the contents of a file in the resource directory {@code vectors/}. */
  public static byte[] readTestVectorFile(String file) {
    try (InputStream in = ProtocolCaptures.class.getResourceAsStream("/vectors/" + file)) {
      if (in == null) {
        throw new FileNotFoundException("vectors/" + file);
      }
      return in.readAllBytes();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
