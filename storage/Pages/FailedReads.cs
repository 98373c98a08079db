using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>
/// Tracks the locations in one state's pages whose last read failed with an I/O error. <see cref="PageRecheck"/> determines whether the error persists.
/// Thread-safe.
/// </summary>
internal sealed class FailedReads
{
    private readonly AddressTable<FailedRead> _places = new();
    private volatile bool _hasUndecided;

    public int Count => _places.Count;

    /// <summary>Whether the table is full, so that further failures are not recorded.</summary>
    public bool IsFull => Count >= LostValues.ListedMax;

    public IEnumerable<FailedRead> All => _places.All;

    /// <summary>Whether it is still unknown for some of the reads whether the error is transient.</summary>
    public bool HasUndecided
    {
        get => _hasUndecided;
        set => _hasUndecided = value;
    }

    public FailedRead? Find(in Row record) => _places.Find(record.Address);

    public void Add(FailedRead failed)
    {
        if (!IsFull && _places.TryAdd(failed.Key, failed)) HasUndecided = true;
    }

    /// <summary>Forgets a failed read, because the value has been read or its version is dead.</summary>
    public void Remove(in Row record) => _places.Remove(record.Address);

    public void Remove(FailedRead failed) => _places.Remove(failed.Key);
}

/// <summary>A value or a page summary that the operating system has failed to read.</summary>
/// <param name="Page">The page that contains it.</param>
/// <param name="Record">The value's version, or null for the page's summary.</param>
/// <param name="Error">A message that names the file and the operating system's error.</param>
internal sealed record FailedRead(Page Page, Row? Record, string Error)
{
    /// <summary>The key in the table. Addresses are positive, so summaries use negative numbers.</summary>
    public long Key => Record?.Address ?? -Page.Number;

    /// <summary>How many rechecks have failed since the first failure. Use it only on the snapshot thread.</summary>
    public int FailedRechecks { get; set; }
}
