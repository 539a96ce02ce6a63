// SPDX-License-Identifier: Apache-2.0

package shop;

import dev.datum.shaded.client.applicationspb.ApplicationsGrpc;
import dev.datum.shaded.client.applicationspb.ReportRequest;
import dev.datum.shaded.client.applicationspb.ReportResponse;
import dev.datum.shaded.client.applicationspb.Trial;
import dev.datum.shaded.client.archive.ArchiveGrpc;
import dev.datum.shaded.client.archive.StatusRequest;
import dev.datum.shaded.client.archive.StatusResponse;
import dev.datum.shaded.client.etcdserverpb.KVGrpc;
import dev.datum.shaded.client.etcdserverpb.RangeRequest;
import dev.datum.shaded.client.etcdserverpb.RangeResponse;
import dev.datum.shaded.client.etcdserverpb.ResponseHeader;
import dev.datum.shaded.client.etcdserverpb.WatchCreateRequest;
import dev.datum.shaded.client.etcdserverpb.WatchGrpc;
import dev.datum.shaded.client.etcdserverpb.WatchRequest;
import dev.datum.shaded.client.etcdserverpb.WatchResponse;
import dev.datum.shaded.client.mvccpb.Event;
import dev.datum.shaded.client.mvccpb.KeyValue;
import dev.datum.shaded.com.google.protobuf.ByteString;
import dev.datum.shaded.io.grpc.Metadata;
import dev.datum.shaded.io.grpc.Server;
import dev.datum.shaded.io.grpc.ServerCall;
import dev.datum.shaded.io.grpc.ServerCallHandler;
import dev.datum.shaded.io.grpc.ServerInterceptor;
import dev.datum.shaded.io.grpc.Status;
import dev.datum.shaded.io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import dev.datum.shaded.io.grpc.stub.ServerCallStreamObserver;
import dev.datum.shaded.io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * A member for one application at a time, on loopback. It deletes no key. It uses the library's own
 * copy of gRPC, so the application has no other one, as with the starter alone.
 */
final class FakeMember implements AutoCloseable {
  private record Watch(WatchCreateRequest range, StreamObserver<WatchResponse> call) {}

  private final Server server;
  // This object's lock guards the fields below. The first revision is 1, and has no keys.
  private final List<Map<String, String>> writes = new ArrayList<>(List.of(Map.of()));
  private final List<Watch> watches = new ArrayList<>();
  private StreamObserver<ReportResponse> reporter;
  private ReportRequest report = ReportRequest.getDefaultInstance();
  private Map<String, String> tried;
  private ReportResponse firstResponse = ReportResponse.getDefaultInstance();
  private long rollouts;
  private boolean isDown;
  private boolean isStandby;
  private String token;

  FakeMember() throws IOException {
    server =
        NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", 0))
            .addService(new Reads())
            .addService(new Watches())
            .addService(new Reports())
            .addService(new Role())
            .intercept(new Gate())
            .build()
            .start();
  }

  String endpoint() {
    return "127.0.0.1:" + server.getPort();
  }

  /** Returns the revision. */
  synchronized long write(Map<String, String> values) {
    writes.add(values);
    watches.forEach(watch -> send(watch, writes.size()));
    return writes.size();
  }

  /** Writes, and returns the report with the application's verdict. */
  ReportRequest apply(Map<String, String> values) {
    write(values);
    return verdict();
  }

  /** Waits until the application has accepted or refused the newest revision. */
  ReportRequest verdict() {
    return await(
        "a verdict",
        it -> Math.max(it.getAcceptedRevision(), it.getRefusedRevision()) == writes.size());
  }

  /** Begins a trial, and returns the report that accepts or fails it. */
  synchronized ReportRequest tryOut(Map<String, String> values) {
    await("an application that tries", ReportRequest::getTries);
    tell(trialOf(values));
    return await(
        "the trial",
        it ->
            it.getRollout() == rollouts
                && (it.getTriedMs() > 0 || !it.getTrialFailure().isEmpty()));
  }

  /** The next application starts with this trial. */
  synchronized void tryAtStart(Map<String, String> values) {
    firstResponse = ReportResponse.newBuilder().setTrial(trialOf(values)).build();
  }

  private Trial.Builder trialOf(Map<String, String> values) {
    tried = values;
    Trial.Builder trial = Trial.newBuilder().setRollout(++rollouts).setBasedOn(writes.size());
    values.forEach(
        (key, value) -> trial.addChangesBuilder().setKey(bytes(key)).setValue(bytes(value)));
    return trial;
  }

  /** Ends the trial, and returns the verdict on the stored keys. */
  synchronized ReportRequest abort() {
    tell(Trial.newBuilder());
    await("the end of the trial", it -> it.getRollout() == 0 && it.getTriedMs() == 0);
    return verdict();
  }

  /** Writes the values of the trial, and returns the verdict. */
  synchronized ReportRequest finish() {
    tell(Trial.newBuilder().setWrittenAs(writes.size() + 1));
    return apply(tried);
  }

  synchronized ReportRequest await(String what, Predicate<ReportRequest> holds) {
    long end = System.nanoTime() + Rig.PATIENCE.toNanos();
    while (!holds.test(report)) {
      if (System.nanoTime() > end) {
        throw new AssertionError("no report shows " + what + ". The last one is:\n" + report);
      }
      try {
        wait(1000);
      } catch (InterruptedException error) {
        throw new AssertionError(error);
      }
    }
    return report;
  }

