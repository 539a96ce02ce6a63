// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import dev.datum.client.applicationspb.ApplicationsGrpc;
import dev.datum.client.applicationspb.ReportRequest;
import dev.datum.client.applicationspb.ReportResponse;
import dev.datum.client.archive.ArchiveGrpc;
import dev.datum.client.archive.StatusRequest;
import dev.datum.client.archive.StatusResponse;
import dev.datum.client.etcdserverpb.AuthGrpc;
import dev.datum.client.etcdserverpb.AuthenticateRequest;
import dev.datum.client.etcdserverpb.KVGrpc;
import dev.datum.client.etcdserverpb.RangeRequest;
import dev.datum.client.etcdserverpb.RangeResponse;
import dev.datum.client.etcdserverpb.WatchCreateRequest;
import dev.datum.client.etcdserverpb.WatchGrpc;
import dev.datum.client.etcdserverpb.WatchProgressRequest;
import dev.datum.client.etcdserverpb.WatchRequest;
import dev.datum.client.etcdserverpb.WatchResponse;
import io.grpc.CallOptions;
import io.grpc.ChannelCredentials;
import io.grpc.ClientCall;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.AbstractStub;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * A connection to one member. Its methods throw StatusRuntimeException as soon as the member fails
 * or is silent. It does not use jetcd, whose watches end for good at some errors of a connection.
 */
final class Session implements AutoCloseable {
  /** The server has refused a linearizable read because it is a standby. */
  static final class StandbyException extends RuntimeException {
    private static final long serialVersionUID = 1;

    StandbyException() {
      super("this server is a standby");
    }
  }

