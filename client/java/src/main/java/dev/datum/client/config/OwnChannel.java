// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** A channel of the library's gRPC whose calls run on the application's gRPC. */
final class OwnChannel extends ManagedChannel {
  private final OwnGrpc.Link link;
  private final String target;

  OwnChannel(OwnGrpc grpc, String target) {
    link = grpc.new Link(target);
    this.target = target;
  }

  @Override
  public <Q, R> ClientCall<Q, R> newCall(MethodDescriptor<Q, R> method, CallOptions options) {
    Deadline deadline = options.getDeadline();
    Long timeout = deadline == null ? null : deadline.timeRemaining(TimeUnit.NANOSECONDS);
    var call = new OwnGrpc.Call(link, method.getFullMethodName(), timeout, options.getExecutor());
    return new ClientCall<>() {
      @Override
      public void start(Listener<R> listener, Metadata headers) {
        Map<String, String> texts = new HashMap<>();
        for (String name : headers.keys()) {
          texts.put(name, headers.get(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER)));
        }
        call.start(
            texts,
            bytes -> listener.onMessage(method.parseResponse(new ByteArrayInputStream(bytes))),
            (code, end) -> {
              Status status = Status.fromCodeValue(code).withDescription(end.getMessage());
              listener.onClose(status.withCause(end.getCause()), new Metadata());
            });
      }

      @Override
      public void request(int count) {
        call.request(count);
      }

      @Override
      public void sendMessage(Q message) {
        try {
          call.send(method.streamRequest(message).readAllBytes());
        } catch (IOException error) {
          throw new UncheckedIOException(error);
        }
      }

      @Override
      public void halfClose() {
        call.halfClose();
      }

      @Override
      public void cancel(String text, Throwable cause) {
        call.cancel(text, cause);
      }
    };
  }

  @Override
  public String authority() {
    return target;
  }

  @Override
  public ManagedChannel shutdown() {
    return shutdownNow();
  }

  @Override
  public ManagedChannel shutdownNow() {
    link.close();
    return this;
  }

  @Override
  public boolean isShutdown() {
    return link.isClosed();
  }

  @Override
  public boolean isTerminated() {
    return isShutdown();
  }

  @Override
  public boolean awaitTermination(long timeout, TimeUnit unit) {
    return isShutdown();
  }
}
