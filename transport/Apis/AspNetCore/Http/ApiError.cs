using DEngine.Core.Persistence;


namespace DEngine.Server.Http;

/// <summary>An error response of the HTTP API.</summary>
/// <param name="Status">The HTTP status code.</param>
/// <param name="Code">The machine-readable error code, which never changes.</param>
/// <param name="Message">A message that tells the user what is wrong and what to do.</param>
/// <param name="Leader">The leader to send the request to instead, if it is known.</param>
internal sealed record ApiError(int Status, string Code, string Message, LeaderInfo? Leader = null)
{
    /// <summary>The oldest revision that is retained. It is set for the error code <c>compacted</c>.</summary>
    public long? CompactRevision { get; init; }

    /// <inheritdoc cref="EventsLostException.KeptAfter"/>
    public EventPosition? KeptAfter { get; init; }

    /// <inheritdoc cref="DEngineException.IsConfiguredQuota"/>
    public bool IsConfiguredQuota { get; init; }

    /// <inheritdoc cref="UnknownOutcomeException.HasProgressed"/>
    public bool HasProgressed { get; init; }

    /// <summary>Whether the same request is likely to succeed a moment later.</summary>
    public bool IsWorthRetrying => Status == StatusCodes.Status429TooManyRequests;

    public static ApiError InvalidRequest(string message) => new(StatusCodes.Status400BadRequest, ErrorCodes.InvalidRequest, message);

    public static ApiError TooLarge(string message) => new(StatusCodes.Status413PayloadTooLarge, ErrorCodes.TooLarge, message);

    public static ApiError NoCapacity { get; } = new(StatusCodes.Status429TooManyRequests, ErrorCodes.Overloaded,
        "too many large requests and responses are in progress on this node (raft.backpressure.max_pending_write_bytes); "
        + "the request was not executed, so retry it");

    public static ApiError NotFound(string message) => new(StatusCodes.Status404NotFound, "not_found", message);

    public static ApiError KeyNotFound() => new(StatusCodes.Status404NotFound, "key_not_found", "there is no such key");

    public static ApiError MethodNotAllowed(string message) => new(StatusCodes.Status405MethodNotAllowed, "method_not_allowed", message);

    public static ApiError Conflict(string message, LeaderInfo? leader = null) => new(StatusCodes.Status409Conflict, "conflict", message, leader);

    public static ApiError NoLeader(string message) => new(StatusCodes.Status503ServiceUnavailable, ErrorCodes.NoLeader, message);

    public static ApiError NotReady(string message) => new(StatusCodes.Status503ServiceUnavailable, ErrorCodes.NotReady, message);

    public static ApiError NotImplemented(string message) => new(StatusCodes.Status501NotImplemented, "not_implemented", message);

    public static ApiError From(Exception exception) => exception switch
    {
        ApiException e => e.Error,
        DEngineException e => From(e) with { IsConfiguredQuota = e.IsConfiguredQuota },
        BadHttpRequestException { StatusCode: StatusCodes.Status413PayloadTooLarge } => TooLarge("the request body exceeds the maximum request size"),
        BadHttpRequestException e => new ApiError(e.StatusCode, ErrorCodes.InvalidRequest, e.Message),
        StorageDamagedException e => NotReady($"this node cannot read a stored value; retry on another node: {e.Message}"),
        IOException { InnerException: OverflowException } => TooLarge("a chunk of the request body exceeds the maximum request size"),
        OperationCanceledException or ObjectDisposedException => NotReady("this node is stopping; retry on another node"),
        _ => new ApiError(StatusCodes.Status500InternalServerError, "internal", "internal server error; see this node's log for details"),
    };

    private static ApiError From(DEngineException e) => e.Code switch
    {
        ErrorCodes.InvalidRequest => InvalidRequest(e.Message),
        ErrorCodes.TooLarge => TooLarge(e.Message),
        ErrorCodes.Unauthenticated => new ApiError(StatusCodes.Status401Unauthorized, e.Code, e.Message),
        ErrorCodes.PermissionDenied => new ApiError(StatusCodes.Status403Forbidden, e.Code, e.Message),
        ErrorCodes.Overloaded => new ApiError(StatusCodes.Status429TooManyRequests, e.Code, e.Message),
        ErrorCodes.NoLeader => new ApiError(StatusCodes.Status503ServiceUnavailable, e.Code, e.Message, (e as NoLeaderException)?.Leader),
        ErrorCodes.NotReady => NotReady(e.Message),
        ErrorCodes.Halted => new ApiError(StatusCodes.Status503ServiceUnavailable, e.Code, e.Message),
        ErrorCodes.UpgradeRequired => new ApiError(StatusCodes.Status409Conflict, e.Code, e.Message),
        ErrorCodes.LeaseNotFound or ErrorCodes.KeyNotFound => new ApiError(StatusCodes.Status404NotFound, e.Code, e.Message),
        ErrorCodes.LeaseExists or ErrorCodes.TimeUnavailable => new ApiError(StatusCodes.Status409Conflict, e.Code, e.Message),
        ErrorCodes.Compacted or ErrorCodes.HistoryChanged =>
            new ApiError(StatusCodes.Status410Gone, e.Code, e.Message) { CompactRevision = (e as RevisionCompactedException)?.CompactRevision },
        ErrorCodes.StorageFull => new ApiError(StatusCodes.Status507InsufficientStorage, e.Code, e.Message),
        ErrorCodes.UnknownOutcome =>
            new ApiError(StatusCodes.Status504GatewayTimeout, e.Code, e.Message) { HasProgressed = e is UnknownOutcomeException { HasProgressed: true } },

        // An application may give an InvalidRequestException a code of its own.
        _ => new ApiError(e is InvalidRequestException ? StatusCodes.Status400BadRequest : StatusCodes.Status500InternalServerError, e.Code, e.Message),
    };
}

/// <summary>Carries an <see cref="ApiError"/> out of a handler.</summary>
internal sealed class ApiException(ApiError error) : Exception(error.Message)
{
    public ApiError Error { get; } = error;
}
