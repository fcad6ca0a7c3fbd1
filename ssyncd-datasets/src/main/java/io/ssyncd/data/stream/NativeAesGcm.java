package io.ssyncd.data.stream;

import java.security.GeneralSecurityException;
import java.security.NoSuchAlgorithmException;
import java.security.Provider;
import java.security.Security;
import java.util.Objects;
import javax.crypto.Cipher;
import javax.crypto.NoSuchPaddingException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A security provider that gives the JDK's TLS implementation the AES-GCM cipher of BoringSSL,
 * through Conscrypt. The JDK's own cipher uses the CPU's AES instructions only with the C2 JIT
 * compiler, which the daemon disables.
 *
 * <p>The provider offers no other algorithm, so the JDK still performs the handshake and validates
 * the certificates. It applies to the whole JVM, because a TLS socket cannot select the provider of
 * its cipher.
 */
final class NativeAesGcm extends Provider {
  private static final long serialVersionUID = 1;
  private static final Logger log = LoggerFactory.getLogger(NativeAesGcm.class);

  private static final String TRANSFORMATION = "AES/GCM/NoPadding";
  private static final String CONSCRYPT_PROVIDER = "org.conscrypt.OpenSSLProvider";
  private static final String CONSCRYPT_DIRECTORY = "org.conscrypt.native.workdir";

  /** Under systemd, bin/ssyncd sets this property to a directory that allows executable files. */
  private static final String JFFI_DIRECTORY = "jffi.extract.dir";

  private static @Nullable Boolean installed;

  private NativeAesGcm(Provider conscrypt) {
    super("ssyncd-aes-gcm", "1", "AES-GCM from Conscrypt");
    putService(
        new Service(
            this, "Cipher", TRANSFORMATION, BufferReusingCipher.class.getName(), null, null) {
          @Override
          public Object newInstance(@Nullable Object unused) throws NoSuchAlgorithmException {
            try {
              return new BufferReusingCipher(Cipher.getInstance(TRANSFORMATION, conscrypt));
            } catch (NoSuchPaddingException e) {
              throw new NoSuchAlgorithmException(e);
            }
          }
        });
  }

  /** Installs the provider on the first call, and returns whether it is available on this host. */
  static synchronized boolean install() {
    if (installed == null) {
      installed = loadAndRegister();
    }
    return installed;
  }

  private static boolean loadAndRegister() {
    String directory = System.getProperty(JFFI_DIRECTORY);
    if (directory != null) {
      System.getProperties().putIfAbsent(CONSCRYPT_DIRECTORY, directory);
    }
    try {
      Provider provider =
          new NativeAesGcm(
              Class.forName(CONSCRYPT_PROVIDER)
                  .asSubclass(Provider.class)
                  .getConstructor()
                  .newInstance());
      // Oracle's JDK rejects an unsigned provider here.
      Cipher.getInstance(TRANSFORMATION, provider);
      Security.insertProviderAt(provider, 1);
      return true;
    } catch (ReflectiveOperationException
        | LinkageError
        | GeneralSecurityException
        | SecurityException e) {
      log.warn(
          "Cannot load the native AES library, so dataset transfers use several times more CPU. It"
              + " needs OpenJDK and glibc on x86-64 or AArch64, and {} must be writable and not"
              + " mounted noexec. To use another directory, add -D{}=DIR to SSYNCD_JAVA_OPTS."
              + " Cause: {}",
          System.getProperty(CONSCRYPT_DIRECTORY, System.getProperty("java.io.tmpdir")),
          JFFI_DIRECTORY,
          Objects.requireNonNullElse(e.getCause(), e).toString());
      return false;
    }
  }
}
