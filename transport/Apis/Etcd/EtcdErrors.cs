using System.Net.Sockets;
using System.Text;
using DEngine.Core.Persistence;
using DEngine.Network.Requests;
using DEngine.Protocol.KeyValue;
using DEngine.Server.Http;
using Grpc.Core;

namespace DEngine.Etcd;

/// <summary>Creates etcd's errors. etcd clients compare the whole message text, so never change one.</summary>
internal static partial class EtcdErrors
{
    public const string CompactedText = "etcdserver: mvcc: required revision has been compacted";

    /// <summary>The trailer that carries DEngine's own message, which is more detailed than etcd's text.</summary>
    private const string DetailTrailer = "dengine-detail-bin";

    /// <summary>Creates an error with one of etcd's texts. Pass the text without the prefix "etcdserver: ".</summary>
    public static RpcException Of(StatusCode code, string text) => new(new Status(code, "etcdserver: " + text));

    /// <summary>Creates an error for which etcd has no text.</summary>
    public static RpcException Own(StatusCode code, string message) => new(new Status(code, "dengine: " + message));

    public static RpcException Invalid(string text) => Of(StatusCode.InvalidArgument, text);

    public static RpcException NoLeader() => Of(StatusCode.Unavailable, "no leader");

    public static RpcException Stopped() => Of(StatusCode.Unavailable, "server stopped");

    /// <summary>Creates the error for a write whose outcome is unknown. No etcd client retries a write after this error.</summary>
    public static RpcException TimedOut() => Of(StatusCode.Unavailable, "request timed out");

    public static RpcException TooLarge() => Invalid("request is too large");

    public static RpcException TooManyOperations() => Invalid("too many operations in txn request");

    public static RpcException TooManyRequests() => Of(StatusCode.ResourceExhausted, "too many requests");

    public static RpcException Compacted() => new(new Status(StatusCode.OutOfRange, CompactedText));

    public static RpcException FutureRevision() => Of(StatusCode.OutOfRange, "mvcc: required revision is a future revision");

    public static RpcException LeaseNotFound() => Of(StatusCode.NotFound, "requested lease not found");

    public static RpcException UserNotFound() => FailedPrecondition("user name not found");

    public static RpcException RoleNotFound() => FailedPrecondition("role name not found");

    public static RpcException InvalidAuthManagement() => Invalid("invalid auth management");

    public static RpcException Of(RequestError requestError) => requestError.Kind switch
    {
        RequestErrorKind.EmptyKey => Invalid("key is not provided"),
        RequestErrorKind.TooLarge => TooLarge(),
        RequestErrorKind.TooManyOperations => TooManyOperations(),
        RequestErrorKind.DuplicateKey => Invalid("duplicate key given in txn request"),
        RequestErrorKind.TimeToLive => Of(StatusCode.OutOfRange, "too large lease TTL"),
        _ => Own(StatusCode.InvalidArgument, requestError.Message),
    };

    /// <summary>Converts an exception from a service to the error that the client receives. An unexpected exception is logged.</summary>
    public static RpcException From(Exception error, EtcdNode node, HttpContext context)
    {
        switch (error)
        {
            case RpcException known:
                return known;
            case DEngineException rejection:
                // The status code does not distinguish an exceeded quota from a request that is too large.
                if (rejection.IsQuotaOrShare) RequestNotes.Of(context)?.Outcome = RequestOutcomes.Of(rejection);
                return new RpcException(Translate(rejection, node, context).Status,
                    new Metadata { { DetailTrailer, Encoding.UTF8.GetBytes(rejection.Message) } });
            case OperationCanceledException or ObjectDisposedException or IOException when node.Stopping.IsCancellationRequested:
                return Stopped();
            case StorageDamagedException corruption:
                return Own(StatusCode.Unavailable, $"this node cannot read a stored value; retry on another node: {corruption.Message}");
            case OperationCanceledException or IOException or SocketException:
                return Of(StatusCode.Cancelled, "request canceled");
            case ObjectDisposedException:
                return Stopped();
            case InvalidDataException when context.Request.Headers.GrpcEncoding.Count > 0:
                return Own(StatusCode.InvalidArgument, "the request's compression does not match its grpc-encoding header");
            default:
                LogUnexpected(node.Log, error);
                return Own(StatusCode.Internal, "internal server error; see this node's log for details");
        }
    }

    private static RpcException FailedPrecondition(string text) => Of(StatusCode.FailedPrecondition, text);

    private static RpcException Translate(DEngineException rejection, EtcdNode node, HttpContext context) => rejection.Code switch
    {
        // etcd has no such quotas, and its message for a full store would lead an operator to compact and defragment.
        _ when rejection.IsQuotaOrShare => Own(StatusCode.ResourceExhausted, rejection.Message),
        ErrorCodes.TooLarge => TooLarge(),
        ErrorCodes.Overloaded => TooManyRequests(),
        ErrorCodes.NoLeader => NoLeader(),
        ErrorCodes.NotReady => node.Stopping.IsCancellationRequested ? Stopped() : Own(StatusCode.Unavailable, rejection.Message),
        ErrorCodes.UnknownOutcome => TimedOut(),
        ErrorCodes.StorageFull => Of(StatusCode.ResourceExhausted, "mvcc: database space exceeded"),
        ErrorCodes.LeaseNotFound => LeaseNotFound(),
        ErrorCodes.LeaseExists => Of(StatusCode.FailedPrecondition, "lease already exists"),
        ErrorCodes.KeyNotFound => Invalid("key not found"),
        ErrorCodes.Compacted or ErrorCodes.HistoryChanged => Compacted(),
        ErrorCodes.FutureRevision => FutureRevision(),
        ErrorCodes.Unauthenticated => Callers.TokenOf(context) is null ? Invalid("user name is empty") : Of(StatusCode.Unauthenticated, "invalid auth token"),
        ErrorCodes.PermissionDenied => Of(StatusCode.PermissionDenied, "permission denied"),
        ErrorCodes.AuthNotEnabled => FailedPrecondition("authentication is not enabled"),
        ErrorCodes.UserExists => FailedPrecondition("user name already exists"),
        ErrorCodes.UserNotFound => UserNotFound(),
        ErrorCodes.RoleExists => FailedPrecondition("role name already exists"),
        ErrorCodes.RoleNotFound => RoleNotFound(),
        ErrorCodes.RoleNotGranted => FailedPrecondition("role is not granted to the user"),
        ErrorCodes.PermissionNotGranted => FailedPrecondition("permission is not granted to the role"),
        ErrorCodes.RootUserMissing => FailedPrecondition("root user does not exist"),
        ErrorCodes.RootRoleMissing => FailedPrecondition("root user does not have root role"),
        ErrorCodes.RootRequired => InvalidAuthManagement(),
        ErrorCodes.InvalidRequest => Own(StatusCode.InvalidArgument, rejection.Message),
        _ => Own(StatusCode.FailedPrecondition, rejection.Message),
    };

    [LoggerMessage(400, LogLevel.Error, "an etcd API call failed unexpectedly")]
    private static partial void LogUnexpected(ILogger logger, Exception exception);
}
