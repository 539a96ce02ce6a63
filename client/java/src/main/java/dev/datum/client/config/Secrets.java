// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.exceptionfactory.jagged.RecipientStanzaReader;
import com.exceptionfactory.jagged.UnsupportedRecipientStanzaException;
import com.exceptionfactory.jagged.framework.stream.StandardDecryptingChannelFactory;
import com.exceptionfactory.jagged.x25519.X25519RecipientStanzaReaderFactory;
import com.google.protobuf.ByteString;
import java.io.ByteArrayInputStream;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URLEncoder;
import java.nio.channels.Channels;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Opens sealed values, and remembers them so that no report quotes one. Any thread may use it. */
final class Secrets {
  private record Opened(ByteString sealed, ByteString plain) {}

  private static final String VERSION_LINE = "age-encryption.org/v1\n";
  private static final String ARMOR_BEGIN = "-----BEGIN AGE ENCRYPTED FILE-----";
  private static final String ARMOR_END = "-----END AGE ENCRYPTED FILE-----";
  private static final String DAMAGED = "the sealed value is damaged";
  private static final Pattern IDENTITY =
      Pattern.compile("(?im)^[ \\t]*(AGE-SECRET-KEY-1[^\\s#]*)");
  private static final int FILE_BYTES_MAX = 64 << 10;
  private static final int RECIPIENTS_MAX = 256;
  // An application may still use a secret that has been replaced, and quote it in an error.
  private static final int VERSIONS_KEPT = 4;

  final Path identityFile;
  // By name, the newest first.
  private final Map<String, Deque<Opened>> opened = new HashMap<>();
  // The values that could not be opened, by name.
  private final Map<String, ByteString> closed = new HashMap<>();

  /** The file may be null. */
  Secrets(Path identityFile) {
    this.identityFile = identityFile;
  }

  synchronized byte[] open(String name, ByteString sealed) throws IOException {
    Deque<Opened> known = opened.computeIfAbsent(name, any -> new ArrayDeque<>());
    // An earlier value must open with today's identities, as it must at the next start.
    if (!known.isEmpty() && known.getFirst().sealed.equals(sealed)) {
      return known.getFirst().plain.toByteArray();
    }
    closed.put(name, sealed);
    byte[] plain = unseal(binaryFileOf(sealed.toString(ISO_8859_1)));
    closed.remove(name);
    known.removeIf(one -> one.sealed.equals(sealed));
    known.addFirst(new Opened(sealed, ByteString.copyFrom(plain)));
    if (known.size() > VERSIONS_KEPT) {
      known.removeLast();
    }
    return plain;
  }

  /** True if a value of the view opens that did not open before. */
  synchronized boolean opensMore(View view) {
    closed.entrySet().removeIf(it -> !it.getValue().equals(view.stored(it.getKey())));
    int before = closed.size();
    for (var value : Map.copyOf(closed).entrySet()) {
      try {
        open(value.getKey(), value.getValue());
      } catch (IOException staysClosed) {
        continue;
      }
    }
    return closed.size() < before;
  }

  /** Removes the opened secrets from a text of the application's code. */
  synchronized String mask(String text) {
    return opened.values().stream()
        .flatMap(Deque::stream)
        .flatMap(one -> one.plain.toStringUtf8().lines())
        .map(String::strip)
        .filter(line -> line.length() >= 4)
        .flatMap(line -> Stream.of(line, URLEncoder.encode(line, UTF_8)))
        .sorted(Comparator.comparing(String::length).reversed())
        .reduce(text, (rest, line) -> rest.replace(line, "***"));
  }

  /** Returns the error, or a copy without causes if one of its messages quotes a secret. */
  Throwable mask(Throwable error) {
    String all = Causes.textOf(error);
    return mask(all).equals(all) ? error : new IOException(mask(Causes.messageOf(error)));
  }

  /** Each character of the value stands for one byte. age allows only one armor for a file. */
  private static String binaryFileOf(String value) throws IOException {
    if (value.startsWith(VERSION_LINE)) {
      return value;
    }
    String armor = value.replace("\r\n", "\n").replaceAll("^[ \t\r\n]+|(?<=-)[ \t\r\n]+\\z", "");
    if (!armor.startsWith(ARMOR_BEGIN)) {
      throw new IOException("the value is not sealed");
    }
    String text = armor.replace(ARMOR_BEGIN, "").replace(ARMOR_END, "");
    try {
      byte[] file = Base64.getMimeDecoder().decode(text);
      String lines = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(file);
      if (armor.equals(ARMOR_BEGIN + "\n" + lines + "\n" + ARMOR_END)) {
        return new String(file, ISO_8859_1);
      }
    } catch (IllegalArgumentException error) {
      throw new IOException(DAMAGED);
    }
    throw new IOException(DAMAGED);
  }

  /** The library's errors are left out, because they may quote the value or the identity. */
  private byte[] unseal(String file) throws IOException {
    List<RecipientStanzaReader> identities = readIdentities();
    if (file.split("\n---", 2)[0].split("\n-> X25519 ").length > RECIPIENTS_MAX + 1) {
      throw new IOException(DAMAGED);
    }
    var input = Channels.newChannel(new ByteArrayInputStream(file.getBytes(ISO_8859_1)));
    try (var plain =
        new StandardDecryptingChannelFactory().newDecryptingChannel(input, identities)) {
      return Channels.newInputStream(plain).readAllBytes();
    } catch (UnsupportedRecipientStanzaException error) {
      throw new IOException("the value is sealed for other identities");
    } catch (GeneralSecurityException | IOException | RuntimeException error) {
      throw new IOException(DAMAGED);
    }
  }

  private List<RecipientStanzaReader> readIdentities() throws IOException {
    if (identityFile == null || identityFile.toString().contains("AGE-SECRET-KEY-1")) {
      throw new IOException("there is no identity: the path of an identity file is needed");
    }
    List<RecipientStanzaReader> identities = new ArrayList<>();
    try (InputStream input = new FileInputStream(identityFile.toFile())) {
      // Keys are ASCII. This drops byte order marks, and the zeros of UTF-16.
      String text = new String(input.readNBytes(FILE_BYTES_MAX), ISO_8859_1);
      for (Matcher key = IDENTITY.matcher(text.replaceAll("[^\\x01-~]", "")); key.find(); ) {
        identities.add(
            X25519RecipientStanzaReaderFactory.newRecipientStanzaReader(
                key.group(1).toUpperCase(Locale.ROOT)));
      }
    } catch (IOException error) {
      throw new IOException("there is no identity: " + error.getMessage(), error);
    } catch (GeneralSecurityException | RuntimeException error) {
      throw new IOException("there is no identity: a key in " + identityFile + " is mistyped");
    }
    if (identities.isEmpty()) {
      throw new IOException("there is no identity in " + identityFile);
    }
    return identities;
  }
}
