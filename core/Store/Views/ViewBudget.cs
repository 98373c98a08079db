namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>The limits on what a node's revocable views may retain in addition to the newest state.</summary>
/// <param name="MemoryBytes">The limit on retained slabs and tree nodes, for all views together.</param>
/// <param name="DiskBytes">The limit on the pages or values on disk that have been retained since the oldest view was opened.</param>
internal readonly record struct ViewLimits(long MemoryBytes, long DiskBytes)
{
    /// <summary>The memory limit for a node that has no memory budget.</summary>
    public const long MemoryBytesDefault = 256 << 20;

    public const long DiskBytesDefault = 512 << 20;
}

/// <summary>
/// Revokes the oldest views when they retain too much, so that slow clients cannot exhaust the node's memory or disk. The reader of a revoked view continues
/// from the history, or gets an error that its revision has been compacted. Use it only on the event loop.
/// </summary>
internal sealed class ViewBudget
{
    /// <summary>
    /// The idle time after which a view that a front end has abandoned is closed. It is long, because a later list in a response is not read while the client
    /// is receiving the first one.
    /// </summary>
    public static readonly TimeSpan IdleTimeMax = TimeSpan.FromHours(1);

    /// <summary>
    /// Measuring scans the slab tables, so it waits until the writer has replaced more than the memory limit divided by this number, or until the review
    /// interval has elapsed.
    /// </summary>
    private const int ReviewDivisor = 16;

    private static readonly TimeSpan ReviewInterval = TimeSpan.FromSeconds(1);

    private (TimeSpan At, long RetiredBytes) _review;

    /// <summary>A cap on both limits. The simulator sets it, because its stores are tiny.</summary>
    public long BytesMax { get; set; } = long.MaxValue;

    /// <summary>The memory that views retained at the last review.</summary>
    public long RetainedBytes { get; private set; }

    /// <summary>The number of views that were revoked because they retained too much.</summary>
    public long Revocations { get; private set; }

    /// <summary>Revokes the views that exceed the limits or have been idle for too long. Call it at the end of a pass.</summary>
    public void Enforce(OpenViews views, PublishedRoot newest, ViewLimits limits, TimeSpan now)
    {
        if (!views.HasRevocable)
        {
            RetainedBytes = 0;
            return;
        }

        limits = new ViewLimits(Math.Min(limits.MemoryBytes, BytesMax), Math.Min(limits.DiskBytes, BytesMax));

        // A restore resets the count, which must also trigger a review.
        long retiredBytes = newest.Churn.RetiredSlabBytes + newest.Churn.RetiredNodeBytes;
        if (Math.Abs(retiredBytes - _review.RetiredBytes) <= limits.MemoryBytes / ReviewDivisor && now - _review.At < ReviewInterval) return;
        (_review, RetainedBytes) = ((now, retiredBytes), 0);

        // A slab belongs to every state from its creation until its cleaning. So each view adds only what the next newer view lacks.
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

    /// <summary>
    /// Returns the memory that a state retains and a newer state does not. Slabs are measured. For tree nodes, which are a small part, an upper estimate is
    /// used.
    /// </summary>
    private static long BytesNotIn(PublishedRoot root, PublishedRoot younger)
    {
        long retiredNodeBytes = younger.Churn.RetiredNodeBytes - root.Churn.RetiredNodeBytes;
        bool isRestored = retiredNodeBytes < 0 || root.Values != younger.Values;
        return root.Rows.BytesNotIn(younger.Rows) + (isRestored ? root.Churn.TreeBytes : Math.Min(root.Churn.TreeBytes, retiredNodeBytes));
    }
}
