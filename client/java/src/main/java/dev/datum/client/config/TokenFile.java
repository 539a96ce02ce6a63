// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/** Reads a token of single sign-on. No error shows any of it. */
final class TokenFile {
  private static final int BYTES_MAX = 32 << 10;

  private TokenFile() {}

  static String read(Path file) throws IOException {
    try (InputStream input = new FileInputStream(file.toFile())) {
      byte[] content = input.readNBytes(BYTES_MAX + 1);
      String text = new String(content, StandardCharsets.UTF_8);
      String token = text.replaceFirst("^\\x{FEFF}", "").strip();
      if (content.length > BYTES_MAX || !token.matches("\\p{Graph}+")) {
        throw new IOException(file + " must have one token of up to " + BYTES_MAX + " bytes");
      }
      return token;
    }
  }
}
