using DEngine.Protocol.Client;

namespace DEngine.Protocol.KeyValue;

/// <summary>
/// A store command that was introduced with feature level 0.2. Its first byte continues the numbering of <see cref="KeyValueOperation"/>, and its reply is a
/// <see cref="StoreReply"/>.
/// </summary>
internal abstract record StoreCommand
{
    private const byte TransactKind = 4, GrantKind = 5, RenewKind = 6, RevokeKind = 7, CompactKind = 8, MaintainKind = 9;

    /// <summary>Returns whether the first byte identifies a <see cref="StoreCommand"/>.</summary>
    public static bool IsIn(ReadOnlySpan<byte> command) => command is [>= TransactKind and <= MaintainKind, ..];

    public static bool IsTransaction(ReadOnlySpan<byte> command) => command is [TransactKind, ..];

    public static bool IsGrant(ReadOnlySpan<byte> command) => command is [GrantKind, ..];

    public static bool IsCompaction(ReadOnlySpan<byte> command) => command is [CompactKind, ..];

    public static bool IsMaintenance(ReadOnlySpan<byte> command) => command is [MaintainKind, ..];

    public static bool IsRenewal(ReadOnlySpan<byte> command) => command is [RenewKind, ..] && TryRead(command) is not null;

    /// <summary>
    /// Parses a command that the store can apply, or returns null if the bytes are invalid. Never throws. The result owns a copy of the bytes.
    /// </summary>
    public static StoreCommand? TryRead(ReadOnlySpan<byte> bytes) => IsIn(bytes) ? TryReadInPlace(bytes.ToArray()) : null;

    /// <summary>
    /// Parses a command without copying it, or returns null if the bytes are invalid. The result refers to the bytes, which must never be modified.
    /// </summary>
    public static StoreCommand? TryReadInPlace(ReadOnlyMemory<byte> bytes)
    {
        if (!IsIn(bytes.Span)) return null;
        var fields = new FieldReader(bytes[1..]);
        StoreCommand command = bytes.Span[0] switch
        {
            TransactKind => new Transact(TxnCodec.Read(fields)),
            GrantKind => new Grant(fields.Number(), fields.Number(StoreLimits.TimeToLiveMsMin, StoreLimits.TimeToLiveMsMax)),
            RenewKind => new Renew(fields.List(StoreLimits.RenewalsMax, static fields => fields.Number())),
            RevokeKind => new Revoke(fields.Number()),
            CompactKind => new Compact(fields.Number(min: 1)),
            _ => new Maintain(fields.Number(min: 0), fields.Number(min: 0)),
        };
        return fields.IsComplete && (command is not Transact transact || TxnRules.ForLog.Validate(transact.Transaction) is null) ? command : null;
    }

    public CommandBuffer Encode()
    {
        using var bytes = new ScratchWriter();
        Write(new FieldWriter(bytes));
        return CommandBuffer.Copy(bytes.WrittenSpan);
    }

    protected abstract void Write(FieldWriter fields);

    /// <summary>Runs a transaction. The reply has a number for each operation that ran (see <see cref="TxnOutcome"/>).</summary>
    internal sealed record Transact(Txn Transaction) : StoreCommand
    {
        protected override void Write(FieldWriter fields) => TxnCodec.Write(fields.Byte(TransactKind), Transaction);
    }

    /// <summary>Grants a lease. The reply has the lease's ID.</summary>
    /// <param name="Id">The lease ID, or 0 to let the store choose one.</param>
    /// <param name="TimeToLiveMs">The time to live in milliseconds, within the range that <see cref="StoreLimits"/> allows.</param>
    internal sealed record Grant(long Id, long TimeToLiveMs) : StoreCommand
    {
        protected override void Write(FieldWriter fields) => fields.Byte(GrantKind).Number(Id).Number(TimeToLiveMs);
    }

    /// <summary>Renews leases. The reply has each lease's time to live in milliseconds, or 0 if the lease does not exist.</summary>
    internal sealed record Renew(long[] Ids) : StoreCommand
    {
        protected override void Write(FieldWriter fields)
        {
            fields.Byte(RenewKind).Number(Ids.Length);
            foreach (long id in Ids) fields.Number(id);
        }
    }

    /// <summary>Revokes a lease. The reply has the number of deleted keys.</summary>
    internal sealed record Revoke(long Id) : StoreCommand
    {
        protected override void Write(FieldWriter fields) => fields.Byte(RevokeKind).Number(Id);
    }

    /// <summary>Compacts the history. The reply has the oldest revision that can still be read, and reports success if that revision increased.</summary>
    internal sealed record Compact(long Revision) : StoreCommand
    {
        protected override void Write(FieldWriter fields) => fields.Byte(CompactKind).Number(Revision);
    }

    /// <summary>Ends expired leases, compacts the history, and sets the quota. Only the leader proposes it.</summary>
    /// <param name="CompactRevision">The revision to compact to. It has no effect unless it is above the store's current compaction revision.</param>
    /// <param name="QuotaBytes">The store's quota in bytes, or 0 for no quota.</param>
    internal sealed record Maintain(long CompactRevision, long QuotaBytes) : StoreCommand
    {
        protected override void Write(FieldWriter fields) => fields.Byte(MaintainKind).Number(CompactRevision).Number(QuotaBytes);
    }
}