  /** The last report of an application must not count for the next one. */
  synchronized void forgetApplication() {
    reporter = null;
    report = ReportRequest.getDefaultInstance();
  }

  /** Fails each new call. It keeps its port, which another program could take otherwise. */
  synchronized void setDown(boolean isDown) {
    this.isDown = isDown;
  }

  synchronized void setStandby(boolean isStandby) {
    this.isStandby = isStandby;
  }

  /** Refuses each new call without this token, and ends the watches, as a token's end does. */
  synchronized void demandToken(String token) {
    this.token = token;
    watches.stream()
        .map(Watch::call)
        .distinct()
        .forEach(call -> call.onError(Status.UNAUTHENTICATED.asException()));
    watches.clear();
  }

  @Override
  public void close() {
    server.shutdownNow();
  }

  private void tell(Trial.Builder trial) {
    reporter.onNext(ReportResponse.newBuilder().setTrial(trial).build());
  }

  private void send(Watch watch, int revision) {
    WatchResponse.Builder response = WatchResponse.newBuilder();
    within(writes.get(revision - 1), watch.range.getKey(), watch.range.getRangeEnd())
        .forEach(it -> response.addEvents(Event.newBuilder().setKv(it.setModRevision(revision))));
    watch.call.onNext(response.build());
  }

  private static List<KeyValue.Builder> within(
      Map<String, String> values, ByteString from, ByteString to) {
    return new TreeMap<>(values)
        .subMap(from.toStringUtf8(), to.toStringUtf8()).entrySet().stream()
            .map(it -> KeyValue.newBuilder().setKey(bytes(it.getKey())))
            .map(it -> it.setValue(bytes(values.get(it.getKey().toStringUtf8()))))
            .toList();
  }

  private static ByteString bytes(String text) {
    return ByteString.copyFromUtf8(text);
  }

  private <T> StreamObserver<T> stream(StreamObserver<?> call, Consumer<T> take) {
    // Without a handler, a response to a call that the application has just ended would throw.
    ((ServerCallStreamObserver<?>) call).setOnCancelHandler(() -> {});
    return new StreamObserver<>() {
      @Override
      public void onNext(T request) {
        synchronized (FakeMember.this) {
          take.accept(request);
          FakeMember.this.notifyAll();
        }
      }

      @Override
      public void onError(Throwable error) {
        synchronized (FakeMember.this) {
          watches.removeIf(watch -> watch.call == call);
        }
      }

      @Override
      public void onCompleted() {
        synchronized (FakeMember.this) {
          call.onCompleted();
        }
      }
    };
  }

  private final class Gate implements ServerInterceptor {
    @Override
    public <Q, A> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
      String given = headers.get(Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER));
      synchronized (FakeMember.this) {
        if (isDown || token != null && !token.equals(given)) {
          call.close(isDown ? Status.UNAVAILABLE : Status.UNAUTHENTICATED, new Metadata());
          return new ServerCall.Listener<>() {};
        }
      }
      return next.startCall(call, headers);
    }
  }

  private final class Reads extends KVGrpc.KVImplBase {
    @Override
    public void range(RangeRequest request, StreamObserver<RangeResponse> call) {
      synchronized (FakeMember.this) {
        if (isStandby && !request.getSerializable()) {
          Status refusal = Status.FAILED_PRECONDITION.withDescription("datum: read-only: standby");
          call.onError(refusal.asException());
          return;
        }
        Map<String, String> values = new TreeMap<>();
        long revision = request.getRevision() == 0 ? writes.size() : request.getRevision();
        writes.stream().limit(revision).forEach(values::putAll);
        RangeResponse.Builder response = RangeResponse.newBuilder();
        response.setHeader(ResponseHeader.newBuilder().setRevision(writes.size()));
        within(values, request.getKey(), request.getRangeEnd()).forEach(response::addKvs);
        call.onNext(response.build());
        call.onCompleted();
      }
    }
  }

  private final class Watches extends WatchGrpc.WatchImplBase {
    @Override
    public StreamObserver<WatchRequest> watch(StreamObserver<WatchResponse> call) {
      return stream(
          call,
          request -> {
            call.onNext(WatchResponse.newBuilder().setCreated(request.hasCreateRequest()).build());
            if (request.hasCreateRequest()) {
              Watch watch = new Watch(request.getCreateRequest(), call);
              watches.add(watch);
              for (int at = (int) watch.range.getStartRevision(); at <= writes.size(); at++) {
                send(watch, at);
              }
            }
          });
    }
  }

  private final class Reports extends ApplicationsGrpc.ApplicationsImplBase {
    @Override
    public StreamObserver<ReportRequest> report(StreamObserver<ReportResponse> call) {
      synchronized (FakeMember.this) {
        reporter = call;
        call.onNext(firstResponse);
        firstResponse = ReportResponse.getDefaultInstance();
      }
      return stream(call, request -> report = reporter == call ? request : report);
    }
  }

  private final class Role extends ArchiveGrpc.ArchiveImplBase {
    @Override
    public void status(StatusRequest request, StreamObserver<StatusResponse> call) {
      call.onNext(StatusResponse.newBuilder().setRole(StatusResponse.Role.STANDBY).build());
      call.onCompleted();
    }
  }
}