  private static final int TRIES_MAX = 60;
  private static final Metadata.Key<String> TOKEN =
      Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER);
  private static final Metadata.Key<String> HAS_LEADER =
      Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER);
  private static final WatchRequest PROGRESS =
      WatchRequest.newBuilder().setProgressRequest(WatchProgressRequest.newBuilder()).build();

  static {
    NettyLog.install();
  }

  private final Options options;
  private volatile long patienceMs;
  private final ManagedChannel channel;
  // Null without a token file.
  private final String fileToken;
  // Null before the login. Empty if the cluster needs none.
  private String token;
  private boolean stale;
  private boolean waitsForLimit;

  Session(Options options, String endpoint, Duration patience) throws IOException {
    this.options = options;
    patienceMs = patience.toMillis();
    fileToken = options.tokenFile == null ? null : Options.readToken(options.tokenFile);
    channel = connect(endpoint);
  }

  private ManagedChannel connect(String endpoint) throws IOException {
    String target = endpoint.replaceAll("^https?://|/$", "");
    if (options.ownGrpc != null) {
      return new OwnChannel(options.ownGrpc, target);
    }
    ChannelCredentials credentials = InsecureChannelCredentials.create();
    if (options.pemFiles != null) {
      credentials = options.pemFiles.load();
    } else if (endpoint.startsWith("https://")) {
      credentials = TlsChannelCredentials.create();
    }
    return Grpc.newChannelBuilder(target, credentials)
        .maxInboundMessageSize(Integer.MAX_VALUE)
        .build();
  }

  /** True for the refusal of a standby or of a fenced cluster. */
  static boolean isReadOnly(StatusRuntimeException error) {
    return error.getMessage().contains("datum: read-only:");
  }

  private static boolean isOverRequestLimit(StatusRuntimeException error) {
    return error.getStatus().getCode() == Status.Code.RESOURCE_EXHAUSTED
        && error.getMessage().endsWith(" a second");
  }

  static boolean isTooLarge(StatusRuntimeException error) {
    return error.getStatus().getCode() == Status.Code.RESOURCE_EXHAUSTED
        && !isOverRequestLimit(error);
  }

  /** Makes reads serializable, which a standby requires. */
  void allowStale() {
    stale = true;
  }

  boolean stale() {
    return stale;
  }

  /** Applications that share a limit of requests would never finish a load if each began anew. */
  void waitForLimit() {
    waitsForLimit = true;
  }

  RangeResponse range(RangeRequest request) {
    RangeRequest sent = request.toBuilder().setSerializable(stale).build();
    for (int tries = 1; ; tries++) {
      try {
        return call(KVGrpc.newBlockingStub(channel), stub -> stub.range(sent));
      } catch (StatusRuntimeException error) {
        if (!isOverRequestLimit(error) || !waitsForLimit || tries == TRIES_MAX) {
          throw error;
        }
      }
      // An interrupt stays set, and cancels the next call.
      long pauseMs = ThreadLocalRandom.current().nextLong(500, 1500);
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(pauseMs));
    }
  }

  /**
   * Also fails if the user may not read the range. Unless the session is stale, only a cluster in
   * charge answers, and a standby causes a StandbyException.
   */
  long newestRevision(RangeRequest range) {
    RangeRequest request = range.toBuilder().setLimit(1).setKeysOnly(true).build();
    try {
      return range(request).getHeader().getRevision();
    } catch (StatusRuntimeException error) {
      throw isReadOnly(error) && isStandby() ? new StandbyException() : error;
    }
  }

  /**
   * Passes on events and progress until the watch fails. It asks for progress, so a healthy member
   * is never silent. A compacted revision is OUT_OF_RANGE, as in a range.
   */
  void watch(List<WatchCreateRequest> creates, Consumer<WatchResponse> take)
      throws InterruptedException {
    try {
      watchOnce(creates, take);
    } catch (StatusRuntimeException error) {
      // The load and its callbacks may have outlasted the token. The member is not at fault then.
      if (fileToken != null || !error.getMessage().contains("invalid auth token")) {
        throw error;
      }
      forgetToken();
      watchOnce(creates, take);
    }
  }

  private void watchOnce(List<WatchCreateRequest> creates, Consumer<WatchResponse> take)
      throws InterruptedException {
    // It has at most one response and the status, because responses are requested one by one.
    BlockingQueue<Object> arrived = new LinkedBlockingQueue<>();
    ClientCall<WatchRequest, WatchResponse> call =
        channel.newCall(WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
    call.start(
        new ClientCall.Listener<>() {
          @Override
          public void onMessage(WatchResponse response) {
            arrived.add(response);
          }

          @Override
          public void onClose(Status status, Metadata trailers) {
            arrived.add(status);
          }
        },
        headers());
    try {
      for (WatchCreateRequest create : creates) {
        call.sendMessage(WatchRequest.newBuilder().setCreateRequest(create).build());
      }
      while (true) {
        WatchResponse response = next(call, arrived);
        if (response.getCanceled()) {
          Status status = response.getCompactRevision() != 0 ? Status.OUT_OF_RANGE : Status.ABORTED;
          throw status.withDescription(response.getCancelReason()).asRuntimeException();
        }
        if (response.getCreated()) {
          call.sendMessage(PROGRESS);
        } else {
          take.accept(response);
          patienceMs = options.timeout.toMillis();
        }
      }
    } finally {
      call.cancel("the watch is over", null);
    }
  }

  ClientCall<ReportRequest, ReportResponse> report(ClientCall.Listener<ReportResponse> listener) {
    ClientCall<ReportRequest, ReportResponse> call =
        channel.newCall(ApplicationsGrpc.getReportMethod(), CallOptions.DEFAULT);
    call.start(listener, headers());
    call.request(Integer.MAX_VALUE);
    return call;
  }

  synchronized void forgetToken() {
    token = null;
  }

  boolean isClosed() {
    return channel.isShutdown();
  }

  @Override
  public void close() {
    channel.shutdownNow();
  }

  private boolean isStandby() {
    StatusRequest request = StatusRequest.getDefaultInstance();
    return call(ArchiveGrpc.newBlockingStub(channel), stub -> stub.status(request)).getRole()
        == StatusResponse.Role.STANDBY;
  }

  private <S extends AbstractStub<S>, R> R call(S stub, Function<S, R> method) {
    for (boolean isRepeated = false; ; isRepeated = true) {
      try {
        return method.apply(
            stub.withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers()))
                .withDeadlineAfter(patienceMs, TimeUnit.MILLISECONDS));
      } catch (StatusRuntimeException error) {
        if (isRepeated || error.getStatus().getCode() != Status.Code.UNAUTHENTICATED) {
          throw error;
        }
        forgetToken();
      }
    }
  }

  private WatchResponse next(ClientCall<WatchRequest, WatchResponse> call, BlockingQueue<?> arrived)
      throws InterruptedException {
    call.request(1);
    long intervalMs = Math.max(options.timeout.toMillis() / 3, 1);
    for (long waitedMs = 0; waitedMs + intervalMs <= patienceMs; waitedMs += intervalMs) {
      Object next = arrived.poll(intervalMs, TimeUnit.MILLISECONDS);
      if (next instanceof WatchResponse response) {
        return response;
      }
      if (next instanceof Status status) {
        throw status.asRuntimeException();
      }
      call.sendMessage(PROGRESS);
    }
    throw Status.DEADLINE_EXCEEDED
        .withDescription("no answer for " + patienceMs + " ms")
        .asRuntimeException();
  }

  private synchronized Metadata headers() {
    if (fileToken != null) {
      token = fileToken;
    } else if (token == null) {
      token = options.username.isEmpty() ? "" : login();
    }
    Metadata headers = new Metadata();
    // A member without a leader may miss changes, so it must end the watch.
    headers.put(HAS_LEADER, "true");
    if (!token.isEmpty()) {
      headers.put(TOKEN, token);
    }
    return headers;
  }

  private String login() {
    AuthenticateRequest.Builder request =
        AuthenticateRequest.newBuilder().setName(options.username).setPassword(options.password);
    try {
      return AuthGrpc.newBlockingStub(channel)
          .withDeadlineAfter(patienceMs, TimeUnit.MILLISECONDS)
          .authenticate(request.build())
          .getToken();
    } catch (StatusRuntimeException error) {
      if (error.getMessage().contains("authentication is not enabled")) {
        return "";
      }
      throw error;
    }
  }
}
