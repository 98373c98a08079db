namespace DEngine.Protocol.KeyValue;

/// <summary>
/// Finds a key that one run of a transaction could put twice, or put and delete.
/// The two branches of a transaction exclude each other, so they may write the same keys. It sorts the writes of each branch, and goes through them once.
/// </summary>
internal static class WriteConflicts
{
    public static bool AreIn(Txn transaction) => AreIn(transaction.Success) || AreIn(transaction.Failure);

    private static bool AreIn(TxnOperation[] branch)
    {
        foreach (TxnOperation operation in branch)
        {
            if (operation is Txn nested && AreIn(nested)) return true;
        }

        if (branch.Length < 2) return false;
        List<Write> writes = new(branch.Length);
        for (int owner = 0; owner < branch.Length; owner++) Gather(branch[owner], owner, writes);
        writes.Sort(static (left, right) => left.Start.Span.SequenceCompareTo(right.Start.Span) is not 0 and var order
            ? order
            : left.IsPut.CompareTo(right.IsPut));

        // Among the deletions so far, track the one that reaches furthest, and the furthest one that belongs to a different operation.
        (Write? put, Write? furthest, Write? runnerUp) = (null, null, null);
        foreach (Write write in writes)
        {
            if (write.IsPut)
            {
                if (put is { } last && last.Owner != write.Owner && last.Start.Span.SequenceEqual(write.Start.Span)) return true;
                if ((furthest?.Owner == write.Owner ? runnerUp : furthest) is { } deletion && deletion.EndsAbove(write.Start.Span)) return true;
                put = write;
            }
            else if (write.EndsAfter(furthest))
            {
                (furthest, runnerUp) = (write, furthest?.Owner == write.Owner ? runnerUp : furthest);
            }
            else if (furthest?.Owner != write.Owner && write.EndsAfter(runnerUp))
            {
                runnerUp = write;
            }
        }

        return false;
    }

    private static void Gather(TxnOperation operation, int owner, List<Write> writes)
    {
        switch (operation)
        {
            case PutOperation put:
                writes.Add(new Write(put.Key, default, IsPut: true, owner));
                break;
            case DeleteOperation { Keys: var keys }:
                writes.Add(new Write(keys.Start, keys.IsSingleKey ? (byte[])[.. keys.Start.Span, 0] : keys.End, IsPut: false, owner));
                break;
            case Txn nested:
                foreach (TxnOperation inner in nested.Success) Gather(inner, owner, writes);
                foreach (TxnOperation inner in nested.Failure) Gather(inner, owner, writes);
                break;
        }
    }

    /// <param name="Start">The key of a put, or the first key of a deletion.</param>
    /// <param name="End">The exclusive upper bound of a deletion, or empty if it has none.</param>
    /// <param name="IsPut">True for a put, or false for a deletion.</param>
    /// <param name="Owner">
    /// The position of the branch's operation that is, or contains, this write. Writes with the same owner have already been checked within that nested
    /// transaction.
    /// </param>
    private readonly record struct Write(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End, bool IsPut, int Owner)
    {
        public bool EndsAbove(ReadOnlySpan<byte> key) => End.IsEmpty || End.Span.SequenceCompareTo(key) > 0;

        public bool EndsAfter(Write? other) => other is not { } known || (!known.End.IsEmpty && EndsAbove(known.End.Span));
    }
}
