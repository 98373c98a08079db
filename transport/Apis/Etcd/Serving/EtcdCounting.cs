using DEngine.Etcd.Rpc;
using DEngine.Etcd.Rpc.Elections;
using DEngine.Etcd.Rpc.Locks;
using DEngine.Network.Requests;
using DEngine.Server.Http;
using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Etcd.Serving;

/// <summary>Describes etcd calls, over gRPC and JSON, for the node's <see cref="RequestMeter"/>.</summary>
internal static class EtcdCounting
{
    public static RequestMethod MethodOf(RequestFrontEnd frontEnd, IMethod method) =>
        RequestMethod.Of(frontEnd, method.FullName[1..], KindOf(method), frontEnd != RequestFrontEnd.Grpc ? null : method.Type switch
        {
            MethodType.Unary => "unary",
            MethodType.ServerStreaming => "server_stream",
            MethodType.ClientStreaming => "client_stream",
            _ => "bidi_stream",
        });

    /// <summary>Maps a status to an outcome. etcd's status codes are coarse, so some outcomes depend on its fixed message texts.</summary>
    public static RequestOutcome OutcomeOf(Status status) => (status.StatusCode, status.Detail) switch
    {
        (StatusCode.OK, _) => RequestOutcome.Ok,
        (StatusCode.Cancelled or StatusCode.DeadlineExceeded, _) => RequestOutcome.Cancelled,
        (StatusCode.NotFound, _) or (_, "etcdserver: key not found") => RequestOutcome.NotFound,
        (StatusCode.Unauthenticated, _) or (_, "etcdserver: user name is empty" or "etcdserver: authentication failed, invalid user ID or password") =>
            RequestOutcome.Unauthenticated,
        (StatusCode.PermissionDenied, _) => RequestOutcome.PermissionDenied,
        (_, EtcdErrors.CompactedText) => RequestOutcome.Compacted,
        (_, "etcdserver: no leader") => RequestOutcome.NoLeader,
        (_, "etcdserver: request timed out") => RequestOutcome.UnknownOutcome,
        (StatusCode.Unavailable, _) => RequestOutcome.NotReady,
        (_, "etcdserver: too many requests") => RequestOutcome.Overloaded,
        (_, "etcdserver: mvcc: database space exceeded") => RequestOutcome.StorageFull,
        (StatusCode.ResourceExhausted, _) or (_, "etcdserver: request is too large" or "etcdserver: too many operations in txn request") =>
            RequestOutcome.TooLarge,
        (StatusCode.Internal or StatusCode.Unknown or StatusCode.DataLoss, _) => RequestOutcome.Internal,
        _ => RequestOutcome.InvalidRequest,
    };

    /// <summary>Returns the first key that a request names.</summary>
    public static ReadOnlyMemory<byte> KeyOf(object? request) => request switch
    {
        PutRequest put => put.Key.Memory,
        RangeRequest range => range.Key.Memory,
        Rpc.TxnRequest { Compare: [var first, ..] } => first.Key.Memory,
        Rpc.TxnRequest { Success: [var first, ..] } => KeyOf(first.RequestPut ?? first.RequestRange ?? first.RequestDeleteRange ?? (object?)first.RequestTxn),
        DeleteRangeRequest delete => delete.Key.Memory,
        LockRequest asked => asked.Name.Memory,
        UnlockRequest held => held.Key.Memory,
        CampaignRequest campaign => campaign.Name.Memory,
        LeaderRequest election => election.Name.Memory,
        Rpc.Rust.ClientWriteRequest { Command: { } write } => (write.Insert?.Key ?? write.Delete?.Key ?? write.CompareAndSwap?.Key ?? ByteString.Empty).Memory,
        Rpc.Rust.ScanRequest scan => scan.Prefix.Memory,
        _ => default,
    };

    /// <summary>
    /// Wraps a stream so that the bytes of its responses are added to its call.
    /// A <see cref="StreamedResponse"/> bypasses the stream, so its bytes are added where they are written.
    /// </summary>
    public static IServerStreamWriter<T> Counted<T>(IServerStreamWriter<T> responses, RequestNotes notes) => new CountedWriter<T>(responses, notes);

    private static MethodKind KindOf(IMethod method) => (method.ServiceName, method.Name) switch
    {
        ("grpc.health.v1.Health", _) => MethodKind.Probe,
        (_, "RangeStream") => MethodKind.Timed,
        ("etcdserverpb.Cluster", not "MemberList") or (_, "Snapshot" or "Defragment" or "Hash" or "HashKV" or "MoveLeader") => MethodKind.Lengthy,
        (_, "Lock" or "Campaign") => MethodKind.Waiting,
        _ => method.Type == MethodType.Unary ? MethodKind.Timed : MethodKind.Waiting,
    };

    private sealed class CountedWriter<T>(IServerStreamWriter<T> responses, RequestNotes notes) : IServerStreamWriter<T>
    {
        public WriteOptions? WriteOptions { get => responses.WriteOptions; set => responses.WriteOptions = value; }

        public Task WriteAsync(T message) => WriteAsync(message, CancellationToken.None);

        public Task WriteAsync(T message, CancellationToken cancellationToken)
        {
            notes.Bytes += ((IMessage)message!).CalculateSize();
            return responses.WriteAsync(message, cancellationToken);
        }
    }
}
