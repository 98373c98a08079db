using DEngine.Protocol.KeyValue;

namespace DEngine;

/// <summary>The result of a transaction.</summary>
/// <param name="Succeeded">True if all conditions were true, and the <c>Then</c> operations ran; false if the <c>Else</c> operations ran.</param>
/// <param name="Revision">The revision of the transaction's changes. If it changed nothing, this is the revision that it read.</param>
/// <param name="Responses">One response for each operation that ran, in the order of the operations.</param>
public sealed record TxnResult(bool Succeeded, long Revision, IReadOnlyList<TxnResponse> Responses)
{
    /// <summary>Gets the revision of the store's latest change, including this transaction.</summary>
    public long StoreRevision { get; init; }

    /// <summary>
    /// Gets whether the transaction completed, but the keys and values that it should return could not be fetched afterward. This happens if their revision was
    /// compacted, they exceed 64 MiB, or no node responded.
    /// </summary>
    public bool AreValuesUnavailable { get; init; }
}

/// <summary>Specifies the kind of operation that a <see cref="TxnResponse"/> belongs to.</summary>
public enum TxnResponseKind
{
    /// <summary>The response to a put.</summary>
    Put,

    /// <summary>The response to a delete.</summary>
    Delete,

    /// <summary>The response to a get.</summary>
    Get,

    /// <summary>The response to a nested transaction.</summary>
    Txn,
}

/// <summary>The result of one operation in a transaction.</summary>
/// <param name="kind">The kind of operation.</param>
/// <param name="entries">The entries that the operation returned, or null if they are unavailable.</param>
public sealed class TxnResponse(TxnResponseKind kind, IReadOnlyList<KeyValueEntry>? entries)
{
    /// <summary>Gets the kind of operation that this response belongs to.</summary>
    public TxnResponseKind Kind => kind;

    /// <summary>Gets the entries that a get read, or the previous entries of a put or delete that requested them.</summary>
    /// <exception cref="InvalidOperationException">
    /// The entries could not be read (<see cref="TxnResult.AreValuesUnavailable"/>). An empty list would wrongly imply that the keys do not exist.
    /// </exception>
    public IReadOnlyList<KeyValueEntry> Entries =>
        entries ?? throw new InvalidOperationException(
            "The transaction completed, but the keys and values that it should return are unavailable (TxnResult.AreValuesUnavailable). Read the keys again.");

    /// <summary>Gets the first of the <see cref="Entries"/>, or null if there are none.</summary>
    public KeyValueEntry? Entry => Entries.Count > 0 ? Entries[0] : null;

    /// <summary>Gets whether the operation had more entries than fit in <see cref="Entries"/>.</summary>
    public bool More { get; init; }

    /// <summary>Gets the total number of keys in the range, for a get that requested the count; otherwise, null.</summary>
    public long? Count { get; init; }

    /// <summary>Gets the number of keys that a delete removed.</summary>
    public long Deleted { get; init; }

    /// <summary>Gets the ID of the lease that was created for a put with a time to live (TTL).</summary>
    public long Lease { get; init; }

    /// <summary>Gets the result of a nested transaction, or null for any other operation.</summary>
    public TxnResult? Nested { get; init; }

    /// <inheritdoc cref="RangeResult.Unread"/>
    internal UnreadPage? Unread { get; init; }
}
