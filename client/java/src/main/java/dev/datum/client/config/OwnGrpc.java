// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import io.grpc.CallOptions;
import io.grpc.ChannelCredentials;
import io.grpc.ClientCall;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Makes calls with the application's gRPC, which alone understands the application's credentials.
 * The jar does not relocate gRPC in this class, so its users see only types of the JDK.
 */
record OwnGrpc(ChannelCredentials credentials) {
  private static final class Bytes implements MethodDescriptor.Marshaller<byte[]> {
    @Override
    public InputStream stream(byte[] message) {
      return new ByteArrayInputStream(message);
    }

    @Override
    public byte[] parse(InputStream stream) {
      try {
        return stream.readAllBytes();
      } catch (IOException error) {
        throw new UncheckedIOException(error);
      }
    }
  }

  /** A connection to one member. */
  final class Link {
    private final ManagedChannel channel;

    Link(String target) {
      channel =
          Grpc.newChannelBuilder(target, credentials)
              .maxInboundMessageSize(Integer.MAX_VALUE)
              // gRPC would repeat a refused call on this member, and wait for it.
              .disableRetry()
              .build();
    }

    void close() {
      channel.shutdownNow();
    }

    boolean isClosed() {
      return channel.isShutdown();
    }
  }

  /** One call. */
  static final class Call {
    private final ClientCall<byte[], byte[]> call;

    /** `timeoutNanos` and `executor` may be null. */
    Call(Link link, String method, Long timeoutNanos, Executor executor) {
      CallOptions options = CallOptions.DEFAULT.withExecutor(executor);
      call =
          link.channel.newCall(
              MethodDescriptor.newBuilder(new Bytes(), new Bytes())
                  .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
                  .setFullMethodName(method)
                  .build(),
              timeoutNanos == null
                  ? options
                  : options.withDeadlineAfter(timeoutNanos, TimeUnit.NANOSECONDS));
    }

    /** `onClose` gets the code, and an exception with the description and the cause. */
    void start(
        Map<String, String> headers,
        Consumer<byte[]> onMessage,
        BiConsumer<Integer, Exception> onClose) {
      Metadata sent = new Metadata();
      headers.forEach(
          (name, text) -> sent.put(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER), text));
      call.start(
          new ClientCall.Listener<>() {
            @Override
            public void onMessage(byte[] message) {
              onMessage.accept(message);
            }

            @Override
            public void onClose(Status status, Metadata trailers) {
              onClose.accept(
                  status.getCode().value(),
                  new Exception(status.getDescription(), status.getCause()));
            }
          },
          sent);
    }

    void request(int count) {
      call.request(count);
    }

    void send(byte[] message) {
      call.sendMessage(message);
    }

    void halfClose() {
      call.halfClose();
    }

    void cancel(String text, Throwable cause) {
      call.cancel(text, cause);
    }
  }
}
