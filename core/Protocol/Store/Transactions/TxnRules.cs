using System.Globalization;

namespace DEngine.Protocol.KeyValue;

/// <summary>Describes why a request is invalid, regardless of the store's contents.</summary>
/// <param name="Kind">The kind of error, for front ends that have their own messages.</param>
/// <param name="Message">The human-readable message.</param>
internal sealed record RequestError(RequestErrorKind Kind, string Message)
{
    public InvalidRequestException ToException() => new(Message, Kind == RequestErrorKind.TooLarge ? ErrorCodes.TooLarge : ErrorCodes.InvalidRequest);
}

internal enum RequestErrorKind
{
    EmptyKey,
    TooLarge,
    TooManyOperations,
    DuplicateKey,
    Option,
    TimeToLive,
}

/// <summary>Validates transactions and ranges. The caller does so before it sends one, and the check is repeated when it is applied.</summary>
/// <param name="keyBytesMax">The configured maximum size of a key. See <see cref="ForLog"/>.</param>
/// <param name="valueBytesMax">The configured maximum size of a value.</param>
/// <param name="operationsMax">The configured maximum number of operations. See <see cref="StoreLimits.OperationsMax"/>.</param>
internal sealed class TxnRules(int keyBytesMax, int valueBytesMax, int operationsMax = StoreLimits.OperationsMax)
{
    /// <summary>
    /// The rules for committed entries. They ignore the configured limits, which may differ between nodes and so must not affect what an entry does.
    /// </summary>
    public static TxnRules ForLog { get; } = new(int.MaxValue, int.MaxValue, StoreLimits.OperationsCeiling);

    private static TxnRules BelowFifthLevel { get; } = new(int.MaxValue, int.MaxValue);

    public int OperationsMax => operationsMax;

    /// <summary>See <see cref="StoreLimits.PartsMax"/>.</summary>
    public int PartsMax => StoreLimits.PartsPerOperation * operationsMax;

    /// <summary>The maximum size of an encoded transaction. The largest compare-and-swap has the same size, so it fits in a frame.</summary>
    public long TransactionBytesMax { get; } = Math.Max(StoreLimits.TransactionBytesFloor, keyBytesMax + (2L * valueBytesMax));

    public static RequestError? Validate(TimeSpan timeToLive) =>
        timeToLive >= TimeSpan.FromMilliseconds(StoreLimits.TimeToLiveMsMin) && timeToLive <= TimeSpan.FromMilliseconds(StoreLimits.TimeToLiveMsMax)
            ? null
            : new(RequestErrorKind.TimeToLive, string.Create(
                CultureInfo.InvariantCulture, $"The TTL must be 0.1 to 9000000000 seconds, not {timeToLive.TotalSeconds}."));

    public static RequestError? Validate(RangeOptions options) => options switch
    {
        { Limit: < 1 or > StoreLimits.PageEntriesMax } =>
            new(RequestErrorKind.Option, $"The limit of a range must be 1 to {StoreLimits.PageEntriesMax}, not {options.Limit}."),
        { OrderBy: > RangeOrder.Value } => new(RequestErrorKind.Option, $"A range cannot be ordered by {options.OrderBy}."),
        _ when (options.Revision | options.MinRevision | options.MaxRevision | options.MinCreateRevision | options.MaxCreateRevision) < 0 =>
            new(RequestErrorKind.Option, "A revision must not be negative."),
        _ => null,
    };

    /// <summary>Returns whether a command that <see cref="ForLog"/> accepts is a transaction that is too long for releases before 0.5.</summary>
    public static bool NeedsFifthLevel(StoreCommand? command) =>
        command is StoreCommand.Transact transact && BelowFifthLevel.ValidateShape(transact.Transaction) is not null;

    public RequestError? Validate(Txn transaction) => ValidateShape(transaction) ?? (!WriteConflicts.AreIn(transaction) ? null
        : new(RequestErrorKind.DuplicateKey,
            "A transaction branch puts the same key twice, or both puts and deletes it. A key can change only once per revision."));

