namespace DEngine.Protocol.KeyValue;

/// <summary>
/// Encodes a transaction for the log and the wire: its conditions, then both branches, each as a count followed by the items. See docs/internals/wal-format.md.
/// </summary>
internal static class TxnCodec
{
    private const byte Put = 0, Delete = 1, Get = 2, Nested = 3;

    public static void Write(FieldWriter fields, Txn transaction)
    {
        fields.Number(transaction.Conditions.Length);
        foreach (TxnCondition condition in transaction.Conditions)
        {
            fields.Range(condition.Keys).Byte((byte)condition.Target).Byte((byte)condition.Result);
            if (condition.Target == CompareTarget.Value) fields.Bytes(condition.Value.Span);
            else fields.Number(condition.Number);
        }

        Write(fields, transaction.Success);
        Write(fields, transaction.Failure);
    }

    /// <summary>Parses a transaction, and checks only its layout. <see cref="TxnRules"/> validates the content.</summary>
    public static Txn Read(FieldReader fields)
    {
        int partsLeft = StoreLimits.PartsCeiling;
        return Read(fields, depth: 1, ref partsLeft);
    }

    /// <summary>
    /// Returns the key of the first condition or, if there is none, of the first operation. Returns an empty key if the bytes contain none. Does not allocate.
    /// </summary>
    public static ReadOnlySpan<byte> FirstKeyIn(ReadOnlySpan<byte> bytes)
    {
        while (TakeNumber(ref bytes) == 0)
        {
            if (TakeNumber(ref bytes) == 0) return default;
            int kind = TakeNumber(ref bytes);
            if (kind == Put) return TakeBytes(bytes);
            if (kind != Nested) break;
        }

        // A range begins with a byte that says whether it is a single key or has two bounds.
        _ = TakeNumber(ref bytes);
        return TakeBytes(bytes);

        static ReadOnlySpan<byte> TakeBytes(ReadOnlySpan<byte> rest) => TakeNumber(ref rest) is var length && length <= rest.Length ? rest[..length] : default;

        static int TakeNumber(scoped ref ReadOnlySpan<byte> rest)
        {
            int value = 0;
            for (int shift = 0; shift < 28 && rest is [var next, ..]; shift += 7)
            {
                rest = rest[1..];
                value |= (next & 0x7F) << shift;
                if (next < 0x80) break;
            }

            return value;
        }
    }

    /// <summary>Converts a duration to milliseconds, rounding up so that no lease ends early.</summary>
    public static long Milliseconds(TimeSpan time) => (time.Ticks / TimeSpan.TicksPerMillisecond) + (time.Ticks % TimeSpan.TicksPerMillisecond > 0 ? 1 : 0);

    private static void Write(FieldWriter fields, TxnOperation[] branch)
    {
        fields.Number(branch.Length);
        foreach (TxnOperation operation in branch)
        {
            switch (operation)
            {
                case PutOperation { Options: var options } put:
                    fields.Byte(Put).Bytes(put.Key.Span).Bytes(put.Value.Span).Flags(options.KeepLease, options.KeepValue, options.WithPrevious)
                        .Number(options.Lease).Number(Milliseconds(options.TimeToLive ?? TimeSpan.Zero));
                    break;
                case DeleteOperation delete:
                    fields.Byte(Delete).Range(delete.Keys).Flags(delete.WithPrevious);
                    break;
                case GetOperation get:
                    fields.Byte(Get).Range(get.Keys).Options(get.Options);
                    break;
                default:
                    Write(fields.Byte(Nested), (Txn)operation);
                    break;
            }
        }
    }

    private static Txn Read(FieldReader fields, int depth, ref int partsLeft)
    {
        fields.Require(depth <= StoreLimits.DepthMax);
        TxnCondition[] conditions = fields.List(partsLeft, ReadCondition);
        partsLeft -= conditions.Length;
        return new Txn(conditions, ReadBranch(fields, depth, ref partsLeft), ReadBranch(fields, depth, ref partsLeft));
    }

    private static TxnCondition ReadCondition(FieldReader fields)
    {
        KeyRange keys = fields.Range();
        var target = (CompareTarget)fields.Byte((byte)CompareTarget.Lease);
        var result = (CompareResult)fields.Byte((byte)CompareResult.NotEqual);
        return target == CompareTarget.Value ? new(keys, target, result, 0, fields.Bytes()) : new(keys, target, result, fields.Number(), default);
    }

    private static TxnOperation[] ReadBranch(FieldReader fields, int depth, ref int partsLeft)
    {
        var branch = new TxnOperation[fields.Count(partsLeft)];
        partsLeft -= branch.Length;
        for (int i = 0; i < branch.Length; i++)
        {
            branch[i] = fields.Byte(max: Nested) switch
            {
                Put => new PutOperation(fields.Bytes(), fields.Bytes(), ReadPutOptions(fields)),
                Delete => new DeleteOperation(fields.Range(), fields.Flags(1)[0]),
                Get => new GetOperation(fields.Range(), fields.Options()),
                _ => Read(fields, depth + 1, ref partsLeft),
            };
        }

        return branch;
    }

    private static PutOptions ReadPutOptions(FieldReader fields)
    {
        FieldFlags flags = fields.Flags(3);
        (long lease, long timeToLiveMs) = (fields.Number(), fields.Number(0, StoreLimits.TimeToLiveMsMax));
        return !flags[0] && !flags[1] && !flags[2] && lease == 0 && timeToLiveMs == 0 ? PutOptions.Default : new PutOptions
        {
            KeepLease = flags[0],
            KeepValue = flags[1],
            WithPrevious = flags[2],
            Lease = lease,
            TimeToLive = timeToLiveMs == 0 ? null : TimeSpan.FromMilliseconds(timeToLiveMs),
        };
    }
}
