package io.ssyncd.haproxy.override;

import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Finds the key under which a {@link ServerSetting} is replicated. Not thread-safe. */
final class SettingIdentity {
  final String server;
  final String firstAddress;

  /** The key of its override, or empty while the server is not replicated. */
  private String key;

  /** The key that the server's address would have, if it comes from DNS. Otherwise empty. */
  private String addressKey = "";

  /** The fixed address of a server that its file disables. Otherwise empty. */
  private String spareAddress = "";

  SettingIdentity(String server, String firstAddress, String key) {
    this.server = server;
    this.firstAddress = firstAddress;
    this.key = key;
  }

  /**
   * @param serverIdentity see {@link ServerRow#identify}; empty if the server has none
   */
  void update(ServerRow row, String serverIdentity, String setting) {
    spareAddress = row.isDisabledInFile() && row.dnsName().isEmpty() ? row.address() : "";
    key = serverIdentity.isEmpty() || isReaddressed() ? "" : serverIdentity + " " + setting;
    addressKey = key.isEmpty() || row.dnsName().isEmpty() ? "" : row.address() + " " + setting;
  }

  String key() {
    return key;
  }

  String spareAddress() {
    return spareAddress;
  }

  /** Returns the keys of the overrides that can apply. */
  List<String> keys() {
    return Stream.of(key, addressKey).filter(each -> !each.isEmpty()).toList();
  }

  /**
   * Returns whether a script has given a disabled server another address. Addresses are not
   * replicated, so the same name can mean another machine, or a placeholder, on other balancers.
   */
  boolean isReaddressed() {
    return !spareAddress.isEmpty() && !spareAddress.equals(firstAddress);
  }

  /** Until DNS responds, all slots of a template can have one address, and follow its override. */
  String keyIn(Map<String, Occurrence> wanted) {
    return !wanted.containsKey(key) && wanted.containsKey(addressKey) ? addressKey : key;
  }

  /** Enabling a placeholder would send clients nowhere. */
  boolean isForOtherAddress(Occurrence wanted) {
    return !wanted.anchor().key().isEmpty()
        && !spareAddress.isEmpty()
        && !wanted.anchor().key().equals(spareAddress);
  }

  boolean followsAddressIn(Map<String, Occurrence> wanted) {
    return keyIn(wanted).equals(addressKey);
  }
}
