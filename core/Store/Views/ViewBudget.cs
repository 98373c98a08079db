namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>What the revocable views of a node may retain beyond the newest state.</summary>
/// <param name="MemoryBytes">Of slabs and nodes, for all views together.</param>
/// <param name="DiskBytes">Of the pages or values that views have retained since the oldest was opened.</param>
internal readonly record struct ViewLimits(long MemoryBytes, long DiskBytes)
{
    /// <summary>For a node without a memory budget.</summary>
    public const long MemoryBytesDefault = 256 << 20;

    public const long DiskBytesDefault = 512 << 20;
}

/// <summary>
/// Revokes the oldest views when they retain too much, so that slow clients cannot fill the node. The reader of a revoked view goes on by history, or is told
/// that its revision is compacted. The loop's thread.
/// </summary>
internal sealed class ViewBudget
{
    /// <summary>Ends a view that a face has abandoned. It is long, because a later list of an answer is not read while the client takes the first.</summary>
    public static readonly TimeSpan IdleTimeMax = TimeSpan.FromHours(1);

    /// <summary>Measuring walks the tables of slabs, so it waits until the writer has replaced this share of the limit, or until the interval is over.</summary>
    private const int ReviewShare = 16;

    private static readonly TimeSpan ReviewInterval = TimeSpan.FromSeconds(1);

    private (TimeSpan At, long RetiredBytes) _review;

    /// <summary>For the simulator, whose stores are tiny: lowers both limits.</summary>
    public long BytesMax { get; set; } = long.MaxValue;

    /// <summary>The memory that views retained at the last review.</summary>
    public long RetainedBytes { get; private set; }

    /// <summary>Views that were revoked because of what they retained.</summary>
    public long Revocations { get; private set; }

    /// <summary>At the end of a pass.</summary>
    public void Enforce(OpenViews views, PublishedRoot newest, ViewLimits limits, TimeSpan now)
    {
        if (!views.HasRevocable)
        {
            RetainedBytes = 0;
            return;
        }

        limits = new ViewLimits(Math.Min(limits.MemoryBytes, BytesMax), Math.Min(limits.DiskBytes, BytesMax));

        // A restore begins the count anew, which calls for a review too.
        long retiredBytes = newest.Wear.RetiredSlabBytes + newest.Wear.RetiredNodeBytes;
        if (Math.Abs(retiredBytes - _review.RetiredBytes) <= limits.MemoryBytes / ReviewShare && now - _review.At < ReviewInterval) return;
        (_review, RetainedBytes) = ((now, retiredBytes), 0);

        // A slab is in the states from its making to its cleaning. So each view adds just what the next younger one lacks.
        (PublishedRoot younger, bool isOverBudget) = (newest, false);
        foreach (StoreView view in views.ListRevocable().AsEnumerable().Reverse())
        {
            if (view.RootIfOpen is not { } root) continue;
            view.NoteReads(now);
            long bytes = isOverBudget ? 0 : BytesNotIn(root, younger);
            isOverBudget |= RetainedBytes + bytes > limits.MemoryBytes || views.RetiredDiskBytes - view.RetiredDiskBytes > limits.DiskBytes;
            if (isOverBudget) Revocations++;
            if (isOverBudget || now - view.LastReadAt > IdleTimeMax) view.Dispose();
            else (younger, RetainedBytes) = (root, RetainedBytes + bytes);
        }
    }

    /// <summary>Slabs are measured. Nodes are estimated from above, for they are a small part.</summary>
    private static long BytesNotIn(PublishedRoot root, PublishedRoot younger)
    {
        long retiredNodeBytes = younger.Wear.RetiredNodeBytes - root.Wear.RetiredNodeBytes;
        bool isRestored = retiredNodeBytes < 0 || root.Values != younger.Values;
        return root.Rows.BytesNotIn(younger.Rows) + (isRestored ? root.Wear.TreeBytes : Math.Min(root.Wear.TreeBytes, retiredNodeBytes));
    }
}
