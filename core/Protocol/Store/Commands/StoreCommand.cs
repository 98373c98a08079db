using DEngine.Protocol.Client;

namespace DEngine.Protocol.KeyValue;

/// <summary>A command of feature level 0.2. Its first byte goes on from <see cref="KeyValueOperation"/>, and a <see cref="StoreReply"/> answers it.</summary>
internal abstract record StoreCommand
{
    private const byte TransactKind = 4, GrantKind = 5, RenewKind = 6, RevokeKind = 7, CompactKind = 8, MaintainKind = 9;

    /// <summary>Whether the first byte is that of such a command.</summary>
    public static bool IsIn(ReadOnlySpan<byte> command) => command is [>= TransactKind and <= MaintainKind, ..];

    public static bool IsTransaction(ReadOnlySpan<byte> command) => command is [TransactKind, ..];

    public static bool IsGrant(ReadOnlySpan<byte> command) => command is [GrantKind, ..];

    public static bool IsCompaction(ReadOnlySpan<byte> command) => command is [CompactKind, ..];

    public static bool IsMaintenance(ReadOnlySpan<byte> command) => command is [MaintainKind, ..];

    public static bool IsRenewal(ReadOnlySpan<byte> command) => command is [RenewKind, ..] && TryRead(command) is not null;

    /// <summary>Total: any bytes give a command that the store can apply, or null. The result owns its bytes.</summary>
    public static StoreCommand? TryRead(ReadOnlySpan<byte> bytes) => IsIn(bytes) ? TryReadInPlace(bytes.ToArray()) : null;

    /// <summary>The same without a copy. The result refers to the bytes, which must never change.</summary>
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
        return fields.IsComplete && (command is not Transact transact || TxnRules.OfLog.MistakeOf(transact.Transaction) is null) ? command : null;
    }

    public CommandBuffer Encode()
    {
        using var bytes = new ScratchWriter();
        Write(new FieldWriter(bytes));
        return CommandBuffer.Copy(bytes.WrittenSpan);
    }

    protected abstract void Write(FieldWriter fields);

    /// <summary>The reply has a number for each operation that ran: see <see cref="TxnOutcome"/>.</summary>
    internal sealed record Transact(Txn Transaction) : StoreCommand
    {
        protected override void Write(FieldWriter fields) => TxnCodec.Write(fields.Byte(TransactKind), Transaction);
    }

    /// <summary>The reply has the lease's id.</summary>
    /// <param name="Id">0: the store chooses.</param>
    /// <param name="TimeToLiveMs">Within <see cref="StoreLimits"/>.</param>
    internal sealed record Grant(long Id, long TimeToLiveMs) : StoreCommand
    {
        protected override void Write(FieldWriter fields) => fields.Byte(GrantKind).Number(Id).Number(TimeToLiveMs);
    }

    /// <summary>The reply has each lease's time to live in milliseconds, or 0 for one that does not exist.</summary>
    internal sealed record Renew(long[] Ids) : StoreCommand
    {
        protected override void Write(FieldWriter fields)
        {
            fields.Byte(RenewKind).Number(Ids.Length);
            foreach (long id in Ids) fields.Number(id);
        }
    }

    /// <summary>The reply has the number of deleted keys.</summary>
    internal sealed record Revoke(long Id) : StoreCommand
    {
        protected override void Write(FieldWriter fields) => fields.Byte(RevokeKind).Number(Id);
    }

    /// <summary>The reply has the oldest revision that can still be read, and has succeeded if that has risen.</summary>
    internal sealed record Compact(long Revision) : StoreCommand
    {
        protected override void Write(FieldWriter fields) => fields.Byte(CompactKind).Number(Revision);
    }

    /// <summary>From the leader alone: ends the leases whose time is over, compacts, and sets the quota.</summary>
    /// <param name="CompactRevision">No effect unless it is above the store's.</param>
    /// <param name="QuotaBytes">0: none.</param>
    internal sealed record Maintain(long CompactRevision, long QuotaBytes) : StoreCommand
    {
        protected override void Write(FieldWriter fields) => fields.Byte(MaintainKind).Number(CompactRevision).Number(QuotaBytes);
    }
}
