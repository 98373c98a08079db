namespace DEngine.Protocol.KeyValue;

/// <summary>
/// The outcome of a command or a query. With any status other than <see cref="Ok"/>, nothing was changed, and the reply may carry one number that explains
/// the rejection, called its detail. The values are stored in sessions and sent on the wire, and must never change.
/// </summary>
internal enum StoreStatus : byte
{
    Ok = 0,

    /// <summary>The detail is the lease's id.</summary>
    LeaseNotFound = 1,

    /// <summary>The detail is the lease's id.</summary>
    LeaseExists = 2,

    /// <summary>A put tried to keep the value or lease of a key that does not exist.</summary>
    KeyNotFound = 3,

    /// <summary>The detail is the oldest revision that can be read.</summary>
    Compacted = 4,

    /// <summary>The detail is the newest revision that can be read.</summary>
    FutureRevision = 5,

    /// <summary>The detail is the quota.</summary>
    QuotaExceeded = 6,

    /// <summary>See <see cref="StoreLimits.KeysPerRevisionMax"/> and <see cref="StoreLimits.StoredBytesMax"/>.</summary>
    TooManyKeys = 7,

    /// <summary>See <see cref="StoreLimits.LeasesMax"/>.</summary>
    TooManyLeases = 8,

    /// <summary>The cluster is below feature level 0.2, and keeps neither history nor leases.</summary>
    UpgradeRequired = 9,
}

/// <summary>The reply to a <see cref="StoreCommand"/>. It contains no keys or values, because sessions store it.</summary>
/// <param name="Status">Whether the command was carried out.</param>
/// <param name="Succeeded">For a transaction, whether its conditions were true.</param>
/// <param name="Index">The log index of the command's entry, which is also the revision of its changes.</param>
/// <param name="StoreRevision">The revision of the store's latest change, including this command.</param>
/// <param name="Numbers">The command's results or, if it was rejected, the detail of its status.</param>
internal sealed record StoreReply(StoreStatus Status, bool Succeeded, long Index, long StoreRevision, long[] Numbers)
{
    /// <summary>The first byte of the reply. No <see cref="KeyValueReply"/> begins with it.</summary>
    private const byte Mark = 0x10;

    public long Detail => Numbers is [var first, ..] ? first : 0;

    /// <summary>
    /// Parses a reply, or returns null if the bytes are not a <see cref="StoreReply"/>, such as when they come from a store below feature level 0.2.
    /// </summary>
    public static StoreReply? TryRead(ReadOnlyMemory<byte> bytes)
    {
        var fields = new FieldReader(bytes);
        StoreReply reply = Read(fields);
        return fields.IsComplete ? reply : null;
    }

    /// <summary>Reads only the status, or returns null if the bytes are not a <see cref="StoreReply"/>.</summary>
    public static StoreStatus? StatusIn(ReadOnlySpan<byte> bytes) => bytes is [Mark, var status, ..] ? (StoreStatus)status : null;

    /// <summary>Reads only the <see cref="Index"/>, without allocating. Returns 0 if the bytes are not such a reply.</summary>
    public static long IndexIn(ReadOnlySpan<byte> bytes)
    {
        if (bytes is not [Mark, _, _, .. var number]) return 0;
        long index = 0;
        for (int i = 0; i < number.Length; i++)
        {
            index |= (long)(number[i] & 0x7F) << (7 * i);
            if (number[i] < 0x80) return index;
        }

        return 0;
    }

    public static StoreReply Read(FieldReader fields)
    {
        fields.Require(fields.Byte() == Mark);
        return new StoreReply(
            (StoreStatus)fields.Byte((byte)StoreStatus.UpgradeRequired), fields.Flags(1)[0], fields.Number(min: 0), fields.Number(min: 0),
            fields.List(StoreLimits.PartsCeiling, static fields => fields.Number()));
    }

    public void Write(FieldWriter fields)
    {
        fields.Byte(Mark).Byte((byte)Status).Flags(Succeeded).Number(Index).Number(StoreRevision).Number(Numbers.Length);
        foreach (long number in Numbers) fields.Number(number);
    }
}
