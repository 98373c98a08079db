using DEngine.Protocol.KeyValue;

namespace DEngine;

/// <summary>What came of a transaction.</summary>
/// <param name="Succeeded">All conditions held, so the operations of <c>Then</c> ran; else those of <c>Else</c>.</param>
/// <param name="Revision">The revision of all its changes. Where it changed nothing: the state that it saw.</param>
/// <param name="Responses">One for each operation that ran, in their order.</param>
public sealed record TxnResult(bool Succeeded, long Revision, IReadOnlyList<TxnResponse> Responses)
{
    /// <summary>The revision of the store's last change, this one included.</summary>
    public long StoreRevision { get; init; }

    /// <summary>
    /// The transaction is done, but the entries that it asked for could not be read afterwards: history was compacted, they exceed 64 MiB, or no node answered.
    /// </summary>
    public bool AreValuesUnavailable { get; init; }
}

/// <summary>Which kind of operation a <see cref="TxnResponse"/> answers.</summary>
public enum TxnResponseKind
{
    Put,
    Delete,
    Get,
    Txn,
}

/// <summary>What came of one operation of a transaction.</summary>
public sealed class TxnResponse(TxnResponseKind kind, IReadOnlyList<KeyValueEntry>? entries)
{
    public TxnResponseKind Kind => kind;

    /// <summary>What a get has read, or what a put or delete has replaced if it asked for that.</summary>
    /// <exception cref="InvalidOperationException">See <see cref="TxnResult.AreValuesUnavailable"/>. An empty list would say that the keys do not exist.</exception>
    public IReadOnlyList<KeyValueEntry> Entries =>
        entries ?? throw new InvalidOperationException("The transaction is done, but its entries are unavailable (TxnResult.AreValuesUnavailable). Read the keys again.");

    /// <summary>The first of <see cref="Entries"/>; null: there is none.</summary>
    public KeyValueEntry? Entry => Entries.Count > 0 ? Entries[0] : null;

    /// <summary>The page has left entries out.</summary>
    public bool More { get; init; }

    /// <summary>Of a get that asked for it: all keys of its range.</summary>
    public long? Count { get; init; }

    /// <summary>Of a delete: how many keys it deleted.</summary>
    public long Deleted { get; init; }

    /// <summary>Of a put with a time to live: the lease that was made for it.</summary>
    public long Lease { get; init; }

    /// <summary>Of a nested transaction: its result.</summary>
    public TxnResult? Nested { get; init; }

    /// <inheritdoc cref="RangeResult.Unread"/>
    internal UnreadPage? Unread { get; init; }
}