    /// <summary>Runs all checks except the one for a key that is written twice, which a parsed transaction has already passed.</summary>
    public RequestError? ValidateShape(Txn transaction)
    {
        int parts = 0;
        return ShapeErrorOf(transaction, operationsMax, depth: 1, ref parts);
    }

    /// <summary>Validates a range. A bound may be one byte longer than a key, because the next page starts at the last key followed by a zero byte.</summary>
    public RequestError? Validate(in KeyRange keys) =>
        ValidateKey(keys.IsSingleKey ? keys.Start.Length : Math.Max(1, Math.Max(keys.Start.Length, keys.End.Length) - 1));

    public bool IsKeyLength(int bytes) => bytes > 0 && bytes <= keyBytesMax;

    public RequestError? ValidateKey(int bytes) =>
        IsKeyLength(bytes) ? null
        : bytes == 0 ? new(RequestErrorKind.EmptyKey, "The key must not be empty.")
        : new(RequestErrorKind.TooLarge, $"The key has {bytes} bytes; at most {keyBytesMax} are allowed (raft.limits.max_key_bytes).");

    public RequestError? ValidateValue(int bytes) => bytes <= valueBytesMax ? null
        : new(RequestErrorKind.TooLarge, $"The value has {bytes} bytes; at most {valueBytesMax} are allowed (raft.limits.max_value_bytes).");

    private RequestError? ShapeErrorOf(Txn transaction, int operationsLeft, int depth, ref int parts)
    {
        int longest = Math.Max(transaction.Conditions.Length, Math.Max(transaction.Success.Length, transaction.Failure.Length));
        parts += transaction.Conditions.Length + transaction.Success.Length + transaction.Failure.Length;
        if (depth > StoreLimits.DepthMax)
            return new(RequestErrorKind.TooManyOperations, $"Transactions can be nested at most {StoreLimits.DepthMax} levels deep.");
        if (longest > operationsLeft || parts > PartsMax)
        {
            return new(RequestErrorKind.TooManyOperations,
                $"The transaction has too many operations. It can have at most {operationsMax} conditions, and as many operations in each branch. A nested "
                + $"transaction can use only what its parent leaves of that limit, and the total must not exceed {PartsMax} (raft.limits.max_txn_ops).");
        }

        foreach (TxnCondition condition in transaction.Conditions)
        {
            if ((Validate(condition.Keys) ?? ValidateValue(condition.Value.Length)) is { } error) return error;
        }

        return ShapeErrorOf(transaction.Success, operationsLeft - longest, depth, ref parts)
            ?? ShapeErrorOf(transaction.Failure, operationsLeft - longest, depth, ref parts);
    }

    private RequestError? ShapeErrorOf(TxnOperation[] branch, int nestedOperationsMax, int depth, ref int parts)
    {
        foreach (TxnOperation operation in branch)
        {
            RequestError? error = operation switch
            {
                PutOperation put => Validate(put),
                DeleteOperation delete => Validate(delete.Keys),
                GetOperation get => Validate(get.Keys) ?? Validate(get.Options),
                _ => ShapeErrorOf((Txn)operation, nestedOperationsMax, depth + 1, ref parts),
            };
            if (error is not null) return error;
        }

        return null;
    }

    private RequestError? Validate(PutOperation put) => ValidateKey(put.Key.Length) ?? ValidateValue(put.Value.Length) ?? put.Options switch
    {
        { KeepValue: true } when !put.Value.IsEmpty => new(RequestErrorKind.Option, "A put that keeps the key's current value must specify an empty value."),
        { Lease: not 0, TimeToLive: not null } or { KeepLease: true } and not { Lease: 0, TimeToLive: null } =>
            new(RequestErrorKind.Option, "A put can specify only one of these options: a lease, a TTL, or keeping the key's current lease."),
        { TimeToLive: { } timeToLive } => Validate(timeToLive),
        _ => null,
    };
}
