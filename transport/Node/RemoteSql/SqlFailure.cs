namespace DEngine.RemoteSql;

/// <summary>An error of a remote SQL request, from which the client creates the exception that a local caller would get.</summary>
/// <param name="Code">One of the constants of this type, or of <see cref="ErrorCodes"/>.</param>
/// <param name="Message">The exception's message.</param>
internal sealed record SqlFailure(string Code, string Message)
{
    public const string Sqlite = "sqlite", RowCount = "row_count", InvalidOperation = "invalid_operation", Canceled = "canceled";

    /// <summary>Gets SQLite's primary and extended result codes.</summary>
    public (int Primary, int Extended) SqliteCodes { get; init; }

    /// <summary>Gets the position of the failed step in a proposed command, or -1 if it is unknown.</summary>
    public int Step { get; init; } = -1;

    /// <summary>Gets whether the request had no effect, and another node may be able to serve it.</summary>
    public bool IsUnavailable => Code is ErrorCodes.NoLeader or ErrorCodes.NotReady or ErrorCodes.Halted or ErrorCodes.NotFound;

    /// <summary>Returns the failure for an exception that a request can end with, or null for one that indicates a bug.</summary>
    public static SqlFailure? Of(Exception error) => error switch
    {
        DEngineException known => new(known.Code, known.Message),
        OperationCanceledException => new(Canceled, error.Message),
        _ => null,
    };

    /// <summary>Creates the exception for an error of the cluster. Any other error becomes an <see cref="InvalidRequestException"/>.</summary>
    public DEngineException ToEngineException() => Code switch
    {
        ErrorCodes.NoLeader => new NoLeaderException(Message),
        ErrorCodes.NotReady => new NotReadyException(Message),
        ErrorCodes.Halted => new StateMachineHaltedException(Message),
        ErrorCodes.Overloaded => new OverloadedException(Message),
        ErrorCodes.StorageFull => new StorageFullException(Message),
        ErrorCodes.UnknownOutcome => new UnknownOutcomeException(Message),
        ErrorCodes.LockLost => new KeyLockLostException(Message),
        ErrorCodes.Unauthenticated => new UnauthenticatedException(Message),
        ErrorCodes.PermissionDenied => new PermissionDeniedException(Message),
        Sqlite or RowCount or InvalidOperation or Canceled => new InvalidRequestException(Message),
        _ => new InvalidRequestException(Message, Code),
    };
}
