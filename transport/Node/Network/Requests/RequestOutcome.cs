using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.Network.Requests;

/// <summary>
/// The outcome of a request, in the same terms for every front end. A missing key and a condition that does not hold are normal results, and count as
/// <see cref="Ok"/>.
/// </summary>
internal enum RequestOutcome : byte
{
    Ok,

    /// <summary>The request is invalid. This also covers every other error of the caller that has no outcome of its own.</summary>
    InvalidRequest,
    TooLarge,
    NotFound,
    Compacted,
    Unauthenticated,
    PermissionDenied,

    /// <summary>The caller has canceled or disconnected, or its deadline has passed.</summary>
    Cancelled,

    /// <summary>
    /// A quota on the caller's user or on a prefix has rejected the request. The caller is told "overloaded" or "storage full", although the cluster is
    /// neither.
    /// </summary>
    Quota,
    Overloaded,
    NoLeader,
    NotReady,
    UnknownOutcome,
    StorageFull,
    Halted,
    Internal,
}

/// <summary>Determines the <see cref="RequestOutcome"/> from each of the forms that a response can take.</summary>
internal static class RequestOutcomes
{
    public static RequestOutcome Of(Exception error) => error switch
    {
        DEngineException { IsConfiguredQuota: true } => RequestOutcome.Quota,
        DEngineException rejection => OfCode(rejection.Code),
        OperationCanceledException => RequestOutcome.Cancelled,
        IOException or ObjectDisposedException => RequestOutcome.NotReady,
        _ => RequestOutcome.Internal,
    };

    /// <param name="code">One of <see cref="ErrorCodes"/>, or a code of the HTTP API or of the application.</param>
    public static RequestOutcome OfCode(string code) => code switch
    {
        ErrorCodes.TooLarge => RequestOutcome.TooLarge,
        ErrorCodes.NotFound or ErrorCodes.LeaseNotFound or ErrorCodes.KeyNotFound => RequestOutcome.NotFound,
        ErrorCodes.Compacted or ErrorCodes.HistoryChanged => RequestOutcome.Compacted,
        ErrorCodes.Unauthenticated => RequestOutcome.Unauthenticated,
        ErrorCodes.PermissionDenied => RequestOutcome.PermissionDenied,
        ErrorCodes.Overloaded => RequestOutcome.Overloaded,
        ErrorCodes.NoLeader => RequestOutcome.NoLeader,
        ErrorCodes.NotReady => RequestOutcome.NotReady,
        ErrorCodes.UnknownOutcome => RequestOutcome.UnknownOutcome,
        ErrorCodes.StorageFull => RequestOutcome.StorageFull,
        ErrorCodes.Halted => RequestOutcome.Halted,
        "internal" => RequestOutcome.Internal,
        _ => RequestOutcome.InvalidRequest,
    };

    public static RequestOutcome Of(ReadStatus status) => status switch
    {
        ReadStatus.Ready => RequestOutcome.Ok,
        ReadStatus.NoLeader => RequestOutcome.NoLeader,
        ReadStatus.Overloaded => RequestOutcome.Overloaded,
        ReadStatus.Stopping or ReadStatus.Unreadable => RequestOutcome.NotReady,
        ReadStatus.TooLarge => RequestOutcome.TooLarge,
        ReadStatus.Unauthenticated => RequestOutcome.Unauthenticated,
        ReadStatus.PermissionDenied => RequestOutcome.PermissionDenied,
        _ => RequestOutcome.InvalidRequest,
    };

    public static RequestOutcome Of(StoreStatus status) => status switch
    {
        StoreStatus.Ok => RequestOutcome.Ok,
        StoreStatus.LeaseNotFound or StoreStatus.KeyNotFound => RequestOutcome.NotFound,
        StoreStatus.Compacted => RequestOutcome.Compacted,
        StoreStatus.QuotaExceeded => RequestOutcome.StorageFull,
        StoreStatus.TooManyKeys => RequestOutcome.TooLarge,
        StoreStatus.TooManyLeases => RequestOutcome.Overloaded,
        _ => RequestOutcome.InvalidRequest,
    };

    public static RequestOutcome Of(CommandStatus status, ReadOnlySpan<byte> reply) => status switch
    {
        CommandStatus.Applied => OfReply(reply),
        _ when Rejection.IsOwnQuota(RejectionCodec.CauseIn(status, reply)) => RequestOutcome.Quota,
        CommandStatus.NoLeader => RequestOutcome.NoLeader,
        CommandStatus.Overloaded or CommandStatus.SessionWindowExceeded => RequestOutcome.Overloaded,
        CommandStatus.Unknown => RequestOutcome.UnknownOutcome,
        CommandStatus.StorageFull =>
            RejectionCodec.CauseIn(status, reply) == RejectionCause.LargeDeletion ? RequestOutcome.TooLarge : RequestOutcome.StorageFull,

        // A command that its caller may not send is reported as malformed, and the reply says why.
        _ => OfReply(reply) is not RequestOutcome.Ok and var rejection ? rejection : RequestOutcome.InvalidRequest,
    };

    /// <summary>Returns the outcome for the reply of the store or of a service to a command that has been applied.</summary>
    public static RequestOutcome OfReply(ReadOnlySpan<byte> reply) =>
        KeyValueReply.TryRead(reply, out KeyValueReply simple) ? Of(simple.Status)
        : StoreReply.StatusIn(reply) is { } status ? Of(status)
        : ServiceReply.StatusIn(reply) switch
        {
            null or ServiceStatus.Ok => RequestOutcome.Ok,
            ServiceStatus.Deferred => RequestOutcome.UnknownOutcome,
            _ => RequestOutcome.InvalidRequest,
        };

    private static RequestOutcome Of(KeyValueStatus status) => status switch
    {
        KeyValueStatus.Ok => RequestOutcome.Ok,
        KeyValueStatus.QuotaExceeded => RequestOutcome.StorageFull,
        KeyValueStatus.Unauthenticated => RequestOutcome.Unauthenticated,
        KeyValueStatus.PermissionDenied => RequestOutcome.PermissionDenied,
        _ => RequestOutcome.InvalidRequest,
    };
}
