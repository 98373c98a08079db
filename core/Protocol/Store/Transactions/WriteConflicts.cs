namespace DEngine.Protocol.KeyValue;

/// <summary>
/// Finds a key that one run of a transaction could put twice, or put and delete. The two branches of a transaction exclude each other, so they may write the same
/// keys. It sorts the writes of each branch, and goes through them once.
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
        writes.Sort(static (left, right) => left.Start.Span.SequenceCompareTo(right.Start.Span) is not 0 and var order ? order : left.IsPut.CompareTo(right.IsPut));

        // Of the deletions so far, the one that reaches furthest, and the one of another operation that does.
        (Write? put, Write? furthest, Write? runnerUp) = (null, null, null);
        foreach (Write write in writes)
        {
            if (write.IsPut)
            {
                if (put is { } last && last.Owner != write.Owner && last.Start.Span.SequenceEqual(write.Start.Span)) return true;
                if ((furthest?.Owner == write.Owner ? runnerUp : furthest) is { } deletion && deletion.EndsAbove(write.Start.Span)) return true;
                put = write;
            }
            else if (write.Outreaches(furthest))
            {
                (furthest, runnerUp) = (write, furthest?.Owner == write.Owner ? runnerUp : furthest);
            }
            else if (furthest?.Owner != write.Owner && write.Outreaches(runnerUp))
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

    /// <param name="Start">The key of a put, or the first of a deletion.</param>
    /// <param name="End">Above the keys of a deletion; empty: there is no bound.</param>
    /// <param name="IsPut">Else it is a deletion.</param>
    /// <param name="Owner">The operation of the branch that is this write, or has it nested. Writes of one owner have been judged there.</param>
    private readonly record struct Write(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End, bool IsPut, int Owner)
    {
        public bool EndsAbove(ReadOnlySpan<byte> key) => End.IsEmpty || End.Span.SequenceCompareTo(key) > 0;

        public bool Outreaches(Write? other) => other is not { } known || (!known.End.IsEmpty && EndsAbove(known.End.Span));
    }
}
