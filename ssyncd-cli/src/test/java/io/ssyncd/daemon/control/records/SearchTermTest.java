package io.ssyncd.daemon.control.records;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.ssyncd.daemon.control.FakeLocalRecordView;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.internal.KeyName;
import io.ssyncd.source.nft.FieldType;
import io.ssyncd.source.nft.FieldTypes;
import io.ssyncd.source.nft.NftEntry;
import java.util.List;
import org.junit.jupiter.api.Test;

class SearchTermTest {
  @Test
  void matchesEscapedAndNonAsciiKeys() {
    assertThat(searchTerm("client").matchesRecord(http(text("client")))).isTrue();
    assertThat(searchTerm("Client").matchesRecord(http(text("client")))).isFalse();
    assertThat(searchTerm("zoë").matchesRecord(http(text("zoë")))).isTrue();
    assertThat(searchTerm("zoë").matchesRecord(http(new byte[] {'z', 'o', (byte) 0xeb}))).isTrue();
    assertThat(searchTerm("\\x01a\\xff").matchesRecord(http(new byte[] {1, 'a', (byte) 0xff})))
        .isTrue();
    assertThat(searchTerm("a\\\\x").matchesRecord(http(text("a\\x")))).isTrue();
    assertThat(searchTerm("C:\\new").matchesRecord(http(text("C:\\new")))).isTrue();
  }

  @Test
  void matchesAnIpv6KeyInItsShortForm() {
    HttpKey key = http(text("2001:db8:0:0:0:0:0:1a"));
    assertThat(searchTerm("2001:db8::1a").matchesKeyOrAlias(key)).isTrue();
    assertThat(searchTerm("2001:db8::1b").matchesKeyOrAlias(key)).isFalse();
  }

  @Test
  void matchesSessionByHashOfItsKey() {
    HttpKey key = http(text("client"));

    assertThat(searchTerm(KeyName.of(key)).matchesRecord(key)).isTrue();
    assertThat(searchTerm("hidden-" + KeyName.of(key)).matchesRecord(key))
        .as("as show prints it")
        .isTrue();
    assertThat(searchTerm("hidden-00000000").matchesRecord(key)).isFalse();
  }

  @Test
  void findsSecretSessionKeyByItsHashButNotByPlainText() {
    HttpKey secret = http(text("YWxpY2U6c2VjcmV0"));
    for (String guess : new String[] {"YWxpY2U6c2VjcmV0", "bm9ib2R5Om5vbmU="}) {
      SecretRedactor masked = FakeLocalRecordView.redactor(key -> true);
      assertThat(SearchTerm.parse(guess, masked).matchesRecord(secret)).as(guess).isFalse();
      assertThat(masked.wereSecretKeysExcludedFromSearch())
          .as("told alike, whether it was right")
          .isTrue();
    }
    SecretRedactor masked = FakeLocalRecordView.redactor(key -> true);
    assertThat(SearchTerm.parse("hidden-" + KeyName.of(secret), masked).matchesRecord(secret))
        .isTrue();
    assertThat(SearchTerm.parse("hidden-00000000", masked).matchesRecord(secret)).isFalse();
    assertThat(SearchTerm.parse("10.0.0.7", masked).matchesRecord(http(text("10.0.0.7"))))
        .as("an address is no password, though the service is not known here")
        .isTrue();
    assertThat(masked.wereSecretKeysExcludedFromSearch()).isFalse();
  }

  @Test
  void sameSessionKeyHasDifferentHashInAnotherService() {
    Bytes guess = Bytes.utf8("YWxpY2U6c2VjcmV0");
    assertThat(KeyName.of(new HttpKey("f1", 0, 1, guess)))
        .isNotEqualTo(KeyName.of(new HttpKey("f1", 0, 0, guess)))
        .isEqualTo(KeyName.of(new HttpKey("f1", 0, 1, guess)));
  }

  @Test
  void matchesXtRecentEntryByIpAddress() {
    RecentKey key = new RecentKey("T", Bytes.of((byte) 10, (byte) 0, (byte) 0, (byte) 7));

    assertThat(searchTerm("10.0.0.7").matchesRecord(key)).isTrue();
    assertThat(searchTerm("10.0.0.70").matchesRecord(key)).isFalse();
    byte[] six = new byte[16];
    six[0] = 0x20;
    six[15] = 1;
    assertThat(searchTerm("2000::1").matchesRecord(new RecentKey("T", Bytes.of(six)))).isTrue();
    assertThat(searchTerm("[2000::1]").matchesRecord(new RecentKey("T", Bytes.of(six)))).isTrue();
    assertThat(searchTerm("999.0.0.1").matchesRecord(key)).isFalse();
  }

  @Test
  void matchesEachAddressOfConcatenatedNftKey() {
    FieldTypes both = new FieldTypes(List.of(FieldType.IPV4_ADDR, FieldType.IPV4_ADDR));
    OpaqueKey key = NftEntry.key("ip s m", both, Bytes.of(new byte[] {10, 0, 0, 7, 10, 0, 0, 9}));

    assertThat(searchTerm("10.0.0.7").matchesRecord(key)).isTrue();
    assertThat(searchTerm("10.0.0.9").matchesRecord(key)).isTrue();
    assertThat(searchTerm("10.0.0.7 . 10.0.0.9").matchesRecord(key)).isTrue();
    assertThat(searchTerm("10.0.0.8").matchesRecord(key)).isFalse();
  }

  @Test
  void recognizesIpAndMacAddressesButNotRangesOrHostNames() {
    for (String address : new String[] {"10.0.0.7", "2001:DB8::7", "[::1]", "02:00:00:00:00:07"}) {
      assertThat(SearchTerm.isIpOrMacAddress(address)).as(address).isTrue();
    }
    for (String other : new String[] {"10.0.0.0/24", "999.0.0.1", "localhost", "::1::", "[]", ""}) {
      assertThat(SearchTerm.isIpOrMacAddress(other)).as(other).isFalse();
    }
  }

  @Test
  void rejectsEmptyOrOversizedSearchTerm() {
    assertThatIllegalArgumentException().isThrownBy(() -> searchTerm(""));
    assertThatIllegalArgumentException().isThrownBy(() -> searchTerm("x".repeat(2000)));
  }

  private static SearchTerm searchTerm(String text) {
    return SearchTerm.parse(text, FakeLocalRecordView.redactor(key -> false));
  }

  private static byte[] text(String text) {
    return Bytes.utf8(text).toArray();
  }

  private static HttpKey http(byte[] key) {
    return new HttpKey("f1", 0, 0, Bytes.of(key));
  }
}
